"""The state that a framework's middleware keeps, and which of it a search leaves out.

`invariants.serial.private_middleware` finds these facts, and explains them.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum, auto
from typing import NamedTuple

from locklab.engine.model.commands import Command

#: The commands with which a session is loaded.
READS = "GET", "SELECT"


class Middleware(StrEnum):
    """The values appear in the JSON output of `locklab explore`."""

    SESSION = auto()
    THROTTLE = auto()

    @property
    def state(self) -> str:
        return "the session" if self is Middleware.SESSION else "the count of `throttle`"


def describe_state(kinds: Iterable[Middleware], conjunction: str = "and") -> str:
    return f" {conjunction} ".join(each.state for each in sorted(kinds))


class Signature(NamedTuple):
    """A command without its values. In SQL, `names` are the session's ID or the throttle's keys."""

    verb: str
    target: str
    names: frozenset[bytes]


@dataclass(frozen=True)
class Recording:
    """What one middleware sends and receives in a request that runs first.

    Attributes:
        names: the IDs and keys by which it selects its rows.
        replies: the replies to each of its commands, in order.
        written: the keys and rows that it writes.
        table: the table of those rows, such as "db.sessions", or "" in Redis.
        is_new: whether one of those is not in the initial data.
        read: its first read, if any.
    """

    worker: str
    kind: Middleware
    names: frozenset[bytes]
    replies: Mapping[Signature, tuple[bytes, ...]]
    written: frozenset[str]
    table: str
    is_new: bool
    read: Command | None = field(compare=False)


@dataclass(frozen=True)
class Separation:
    """The result of the test whether each request may have its own copy of that state.

    Attributes:
        found: all recordings.
        obstacles: why a middleware's state must stay shared, as a clause after "because".
        is_requested: whether the user has asked to leave out all that can be.
    """

    found: tuple[Recording, ...] = ()
    obstacles: Mapping[Middleware, str] = field(default_factory=dict)
    is_requested: bool = False

    @property
    def private(self) -> tuple[Recording, ...]:
        return tuple(each for each in self.found if each.kind not in self.obstacles)

    @property
    def kinds(self) -> tuple[Middleware, ...]:
        """The middleware whose state can be left out."""
        return tuple(sorted({each.kind for each in self.private}))

    @property
    def shared(self) -> tuple[Recording, ...]:
        """The recordings of the state that stays in the search."""
        return tuple(each for each in self.found if each.kind in self.obstacles)

    @property
    def watched(self) -> tuple[Recording, ...]:
        """Those of the sessions that requests bring with them. Their flash messages are results."""
        return tuple(e for e in self.shared if e.kind is Middleware.SESSION and not e.is_new)

    @property
    def session_names(self) -> frozenset[str]:
        """The keys and rows of the `watched` sessions."""
        return frozenset().union(*(each.written for each in self.watched))
