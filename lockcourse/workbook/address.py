"""A Jupyter Server extension that prints the server's address when Jupyter does not.

At the log level that `opening` sets, Jupyter prints its address only if it generated the token. So
a reader who has configured a token or a password would see none.
"""

from typing import Any


def _jupyter_server_extension_points() -> list[dict[str, str]]:
    return [{"module": __name__}]


def _load_jupyter_server_extension(server: Any) -> None:
    # Wait for the event loop, because the server has not chosen its port yet.
    server.io_loop.add_callback(_print_address, server)


def _print_address(server: Any) -> None:
    login = server.identity_provider
    if login.token and login.token_generated:
        return
    address = server.connection_url.removesuffix(server.base_url) + server.default_url
    print(f"\n    {address}\n", flush=True)
    if login.auth_enabled:
        print("Log in with the token or password that you have set for Jupyter.", flush=True)
