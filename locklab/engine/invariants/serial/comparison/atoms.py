"""Split a value into fixed text and atoms, the parts that may differ between equivalent runs."""

import functools
from collections.abc import Container
from typing import NamedTuple

from locklab.engine.model.conventions import CacheEntry
from locklab.engine.model.timestamps import DAY_S, Timestamp, find_timestamps
from locklab.engine.model.value_guesses import ATOM

DATE, DAY, TOKEN, NUMBER = "date", "day", "token", "number"
#: How many ms it took to compute a cache entry. A pause lengthens it as it delays a time.
DURATION = "duration"
DAY_MS = DAY_S * 1_000

#: Every Unix time near a supported start time has at least this many digits.
_MIN_TIMESTAMP_LENGTH = 9


class EntryText(str):
    """A cache entry as a report shows it, which tells `split` what its last number means."""

    entry: CacheEntry


class Atom(NamedTuple):
    """A date, a token or a number, with the fixed text before it."""

    prefix: str
    kind: str
    text: str

    @property
    def timestamp(self) -> Timestamp | None:
        if self.kind == DURATION:
            return Timestamp(int(self.text), 1)
        if self.kind == DAY:
            midnight = find_timestamps(f"{self.text} 00:00")
            return Timestamp(midnight[0].ms, DAY_MS) if midnight else None
        if self.kind == TOKEN or len(self.text) < _MIN_TIMESTAMP_LENGTH:
            return None
        found = find_timestamps(self.text)
        return Timestamp(found[0].ms, found[0].resolution_ms) if found else None

    def is_label(self, python_workers: Container[str]) -> bool:
        """Whether the checker named this token. Others may be data, such as invoice "R-1001"."""
        prefix = self.text.partition("-")[0]
        return prefix == "token" or prefix in python_workers

    @property
    def digits(self) -> str:
        """A number without its leading zeros."""
        return self.text.lstrip("0")


class Parts(NamedTuple):
    """The atoms of a value, and the fixed text after the last one."""

    atoms: tuple[Atom, ...]
    suffix: str

    @property
    def template(self) -> str:
        """The value with each atom replaced by "#"."""
        return "#".join([*(atom.prefix for atom in self.atoms), self.suffix])


@functools.lru_cache(maxsize=8192, typed=True)
def split(text: str) -> Parts:
    """Split a value.

    >>> split("order:7 by token-A-1").template
    'order:# by #'
    """
    atoms, end = [], 0
    for match in ATOM.finditer(text):
        atoms.append(Atom(text[end : match.start()], match.lastgroup or "", match[0]))
        end = match.end()
    # The label of an entry in a binary format shows no times, so it ends with another atom.
    if isinstance(text, EntryText) and atoms and atoms[-1].text == str(text.entry.computation_ms):
        atoms[-1] = atoms[-1]._replace(kind=DURATION)
    return Parts(tuple(atoms), text[end:])
