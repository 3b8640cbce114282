"""Store contents whose cost depends on what has changed, not on the size of the initial data.

The initial rows of a large database form a `Seed`, which all states share. A state adds an overlay
with everything else: Redis keys, the rows of small tables, and the seed rows that have changed.
`LayeredContents` is a complete mapping, but iterating over it visits every row. Code that runs for
each step or state therefore uses the functions below, which also accept a plain dict.
The mappings go from a name to a `Key`, which holds the value of a Redis key or a table row.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain, compress, filterfalse
from operator import is_not
from typing import Any, Protocol

from locklab.engine.model.store import Contents, Key


@dataclass(frozen=True, eq=False)
class Page:
    """Some rows of one table in a seed.

    Attributes:
        prefix: the start of each row's name, such as "db.account ".
        text: all values, so that a search can skip the page without decoding its rows.
        columns: returns each column's name and values, which is faster than `entries`.
    """

    prefix: str
    text: str = field(repr=False)
    entries: Callable[[], Iterable[tuple[str, Key]]] = field(repr=False)
    columns: Callable[[], Iterable[tuple[str, Iterable[Any]]]] = field(repr=False)


class Seed(Protocol):
    """Immutable rows that are decoded on demand. Seeds are compared by identity."""

    @property
    def pages(self) -> Sequence[Page]: ...
    def get(self, name: str) -> Key | None: ...
    def __len__(self) -> int: ...
    def prefixed(self, prefix: str) -> Seed:
        """Return the rows with `prefix` before each name. Equal prefixes give the same object."""


@dataclass(frozen=True, eq=False)
class LayeredContents(Mapping[str, Key]):
    """An overlay on top of seeds. `stale` names the seed rows that were updated or deleted."""

    overlay: Contents
    seeds: tuple[Seed, ...] = ()
    stale: frozenset[str] = frozenset()

    def __getitem__(self, name: str) -> Key:
        if name not in self.overlay and name not in self.stale:
            for seed in self.seeds:
                if key := seed.get(name):
                    return key
        return self.overlay[name]

    def __iter__(self) -> Iterator[str]:
        return (name for name, _ in scan(self, lambda page: True))

    def __len__(self) -> int:
        return len(self.overlay) + sum(map(len, self.seeds)) - len(self.stale)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Mapping) and not any(differences(self, other))

    @property
    def pages(self) -> Iterator[Page]:
        return chain.from_iterable(seed.pages for seed in self.seeds)


def layers(contents: Contents) -> LayeredContents:
    return contents if type(contents) is LayeredContents else LayeredContents(contents)


def overlay(contents: Contents) -> Contents:
    """Leave out the unchanged seed rows. The result includes every Redis key and every new row."""
    return contents.overlay if type(contents) is LayeredContents else contents


def scan(contents: Contents, may_match: Callable[[Page], bool]) -> Iterator[tuple[str, Key]]:
    """Yield all entries except those in the pages that `may_match` rules out."""
    layered = layers(contents)
    yield from layered.overlay.items()
    for page in filter(may_match, layered.pages):
        yield from (entry for entry in page.entries() if entry[0] not in layered.stale)


def differences(before: Contents, after: Contents) -> tuple[Contents, Contents]:
    """Return both sides without the entries that they have in common."""
    names: Iterable[str] = chain(before, after)
    if (first := layers(before)).seeds == (second := layers(after)).seeds:
        names = _replaced_names(first.overlay, second.overlay)
        names = chain(names, sorted(first.stale ^ second.stale))
    removed, added = {}, {}
    for name in dict.fromkeys(names):
        old, new = before.get(name), after.get(name)
        if old is not new and old != new:
            if old:
                removed[name] = old
            if new:
                added[name] = new
    return removed, added


def _replaced_names(before: Contents, after: Contents) -> Iterable[str]:
    """Skip the entries that both sides share, without running Python code for each of them."""
    if before is after:
        return ()
    replaced = compress(before, map(is_not, before.values(), map(after.get, before)))
    return chain(replaced, filterfalse(before.__contains__, after))


def removed_names(before: Contents, after: Contents) -> set[str]:
    old, new = differences(before, after)
    return old.keys() - new.keys()


def combine(parts: Iterable[tuple[str, Contents]]) -> Contents:
    """Merge (prefix, contents) pairs, adding each prefix to the names in its contents."""
    entries: dict[str, Key] = {}
    seeds: list[Seed] = []
    stale: list[str] = []
    for prefix, part in parts:
        entries.update(zip(map(prefix.__add__, overlay(part)), overlay(part).values(), strict=True))
        if type(part) is LayeredContents:
            seeds += (seed.prefixed(prefix) for seed in part.seeds)
            stale += (prefix + name for name in part.stale)
    return LayeredContents(entries, tuple(seeds), frozenset(stale)) if seeds else entries
