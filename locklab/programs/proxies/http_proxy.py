"""The server side of one HTTP connection to a stub. Each request is a step of the schedule.

A connection serves a single request. Some clients silently resend a request that fails on a reused
connection, so keeping connections open would make the steps depend on timing.
"""

from collections.abc import Mapping
from email.message import Message

import h11

from locklab.engine.model.commands import SendCommand
from locklab.engine.model.errors import NotModelled
from locklab.stores.http_stub import HttpRequest, HttpService

_HOST = "127.0.0.1"
_KEY_HEADERS = b"idempotency-key", b"x-idempotency-key"


def stub_environment(ports: Mapping[str, int], inherited: Mapping[str, str]) -> dict[str, str]:
    """Return each stub's URL, and the variables that make clients bypass a proxy for it."""
    environment = {variable: f"http://{_HOST}:{port}" for variable, port in ports.items()}
    for name in ("no_proxy", "NO_PROXY") if ports else ():
        hosts = inherited.get(name) or inherited.get(name.swapcase(), "")
        environment[name] = hosts if hosts == "*" else f"{hosts},{_HOST}".lstrip(",")
    return environment


class HttpProxy:
    """Serves one connection to the stub in the environment variable `receiver`."""

    closed = False
    _head: h11.Request

    def __init__(self, ask: SendCommand, session: str, receiver: str, stub: HttpService) -> None:
        self._ask, self.session, self._receiver, self._stub = ask, session, receiver, stub
        self._connection = h11.Connection(h11.SERVER)
        self._body = bytearray()
        self._sent_count = 0

    def take_first_byte(self) -> bytes:
        """Return the start of any response, which `respond` then omits."""
        self._sent_count = 1
        return b"H"

    def feed(self, data: bytes) -> None:
        if data:  # h11 would take empty data for the end of the stream
            self._connection.receive_data(data)

    def respond(self, data: bytes) -> bytes:
        """Return the response once the request is complete.

        Raises:
            ConnectionError: if the schedule loses the request or its reply.
        """
        self.feed(data)
        try:
            while (event := self._connection.next_event()) is not h11.NEED_DATA:
                if isinstance(event, h11.Request):
                    self._head = event
                elif isinstance(event, h11.Data):
                    self._body += event.data
                else:
                    return self._exchange()[self._sent_count :]
        except h11.RemoteProtocolError as error:
            raise NotModelled(
                f"The program sent an invalid request to {self._receiver} ({error}). The stub "
                "supports HTTP/1.0 and HTTP/1.1, without TLS."
            ) from error
        if self._connection.they_are_waiting_for_100_continue:
            return self._connection.send(h11.InformationalResponse(status_code=100, headers=[]))
        return b""

    def _request(self) -> HttpRequest:
        headers, body = dict(self._head.headers), bytes(self._body)
        content = Message()
        content["Content-Type"] = headers.get(b"content-type", b"").decode("latin-1")
        if boundary := content.get_boundary():  # it is random, but not part of the operation
            body = body.replace(b"--" + boundary.encode(), b"--boundary")
        key = next(filter(None, map(headers.get, _KEY_HEADERS)), b"")
        return HttpRequest(self._head.method, self._head.target, key, body)

    def _exchange(self) -> bytes:
        status, reason, body, content_type = self._stub.exchange(
            self._request(), self._ask, self._receiver, self.session
        )
        self.closed = True
        headers = [
            ("Content-Type", content_type),
            ("Content-Length", str(len(body))),
            ("Connection", "close"),
        ]
        head = h11.Response(status_code=status, reason=reason, headers=headers)
        return self._connection.send(head) + (b"" if self._head.method == b"HEAD" else body)
