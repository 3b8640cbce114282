"""The interface that every store implements, and the contents of its snapshots."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from locklab.engine.model.commands import Argv, Command, Waiting
from locklab.engine.model.errors import NotModelled
from locklab.engine.model.server_use import ServerUse
from locklab.sql import Statement


class TableRow(NamedTuple):
    """The values of an SQL row. `key` is its primary key, or else its position, as text."""

    key: str
    columns: tuple[str, ...]
    values: tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class Key:
    """A Redis key or a table row in a snapshot.

    Attributes:
        text: the value, formatted for display.
        expires_at_ms: the last virtual millisecond in which the key exists, or None without a TTL.
        row: whether this is a table row, which is not expected to expire.
        by_fields: whether the key is a hash that has no TTL itself, but expires because all of its
            fields do (Redis >= 7.4).
        named_by: the columns that identify a row. Empty if only its position identifies it.
        field_expiries_ms: the expiry times of the hash fields that have a TTL.
        table_row: the columns and values, for a row of an SQL table.
    """

    text: str = field(compare=False)
    value: Any
    expires_at_ms: int | None
    row: bool = False
    by_fields: bool = False
    named_by: tuple[str, ...] = field(default=(), compare=False)
    field_expiries_ms: tuple[int, ...] = field(default=(), compare=False, repr=False)
    table_row: TableRow | None = field(default=None, compare=False, repr=False)

    @property
    def ends_ms(self) -> Iterable[int]:
        """The expiry times of the key and of its hash fields."""
        own = () if self.expires_at_ms is None or self.by_fields else (self.expires_at_ms,)
        return (*own, *self.field_expiries_ms)


def index_by_name(entries: Iterable[tuple[str, Key]]) -> dict[str, Key]:
    """Collect keys or rows. A duplicate name would hide one of them from every invariant."""
    contents: dict[str, Key] = {}
    for name, entry in entries:
        if name in contents:
            raise NotModelled(
                f'Two rows or keys are both named "{name}", so they cannot be compared. Use keys '
                "that differ as text, and no NULL in a primary key."
            )
        contents[name] = entry
    return contents


class Delivery(NamedTuple):
    """A stream entry that a consumer received at virtual time `at_ms` and has not acknowledged."""

    group: bytes
    consumer: bytes
    entry_id: bytes
    at_ms: int


@dataclass(frozen=True, eq=False)
class Stream:
    """The value of a Redis stream. Equal streams are interned, so they compare by identity.

    Attributes:
        members: what invariants compare: the entries under "", and each group's unread and pending
            entries. Consumer names and delivery times are left out, because they
            vary between correct schedules.
        state: the complete stream, in the store's own format.
    """

    members: dict[str, list[tuple[bytes, ...]]]
    deliveries: tuple[Delivery, ...]
    state: Any


Contents = Mapping[str, Key]

_DATABASE_SEPARATOR = " in database "
#: A longer number is part of the key's own name, such as a Unix time.
_DATABASE_NUMBER = re.compile("[1-9][0-9]{0,7}")


def in_database(number: int, key: str) -> str:
    """Qualify a key name with its database number, unless that is 0."""
    return f"{key}{_DATABASE_SEPARATOR}{number}" if number else key


def split_database(key: str) -> tuple[int, str]:
    """Undo `in_database`. A key of database 0 that ends like a qualified one is taken for one."""
    name, separator, number = key.rpartition(_DATABASE_SEPARATOR)
    return (int(number), name) if separator and _DATABASE_NUMBER.fullmatch(number) else (0, key)


def without_database(key: str) -> str:
    """Return a key's name as the program spells it."""
    return split_database(key)[1]


class StoreSnapshot(Protocol):
    """A snapshot of any store. Snapshots with equal `fingerprint` values behave identically."""

    @property
    def fingerprint(self) -> Any: ...
    @property
    def sessions(self) -> Iterable[str]:
        """The connections with server-side state, such as a WATCH or an open transaction."""

    def contents(self) -> Contents: ...
    def deadline(self) -> int | None: ...


class SentStatement(NamedTuple):
    """A statement, and the connection that sent it, such as "A1"."""

    session: str
    argv: Argv

    @property
    def worker(self) -> str:
        return self.session[0]


#: A store's snapshot, and the statements that the search executed from it.
StatementsAtState = tuple[Any, Sequence[SentStatement]]
#: A (connection, reply) pair for each blocked command that an operation completed, in order.
UnblockedReplies = tuple[tuple[str, bytes], ...]


class Store(Protocol):
    """The interface through which the search executes commands and backtracks.

    Every member is required, because a default could turn "undecided" into "holds". Built-in stores
    do not inherit from this class, so a missing member raises an error. Their resources declare
    `store() -> Store`, so mypy reports it too. For users' own stores, see `adapter`.

    Attributes:
        unblocked_replies: those of the last operation.
        server_version: the server's product and version, or "" for a model of a service.
        server_notice: a caveat about the server for the report, or "".
        server_use: the server's settings that applied to the workers.
        rejection_hint: advice for SQL that the server rejected, or "".
    """

    unblocked_replies: UnblockedReplies
    server_notice: str
    server_use: ServerUse
    rejection_hint: str

    if TYPE_CHECKING:  # at run time, a property would stop a subclass from assigning to it

        @property
        def server_version(self) -> str: ...

    def execute(self, command: Command, now_ms: int) -> bytes | Waiting: ...
    def snapshot(self) -> Any: ...
    def restore(self, snapshot: Any) -> None: ...
    def expire(self, now_ms: int) -> None: ...
    def end(self, sessions: Iterable[str], now_ms: int) -> None:
        """Release the state of connections that were closed by a crash, an error or an exit."""

    def close(self) -> None: ...
    def table_names(self, snapshot: Any) -> Iterable[str]: ...
    def reads_clock(self, statement: Statement) -> bool:
        """Whether a statement may read the server's clock, also through a default or a view."""

    def skip_ids(self, offsets: Iterator[int]) -> None:
        """Advance each generator of row IDs by the next offset."""

    def unchecked_race(self, states: Iterable[StatementsAtState]) -> str | None:
        """Describe how statements sent in the same state could overlap on a real server.

        A schedule runs them one at a time, so any answer but None makes the verdict "undecided".
        """


def frozen(value: Any) -> Any:
    """Convert a value to a hashable form that compares by content."""
    if isinstance(value, bytes | str | int | float | bool | type(None)):
        return value
    if isinstance(value, list | tuple):
        return tuple(map(frozen, value))
    if isinstance(value, set | frozenset):
        return frozenset(map(frozen, value))
    if isinstance(value, dict):
        # Order matters, because HGETALL returns fields in insertion order.
        return tuple((frozen(k), frozen(v)) for k, v in value.items())
    return type(value).__name__, frozen(vars(value))
