"""A proxy on loopback that delays or drops one reply of a real Redis or database server.

It knows no protocol: a reply is whatever the server sends first after a request. So the server
has always executed the command by the time that the fault happens.
"""

import contextlib
import select
import socket
import socketserver
import threading
from collections.abc import Iterator
from typing import Literal

#: "delay" withholds the reply until the client has given up and sends its next request.
#: "drop" closes the connection instead of replying.
Fault = Literal["delay", "drop"]


class FaultyProxy(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, upstream: str | tuple[str, int]) -> None:
        """`upstream` is the path of a Unix socket, or a host and port."""
        super().__init__(("127.0.0.1", 0), _Connection)
        self.upstream = upstream
        self.port = self.server_address[1]
        self._mutex = threading.Lock()
        self.disarm()

    def __enter__(self) -> FaultyProxy:
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *details: object) -> None:
        self.shutdown()
        self.server_close()

    def arm(self, fault: Fault, after: int, count: int = 1) -> None:
        """Let `after` replies pass, on any connection, and then disturb `count` in a row."""
        with self._mutex:
            self._fault, self._disturbed = fault, range(after, after + count)
            self._replies = 0
            self.fired = False

    def disarm(self) -> None:
        self.arm("drop", 0, count=0)

    def each_reply(self, fault: Fault, count: int = 1) -> Iterator[int]:
        """Arm the proxy for each reply in turn. The last iteration is a run without a fault."""
        for position in range(1000):
            self.arm(fault, position, count)
            yield position
            if not self.fired:
                assert position, "No command went through the proxy."
                return
        raise AssertionError("The code sends more than 1,000 commands.")

    def fault_for_next_reply(self) -> Fault | None:
        with self._mutex:
            is_disturbed = self._replies in self._disturbed
            self._replies += 1
            self.fired |= is_disturbed
            return self._fault if is_disturbed else None


class _Connection(socketserver.BaseRequestHandler):
    server: FaultyProxy

    def handle(self) -> None:
        family = socket.AF_UNIX if isinstance(self.server.upstream, str) else socket.AF_INET
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with socket.socket(family) as upstream, contextlib.suppress(ConnectionError):
            upstream.connect(self.server.upstream)
            self._relay(self.request, upstream)

    def _relay(self, client: socket.socket, upstream: socket.socket) -> None:
        awaits_reply = False
        while True:
            source = select.select([client, upstream], [], [])[0][0]
            if not (data := source.recv(1 << 16)):
                return
            if source is client:
                awaits_reply = True
                upstream.sendall(data)
                continue
            fault = self.server.fault_for_next_reply() if awaits_reply else None
            awaits_reply = False
            if fault == "drop":
                return
            if fault == "delay":
                select.select([client], [], [])
            client.sendall(data)
