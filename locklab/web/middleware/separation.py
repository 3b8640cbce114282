"""The state that a framework's middleware keeps, and which of it a search leaves out.

`private_middleware` finds these facts, and explains them.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum, auto
from itertools import chain
from typing import Any, NamedTuple, cast

from locklab.engine.invariants.serial.outcome.conflicts import Request
from locklab.engine.model.client_state import ClientState
from locklab.engine.model.commands import Command
from locklab.engine.model.option_names import option
from locklab.engine.search.state_space import StateSpace
from locklab.sql.tokens import Kind
from locklab.web.middleware.request_program import request_programs

#: The commands with which a session is loaded.
READS = "GET", "SELECT"
#: A session's ID has at least 26 characters, and a hashed key of the throttle at least 32.
NAME = re.compile(rb"[\w:.|-]{20,}")


class Middleware(StrEnum):
    """The values appear in the JSON output of `locklab explore`."""

    SESSION = auto()
    THROTTLE = auto()

    @property
    def state(self) -> str:
        return "the session" if self is Middleware.SESSION else "the count of `throttle`"


_UNCHECKED = {
    Middleware.SESSION: "the session",
    Middleware.THROTTLE: "whether `throttle` enforces its limit",
}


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
        brought: those of them that are in the initial data. A login also writes a new session.
        read: its first read, if any.
    """

    worker: str
    kind: Middleware
    names: frozenset[bytes]
    replies: Mapping[Signature, tuple[bytes, ...]]
    written: frozenset[str]
    table: str
    brought: frozenset[str]
    read: Command | None = field(compare=False)


def signature_of(command: Command, names: frozenset[bytes]) -> Signature:
    """Identify a command among those of a middleware that selects its rows by these names."""
    return Signature(*Request.of(command), names_in(command) & names)


def uses_state(command: Command, recording: Recording) -> bool:
    """Whether any command uses the recorded data. The sessions have their table to themselves."""
    _, target, names = signature_of(command, recording.names)
    if not recording.table:
        return any(target == each.target for each in recording.replies)
    return target == recording.table and (recording.kind is Middleware.SESSION or bool(names))


def names_in(command: Command) -> frozenset[bytes]:
    if (statement := command.statement) is None:
        return frozenset()
    literals = (token.text.encode() for token in statement.tokens if token.kind is Kind.STRING)
    # A parameter begins with its type, and "s" stands for a string.
    parameters = (word[1:] for word in command.argvs[0][2:] if word.startswith(b"s"))
    return frozenset(chain(*map(NAME.findall, chain(literals, parameters))))


@dataclass(frozen=True)
class Separation(ClientState):
    """The result of the test whether each request may have its own copy of that state.

    Attributes:
        found: all recordings.
        obstacles: why a middleware's state must stay shared, as a clause after "because".
    """

    found: tuple[Recording, ...] = ()
    obstacles: Mapping[Middleware, str] = field(default_factory=dict)
    is_requested: bool = False

    @staticmethod
    def of(space: StateSpace) -> Separation:
        return cast(Separation, space.store_states.middleware)

    @property
    def private(self) -> tuple[Recording, ...]:
        return tuple(each for each in self.found if each.kind not in self.obstacles)

    @property
    def kinds(self) -> tuple[Middleware, ...]:
        return tuple(sorted({each.kind for each in self.private}))

    @property
    def shared(self) -> tuple[Recording, ...]:
        """The recordings of the state that stays in the search."""
        return tuple(each for each in self.found if each.kind in self.obstacles)

    @property
    def watched(self) -> tuple[Recording, ...]:
        """Those of the sessions that requests bring with them. Their flash messages are results.

        If a login moves a session to a new ID, that key or row is compared like any other data.
        """
        sessions = (each for each in self.shared if each.kind is Middleware.SESSION)
        # A row that is saved as it was does not count as written.
        return tuple(replace(e, written=e.brought) for e in sessions if e.brought or not e.written)

    @property
    def session_names(self) -> frozenset[str]:
        return frozenset().union(*(each.written for each in self.watched))

    @property
    def leaves_out_sql(self) -> bool:
        return any(each.table for each in self.private)

    def uses_session(self, command: Command) -> bool:
        return any(uses_state(command, each) for each in self.watched)

    def apply_to(self, workers: Iterable[Any]) -> None:
        for program in request_programs(workers):
            program.use_middleware(self)

    @property
    def unchecked(self) -> str:
        return ", and ".join(_UNCHECKED[kind] for kind in self.kinds)

    def notes(self, *, holds: bool) -> Iterator[str]:
        if not self.is_requested:
            return
        if self.kinds and not holds:
            yield f"Left out: {describe_state(self.kinds)}."
        for kind, obstacle in sorted(self.obstacles.items()):
            yield f"Still shared: {kind.state}, because {obstacle}."
        if not self.found:
            yield (
                f"Left out: nothing, because {option('private_middleware', True)} saw no request "
                "use a session or a throttle in Redis or the database. If they do, call stacks are "
                "missing, for which the server must be Python, or PHP with the extension pcntl."
            )

    @property
    def can_leave_out_more(self) -> bool:
        return bool(self.shared) and not self.is_requested

    @property
    def advice(self) -> str:
        shared = () if self.is_requested else {each.kind for each in self.shared}
        return (
            f"Quicker check: {option('private_middleware', True)} leaves out "
            f"{describe_state(shared)}, unless the requests depend on each other "
            "through that state. It hides any race in it."
        )
