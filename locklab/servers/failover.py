"""Inject failovers and outages into real servers that Lock Lab has started.

To lose a write reliably, the replication link is broken before the write, by pointing the replica
at a closed port. Pausing the replica with SIGSTOP would lose nothing, because the data would wait
in its socket buffer and be applied when it resumed.
"""

import contextlib
import socket
from collections.abc import Callable, Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

from locklab.engine.model.commands import Argv
from locklab.engine.model.errors import NotModelled
from locklab.servers.server import RawConnection, Server, wait_until

SendCommand = Callable[[Argv], bytes]
UNREACHABLE_PRIMARY = (b"127.0.0.1", b"0")  # nothing can listen on port 0
#: These settings reduce a full sync from 1 to 5 seconds to about 10 ms.
CONFIGURE_FAST_SYNC = (
    b"CONFIG",
    b"SET",
    b"hz",
    b"100",
    b"repl-diskless-sync",
    b"yes",
    b"repl-diskless-sync-delay",
    b"0",
    b"repl-diskless-load",
    b"swapdb",
    b"bind",
    b"127.0.0.1",
)


class FailoverPair:
    """A primary and its replica, which is started on demand. `server` is the current primary."""

    def __init__(self, server: Server) -> None:
        self.server = self._original = server
        self.down = False

    def sync_replica(self) -> None:
        """Run a full sync and then break the link, so that the replica misses later writes."""
        replica = self._replica()
        with command_sender(replica) as send, temporary_tcp_port(self.server) as port:
            send(CONFIGURE_FAST_SYNC)
            send((b"REPLICAOF", b"127.0.0.1", port))
            wait_until(
                lambda: b"master_link_status:up" in send((b"INFO", b"replication")),
                f"{replica.name} did not sync with {self.server.name}.",
            )
            send((b"REPLICAOF", *UNREACHABLE_PRIMARY))

    def take_over(self) -> None:
        """Promote the replica. The old primary keeps the writes that were not replicated."""
        if self.down:
            self.end_outage()
        self.server = self._replica()
        self._promote()

    def begin_outage(self) -> None:
        """Block new connections by renaming the Unix socket. The server keeps its data."""
        self._socket_path.rename(self._socket_path.with_suffix(".down"))
        self.down = True

    def end_outage(self) -> None:
        self._socket_path.with_suffix(".down").rename(self._socket_path)
        self.down = False

    def close(self) -> None:
        """End any outage, and make the original server the primary again."""
        if self.down:
            self.end_outage()
        if self.server is not self._original:
            self.server = self._original
            self._promote()

    def _promote(self) -> None:
        with command_sender(self.server) as send:
            send((b"REPLICAOF", b"NO", b"ONE"))

    def _replica(self) -> Server:
        # The space keeps this name distinct from those of resources in `lab.shared`.
        replica = self._original.extra_server("its replica", "A failover")
        return replica if self.server is self._original else self._original

    @property
    def _socket_path(self) -> Path:
        address = urlsplit(self.server.url)
        if self.server.process is None or address.scheme != "unix":
            raise NotModelled(
                f"Cannot simulate an outage of {self.server.name}. That requires a server "
                "that Lock Lab has started on a Unix socket."
            )
        return Path(unquote(address.path))


@contextlib.contextmanager
def command_sender(server: Server) -> Iterator[SendCommand]:
    """Open a connection, and yield a function that sends one command and returns the raw reply."""
    with contextlib.closing(RawConnection(server)) as connection:
        yield lambda argv: connection.exchange([argv])[0]


@contextlib.contextmanager
def temporary_tcp_port(server: Server) -> Iterator[bytes]:
    """Make the server listen on a TCP port too, because replication cannot use a Unix socket."""
    with command_sender(server) as send:
        send(CONFIGURE_FAST_SYNC)
        port = b""

        def try_free_port() -> bool:
            nonlocal port
            with socket.create_server(("127.0.0.1", 0)) as probe:
                port = b"%d" % probe.getsockname()[1]
            return send((b"CONFIG", b"SET", b"port", port)) == b"+OK\r\n"

        wait_until(
            try_free_port, f"{server.name} cannot open a TCP port. Use Redis 7 or later, or Valkey."
        )
        yield port
        send((b"CONFIG", b"SET", b"port", b"0"))
