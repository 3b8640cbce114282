"""A TCP proxy that drops one reply from a real server, after the command has been executed.

It shows what an unmodified client, with its own retry settings, does about a lost reply. All other
traffic is forwarded unchanged. The proxy assumes one reply per command, so Pub/Sub does not work.
"""

import contextlib
import socket
import threading
from collections.abc import Iterator
from typing import Any

import hiredis
import redis
from redis.connection import ConnectionPool

from locklab.engine.model import resp
from locklab.engine.model.errors import LabkitError
from locklab.engine.redis.private_apis import socket_of
from locklab.servers.server import CLIENT_OPTIONS, Server
from locklab.stores.server_process import TIMEOUT_S

_INCOMPLETE = object()


class LossyProxy:
    """Forwards connections to a server, and drops the first successful reply to `command`.

    Attributes:
        port, url: the proxy's address on 127.0.0.1.
        answers: every successful reply to that command, starting with the dropped one.
    """

    def __init__(self, server: Server, command: str) -> None:
        self.answers: list[str] = []
        self.sent: dict[str, None] = {}  # an ordered set of the command names seen
        self._target_command = command.upper()
        self._pool = ConnectionPool.from_url(server.url, socket_timeout=TIMEOUT_S, **CLIENT_OPTIONS)
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._clients: list[socket.socket] = []
        self.port: int = self._listener.getsockname()[1]
        self.url = f"redis://127.0.0.1:{self.port}"
        threading.Thread(target=self._accept_clients, daemon=True).start()

    def close(self) -> None:
        for sock in (self._listener, *self._clients):
            with contextlib.suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)  # wakes the thread that is blocked on it
            sock.close()

    def _accept_clients(self) -> None:
        with contextlib.suppress(OSError):  # the listener is closed
            while True:
                client, _ = self._listener.accept()
                self._clients.append(client)
                threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        """Relay one client connection over its own connection to the server."""
        upstream: Any = self._pool.make_connection()
        commands = resp.CommandReader()
        with contextlib.closing(client), contextlib.suppress(OSError, redis.RedisError):
            upstream.connect()
            while request := client.recv(65_536):
                names = [argv[0].decode().upper() for argv in commands.feed(request)]
                self.sent |= dict.fromkeys(names)
                socket_of(upstream).sendall(request)
                reply = _read_replies(socket_of(upstream), len(names))
                # Error replies are forwarded, because a rejected command has had no effect.
                if self._target_command in names and reply[:1] != b"-":
                    self.answers.append(resp.show(reply))
                    if len(self.answers) == 1:
                        break
                client.sendall(reply)
        upstream.disconnect()


def _read_replies(server: socket.socket, count: int) -> bytes:
    """Read `count` replies in RESP2 or RESP3, and return their raw bytes."""
    reader, raw = hiredis.Reader(notEnoughData=_INCOMPLETE), b""
    while count:
        received = server.recv(65_536)
        if not received:
            raise ConnectionError("the server closed the connection")
        raw += received
        reader.feed(received)
        while count and reader.gets() is not _INCOMPLETE:
            count -= 1
    return raw


@contextlib.contextmanager
def drop_reply(server: Server, command: str) -> Iterator[LossyProxy]:
    """Run a proxy that drops the first successful reply to `command`, such as "SET".

    The proxy closes the connection instead of replying, so the client sees a network failure.

    Raises:
        LabkitError: at the end of the block, if no reply was dropped.
    """
    with contextlib.closing(LossyProxy(server, command)) as proxy:
        yield proxy
    if not proxy.answers:
        sent = ", ".join(proxy.sent) or "nothing"
        raise LabkitError(f"No reply to {command} was dropped: the client sent {sent}.")
