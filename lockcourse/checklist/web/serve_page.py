"""Serve the checklist on the loopback interface for `locklab decide --page`.

The page runs entirely in the browser, so the server keeps no state.
"""

from __future__ import annotations

import webbrowser
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from lockcourse.checklist.web.building import page
from locklab.command.screen import is_headless

#: Tried first, so that a link with answers still works the next time.
DEFAULT_PORT = 8867


class _Handler(BaseHTTPRequestHandler):
    def __init__(self, html: bytes, *args: object) -> None:
        self.html = html
        super().__init__(*args)  # type: ignore[arg-type]

    def do_GET(self) -> None:
        is_page = self.path.partition("?")[0] == "/"
        text = self.html if is_page else b"There is only one page here: /"
        self.send_response(200 if is_page else 404)
        self.send_header("Content-Type", f"text/{'html' if is_page else 'plain'}; charset=utf-8")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, format: str, *arguments: object) -> None:
        """Do not log requests."""


def server() -> ThreadingHTTPServer:
    """Create the HTTP server, on a free port if the default one is in use."""
    handler = partial(_Handler, page().encode())
    try:
        return ThreadingHTTPServer(("127.0.0.1", DEFAULT_PORT), handler)
    except OSError:  # the port is in use
        return ThreadingHTTPServer(("127.0.0.1", 0), handler)


def serve() -> int:
    """Print the page's URL, open it in a browser, and serve it until Ctrl-C."""
    with server() as http_server:
        url = f"http://127.0.0.1:{http_server.server_port}/"
        # Redirected output is block-buffered, and this process keeps running, so flush the URL.
        print(f"Checklist: {url}")
        print("Press Ctrl-C to stop. Your answers are kept in the URL.", flush=True)
        if not is_headless():
            webbrowser.open(url)
        try:
            http_server.serve_forever()
        except KeyboardInterrupt:
            print()
    return 0
