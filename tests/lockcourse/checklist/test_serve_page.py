"""`locklab decide --page` prints its URL before it starts to serve."""

import contextlib
import io
from http.server import ThreadingHTTPServer

import pytest

from lockcourse.checklist.web import serve_page
from lockcourse.command import commands


@pytest.mark.slow
def test_the_url_is_flushed_when_stdout_is_redirected(monkeypatch):
    file = io.BytesIO()
    stdout = io.TextIOWrapper(file, encoding="utf-8")

    def check_output(server):
        assert f"http://127.0.0.1:{server.server_port}/" in file.getvalue().decode()
        raise KeyboardInterrupt

    monkeypatch.setattr(serve_page, "DEFAULT_PORT", 0)
    monkeypatch.setattr("webbrowser.open", lambda url: None)
    monkeypatch.setattr(ThreadingHTTPServer, "serve_forever", check_output)
    with contextlib.redirect_stdout(stdout):
        assert commands.main(["decide", "--page"]) == 0
