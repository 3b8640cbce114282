"""The result of a worker that serves a client, such as the response to a request.

Unlike a return value, an answer says whether the work was done. Only its class knows how to read
that, so the engine asks the questions below and never interprets a status.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Container, Mapping
from typing import Self

from locklab.engine.model.commands import Ended, Pending


class Answer(ABC):
    """What a worker's client receives. It is the `value` of the worker's `Ended`.

    Attributes:
        status: the kind of answer, which the engine only compares and quotes.
        extract: the part of its message that reports quote.
        output: the `output` option, which says how its content is compared.
    """

    status: object
    extract: str
    output: str

    @property
    @abstractmethod
    def is_refusal(self) -> bool:
        """Whether the application has deliberately told the client that it did not do the work."""

    @property
    @abstractmethod
    def is_failure(self) -> bool:
        """Whether it reports an error that is no refusal."""

    @property
    @abstractmethod
    def invites_retry(self) -> bool:
        """Whether it is a refusal that tells the client to try again. Any other is final."""

    @property
    @abstractmethod
    def asks_to_log_in(self) -> bool:
        """Whether the application does not know the client, or no longer does."""

    @property
    @abstractmethod
    def content(self) -> str:
        """What a user sees besides the status."""

    @abstractmethod
    def resembles(self, other: Self) -> bool:
        """Whether both have the same message, such as "booked", whatever their values.

        This tells a success from a refusal. It never shows that an answer is right.
        """

    @abstractmethod
    def may_pass_for(self, success: Self) -> bool:
        """Whether a client that does not read the content would take it for this success."""

    @abstractmethod
    def outputs(self, worker: str) -> dict[str, str]:
        """Return its parts by label. Experiments look for generated IDs in them."""

    @abstractmethod
    def headline(self, mask: Callable[[str], str] = ...) -> str:
        """Return the status, and where it sends the client. The default `mask` labels tokens."""

    @abstractmethod
    def describe(self) -> str:
        """Say what a worker received, as the predicate of a sentence."""

    @abstractmethod
    def describe_masked(self, shown: Container[str]) -> str:
        """Say the same without anything that may be a secret; see `redaction`."""


def answer_in(ended: Ended) -> Answer | None:
    return ended.value if isinstance(ended.value, Answer) else None


def answers_in(endings: Mapping[str, Pending]) -> dict[str, Answer]:
    """Return the answers of the workers that have received one."""
    return {
        worker: answer
        for worker, ended in endings.items()
        if isinstance(ended, Ended) and (answer := answer_in(ended))
    }
