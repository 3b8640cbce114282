"""An HTTP stub whose response depends on the request's method and path.

A plain stub cannot tell what a GET returns after a POST, so that order rules out "holds". A route
is the user's statement of what the service returns for those requests, before and after the
workers' other requests, just as a stub of its own would be. The doubt remains for a read that
matches no route, and for a read of the very path that a worker has changed.
"""

from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import NamedTuple

from locklab.engine.model.commands import Command, SendCommand
from locklab.engine.model.errors import NotModelled
from locklab.engine.model.store import Store
from locklab.stores.http_stub import HttpRequest, HttpResponse, HttpStore, HttpStub


class Route(NamedTuple):
    """The response to one method on the paths that match a shell pattern."""

    method: str
    path: str
    body: bytes
    content_type: str

    def matches(self, request: HttpRequest) -> bool:
        return request.method.decode() == self.method and fnmatchcase(_path(request), self.path)


def _path(request: HttpRequest) -> str:
    return request.target.decode("utf-8", "backslashreplace").partition("?")[0]


@dataclass(eq=False)
class RoutedStub(HttpStub):
    """Answers with the first route that matches, and otherwise with `body` if `has_default`."""

    routes: tuple[Route, ...] = ()
    has_default: bool = True

    def route_for(self, request: HttpRequest) -> Route | None:
        return next((route for route in self.routes if route.matches(request)), None)

    def store(self) -> Store:
        return _RoutedStore(self)

    def exchange(
        self, request: HttpRequest, ask: SendCommand, receiver: str, session: str
    ) -> HttpResponse:
        route = self.route_for(request)
        if route is None and not self.has_default:
            endpoint = f"{receiver} {request.method.decode()} {_path(request)}"
            raise NotModelled(
                f'No response is given for "{endpoint}". Add --http "{endpoint}=FILE", or '
                f"--http {receiver}=FILE for all other requests."
            )
        response = super().exchange(request, ask, receiver, session)
        if route is None or response.status != 200:
            return response
        return response._replace(body=route.body, content_type=route.content_type)


class _RoutedStore(HttpStore):
    def __init__(self, stub: RoutedStub) -> None:
        super().__init__()
        self._stub = stub

    def execute(self, command: Command, now_ms: int) -> bytes:
        request, stale_read = HttpRequest.of(command), self.stale_read
        assert request is not None
        reply = super().execute(command, now_ms)
        if self._stub.route_for(request) and not self._was_changed(command.store + _path(request)):
            self.stale_read = stale_read
        return reply

    def _was_changed(self, url: str) -> bool:
        """Whether an effect so far went to this URL, whatever its query."""
        targets = (effect.what.split(" ")[1] for effect in self._state.done)
        return any(target.partition("?")[0].rstrip("/") == url.rstrip("/") for target in targets)
