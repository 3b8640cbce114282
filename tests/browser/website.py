"""Build, serve and watch the website for the fixtures in conftest.py."""

import fcntl
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page

from lockcourse.publish.book.build import build
from lockcourse.publish.site import previews

#: The site is served from a subdirectory, as on GitHub Pages.
PREFIX = "/locks/"


def built_once(shared: Path) -> Path:
    """Build the site in `shared`, unless another process of this test run has done so."""
    folder, finished = shared / "book", shared / "book.finished"
    with (shared / "book.lock").open("w") as lock, pytest.MonkeyPatch.context() as patch:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not finished.exists():
            patch.setenv("GITHUB_SERVER_URL", "https://github.com")
            patch.setenv("GITHUB_REPOSITORY", "some/where")
            patch.delenv(previews.URL, raising=False)
            assert build(folder, "F04") == 0
            finished.touch()
    return folder


class _Handler(SimpleHTTPRequestHandler):
    def translate_path(self, path: str) -> str:
        inside = path.removeprefix(PREFIX) if path.startswith(PREFIX) else "outside-the-site"
        return super().translate_path(inside)

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def served(folder: Path) -> Iterator[str]:
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(_Handler, directory=folder)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}{PREFIX}"
        finally:
            server.shutdown()


@contextmanager
def watched_page(browser: Browser, url: str) -> Iterator[Page]:
    """A tab that fails on a script error, a missing file or a request outside the site at `url`."""
    problems = []

    def refuse(route):
        problems.append(f"outside the site: {route.request.url}")
        route.abort()

    def check(response):
        if response.status >= 400:
            problems.append(f"{response.status}: {response.url}")

    with browser.new_context() as context:
        context.set_default_timeout(300_000)
        # Playwright matches a regular expression itself, so the site's own requests are not slowed.
        context.route(re.compile(f"^(?!{re.escape(url)}|blob:|data:)"), refuse)
        context.on("response", check)
        context.on("weberror", lambda error: problems.append(str(error.error)))
        yield context.new_page()
    assert problems == []
