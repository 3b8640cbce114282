"""The interface of an external program that serves a request."""

from abc import abstractmethod
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, Protocol, cast

from locklab.engine.model.external import ExternalProgram, external_programs
from locklab.engine.model.trace import Trace

if TYPE_CHECKING:
    from locklab.web.middleware.separation import Middleware, Recording, Separation


class RequestProgram(ExternalProgram, Protocol):
    """Every program that `serves_request` implements this.

    Attributes:
        route: the method and path of its request.
    """

    route: str

    @abstractmethod
    def middleware_steps(self, name: str, trace: Trace) -> dict[int, Middleware]:
        """Return the steps that a framework's middleware sent, if call stacks can show that."""

    @abstractmethod
    def cookies(self, name: str) -> Sequence[str]:
        """Return the values of the cookies that a request got from its preparatory requests."""

    @abstractmethod
    def use_middleware(self, separation: Separation) -> None:
        """Answer the private middleware from its recordings, and watch the other sessions."""

    @abstractmethod
    def with_private(self, recordings: Sequence[Recording]) -> Any:
        """Return a worker with this private middleware. It is valid while this one is entered."""


def request_programs(workers: Iterable[Any]) -> list[RequestProgram]:
    """Return the distinct programs among the workers that serve a request."""
    return [cast(RequestProgram, e) for e in external_programs(workers) if e.serves_request]
