"""Extract the rows and keys that differ from the initial state, as records with named cells."""

import re
from collections import Counter
from collections.abc import Container, Iterator
from dataclasses import dataclass, field
from enum import StrEnum, auto
from typing import Any, NamedTuple

from locklab.engine.invariants.ownership import FREE_VALUES, Location
from locklab.engine.invariants.serial.comparison.atoms import EntryText
from locklab.engine.invariants.serial.net_changes import values_by_location
from locklab.engine.model.contents import differences
from locklab.engine.model.conventions import Conventions
from locklab.engine.model.extension import extension
from locklab.engine.model.formatting import apply_display_names, format_value
from locklab.engine.model.store import Contents, Key, Stream, in_database, split_database

_FRAMEWORKS = extension(Conventions)
_DIGEST_SIZES = 16, 20, 32, 64  # in bytes: UUID or MD5, SHA-1, SHA-256 and SHA-512


class Kind(StrEnum):
    ROW = auto()
    VALUE = auto()  # a Redis string, or an entry of a store without tables
    LIST = auto()
    MEMBER = auto()  # of a hash, set or sorted set
    OUTPUT = auto()  # a return value or an effect


class Cell(NamedTuple):
    """A value and its column, which is "" outside tables. SQL NULL is None."""

    column: str
    text: str | None


@dataclass(frozen=True, slots=True)
class Record:
    """A row, a key, a member of a key, or an output of a worker.

    Attributes:
        table: a row's table, such as "db.orders". Empty for other kinds.
        name: a row's primary key (empty if it has none), or the key followed by the member.
        cells: the columns outside the primary key, the items of a list, or the only value.
        database: a key's Redis database. It is not in `name`, where it could pass for an ID.
        is_stream: whether the list has the entries of a stream, or of one of its consumer groups.
    """

    kind: Kind
    table: str
    name: str
    cells: tuple[Cell, ...]
    expires_at_ms: int | None = None
    location: Location = field(default=("", ""), compare=False)
    database: int = 0
    is_stream: bool = field(default=False, compare=False)

    @property
    def namespace(self) -> str:
        """Identifies the table or Redis database, to tell records with the same name apart."""
        return in_database(self.database, self.table)

    @property
    def qualified_name(self) -> str:
        """The name as a report shows it, with the key's database unless that is 0."""
        return _name(*self.location) if self.database else self.name

    @property
    def container(self) -> str:
        """The name of the table or key."""
        return self.table or apply_display_names(self.location[0])

    @property
    def words(self) -> list[str]:
        """The words in the name of the table or key."""
        return re.findall("[a-z]+", (self.table.partition(".")[2] or self.container).lower())


class Delta(NamedTuple):
    """The changes since the initial state. An update removes one record and adds another."""

    added: Counter[Record]
    removed: Counter[Record]


def delta(initial: Contents, final: Contents) -> Delta:
    """Return the changes. Unchanged rows and keys are not converted to records."""
    removed, added = (
        Counter(record for name, key in side.items() for record in records_of(name, key))
        for side in differences(initial, final)
    )
    return Delta(added - removed, removed - added)


def output(label: str, text: str) -> Record:
    """Wrap a return value or an effect, so that it is renamed together with the data."""
    return Record(Kind.OUTPUT, "", label, (Cell("", _text(text)),))


def records_of(name: str, key: Key, omit: Container[bytes] = FREE_VALUES) -> Iterator[Record]:
    """Yield the record of a row or key, or one for each of its members."""
    for location, value in values_by_location({name: key}, omit).items():
        if row := key.table_row:
            cells = tuple(
                Cell(column, _column_text(item))
                for column, item in zip(row.columns, row.values, strict=False)
                if column not in key.named_by
            )
            primary_key = apply_display_names(row.key) if key.named_by else ""
            table = name.removesuffix(f" {row.key}")
            yield Record(Kind.ROW, table, primary_key, cells, None, location)
        else:
            is_list = isinstance(key.value, list | Stream)
            database, key_name = split_database(location[0])
            yield Record(
                Kind.LIST if is_list else Kind.MEMBER if location[1] else Kind.VALUE,
                "",
                _name(key_name, location[1]),
                tuple(Cell("", _text(item)) for item in (value if is_list else [value])),
                key.expires_at_ms,
                location,
                database,
                isinstance(key.value, Stream),
            )


def _name(key: str, member: str) -> str:
    return apply_display_names(" ".join(filter(None, (key, member))))


def _column_text(value: Any) -> str | None:
    """Show a binary UUID or digest in hexadecimal, which makes it a token."""
    is_digest = isinstance(value, bytes) and len(value) in _DIGEST_SIZES
    if is_digest and "\N{REPLACEMENT CHARACTER}" in value.decode(errors="replace"):
        return f"x'{value.hex()}'"
    return _text(value)


def _text(value: Any) -> str | None:
    if value is None:
        return None
    if isinstance(value, tuple):
        return f"[{', '.join(str(_text(item)) for item in value)}]"
    if not isinstance(value, bytes):
        return format_value(str(value).encode("utf-8", "backslashreplace"))
    text = format_value(value)
    if not (entry := _FRAMEWORKS.read_cache_entry(value)):
        return text
    # An entry that varies between runs has a label, which already shows what can be compared.
    shown = EntryText(text if text.startswith("token-") else format_value(entry.readable))
    shown.entry = entry
    return shown
