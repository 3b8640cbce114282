"""The state that a server keeps for its clients, such as a session, as far as a search knows it.

`ClientRules` finds it, and a higher layer implements both; see `extension`. The instance that
`extension` returns knows of no such state.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from typing import Any

from locklab.engine.model.commands import Command


class ClientState(ABC):
    """Each kind of state is either shared, like any other data, or left out of the search.

    Attributes:
        is_requested: whether the user has asked to leave out all that can be.
    """

    is_requested: bool

    @property
    @abstractmethod
    def kinds(self) -> tuple[str, ...]:
        """The kinds of state that are left out."""

    @property
    @abstractmethod
    def leaves_out_sql(self) -> bool:
        """Whether some of that is in a database."""

    @property
    @abstractmethod
    def session_names(self) -> frozenset[str]:
        """The keys and rows of the shared sessions that clients bring with them."""

    @abstractmethod
    def uses_session(self, command: Command) -> bool:
        """Whether a command uses one of those sessions."""

    @abstractmethod
    def apply_to(self, workers: Iterable[Any]) -> None:
        """Make these workers keep to themselves the commands that are left out."""

    @property
    @abstractmethod
    def unchecked(self) -> str:
        """What a pass does not cover because it was left out, or ""."""

    @abstractmethod
    def notes(self, *, holds: bool) -> Iterator[str]:
        """Say what the user's request has done. The headline of a pass already has `unchecked`."""

    @property
    @abstractmethod
    def can_leave_out_more(self) -> bool:
        """Whether some state is shared, and the user has not asked to leave it out."""

    @property
    @abstractmethod
    def advice(self) -> str:
        """How to ask for that, and what it costs."""
