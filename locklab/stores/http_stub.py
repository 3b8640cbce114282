"""An external service behind HTTP, which answers every request with the contents of one file.

A request with an unsafe method is a side effect. Requests with the same idempotency key count once,
and reusing a key for a different request is answered with status 422.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import NamedTuple, Protocol

from locklab.engine.model.commands import Command, Lost, SendCommand
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.events import Event
from locklab.engine.model.external import Stub
from locklab.engine.model.resp import ErrorReply
from locklab.engine.model.store import Contents, Store
from locklab.stores.external_service import Request, ServiceState, ServiceStore, service

VERB = "HTTP"
OK, KEY_REUSED = b"+200 OK\r\n", b"+422 idempotency key reused\r\n"
_KEY_REUSED_BODY = b'{"error": {"message": "The idempotency key belongs to a different request."}}'
_SAFE_METHODS = {b"GET", b"HEAD", b"OPTIONS", b"TRACE"}
_DISPLAYED_LENGTH = 160
_ID_SEGMENT = re.compile(r"[^/]*\d[^/]*")


class HttpRequest(NamedTuple):
    method: bytes
    target: bytes
    idempotency_key: bytes
    body: bytes

    @classmethod
    def of(cls, command: Command) -> HttpRequest | None:
        is_http = command.name == VERB and command.store != "redis" and not command.statement
        return cls(*command.argvs[0][1:]) if is_http else None

    @property
    def is_safe(self) -> bool:
        return self.method in _SAFE_METHODS

    def operation(self, receiver: str) -> str:
        parts = self.method, receiver.encode() + self.target, self.body
        return _printable(b" ".join(filter(None, parts)))

    def command(self, receiver: str, session: str) -> Command:
        """Build the step. Its effect happens on arrival, even if the reply is lost."""
        operation, key = self.operation(receiver), _printable(self.idempotency_key)
        text = operation.replace(receiver, "", 1)
        if len(text) > _DISPLAYED_LENGTH:
            text = f"{text[:_DISPLAYED_LENGTH]}..."
        details = [("key", operation)]
        if key:
            text += f" (Idempotency-Key: {key})"
            details.append(("idempotency_key", f"{receiver}:{key}"))
        command = Command(((VERB.encode(), *self),), session, receiver, text=text)
        return (
            command
            if self.is_safe
            else replace(command, effect=Event("effect", tuple(details), implied=True))
        )


class HttpResponse(NamedTuple):
    status: int
    reason: str
    body: bytes
    content_type: str = "application/json"


KEY_REUSED_RESPONSE = HttpResponse(422, "idempotency key reused", _KEY_REUSED_BODY)


class HttpService(Protocol):
    """What answers a program's HTTP requests."""

    def exchange(
        self, request: HttpRequest, ask: SendCommand, receiver: str, session: str
    ) -> HttpResponse:
        """Perform the request as a step on the resource `lab.shared.<receiver>`.

        Raises:
            ConnectionError: if the schedule loses the request or its reply.
        """


def _printable(data: bytes) -> str:
    text = data.decode("utf-8", "backslashreplace")
    return "".join(char if char.isprintable() else repr(char)[1:-1] for char in text)


@dataclass(eq=False)
class HttpStub:
    """The resource for one receiver. Its name in `lab.shared` is its environment variable."""

    body: bytes
    content_type: str

    def store(self) -> Store:
        return HttpStore()

    def handle(self, ask: SendCommand, new_session: Callable[[], str], name: str) -> None:
        raise LabkitError(f"{name} serves external programs. In a Python worker, use service().")

    def exchange(
        self, request: HttpRequest, ask: SendCommand, receiver: str, session: str
    ) -> HttpResponse:
        reply = ask(request.command(receiver, session))
        if isinstance(reply, Lost):
            raise ConnectionError
        if reply != OK:
            return KEY_REUSED_RESPONSE
        return HttpResponse(200, "OK", self.body, self.content_type)


class _HiddenState(ServiceState):
    def contents(self) -> Contents:
        """Invariants see the requests as effects, and not as stored data."""
        return {}


class HttpStore(ServiceStore, Stub):
    def __init__(self) -> None:
        super().__init__(service(keys=True))

    def execute(self, command: Command, now_ms: int) -> bytes:
        request = HttpRequest.of(command)
        assert request is not None
        self.was_called = True
        operation, earlier = request.operation(command.store), self._state.done
        if request.is_safe:
            if earlier:
                self.stale_read = self.stale_read or operation
            return OK
        key = _printable(request.idempotency_key) or None
        if isinstance(self._send(Request(operation, None, key), now_ms), ErrorReply):
            return KEY_REUSED
        for other in earlier:
            if other.what != operation and _endpoint(other.what) == _endpoint(operation):
                self.similar_effects = self.similar_effects or (other.what, operation)
        return OK

    def snapshot(self) -> ServiceState:
        return _HiddenState(self._state.done, self._state.remembered)


def _endpoint(operation: str) -> tuple[str, str]:
    """The method and the path, without the query and the segments that may be IDs."""
    method, target, *_ = operation.split(" ", 2)
    return method, _ID_SEGMENT.sub("*", target.partition("?")[0])
