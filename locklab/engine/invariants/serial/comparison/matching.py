"""Pair the records of two states, up to a one-to-one renaming of their IDs and tokens.

This is a graph isomorphism problem. A greedy pass solves most instances, and its leftovers describe
the differences. If it fails, color refinement and backtracking decide whether a pairing exists.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from locklab.engine.invariants.serial.comparison.atoms import DAY_MS
from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.model.errors import NotModelled
from locklab.engine.model.timestamps import Timestamp, start_s

_MAX_ATTEMPTS = 200_000

#: A value that may be renamed, as (domain, value).
Symbol = tuple[str, str]


class Term(NamedTuple):
    """A value, separated into what must be equal, what may be renamed and what may be delayed."""

    shape: Hashable
    symbols: tuple[Symbol, ...] = ()
    times: tuple[Timestamp, ...] = ()


class Item(NamedTuple):
    """A record with the terms of its name, its compared cells (by index), and all of it."""

    record: Record
    name: Term
    cells: dict[int, Term]
    whole: Term

    @classmethod
    def of(cls, record: Record, name: Term, cells: dict[int, Term]) -> Item:
        terms = name, *cells.values()
        persistent = record.expires_at_ms is None
        whole = Term(
            (record.kind, record.namespace, persistent, *(term.shape for term in terms)),
            tuple(symbol for term in terms for symbol in term.symbols),
            tuple(time for term in terms for time in term.times),
        )
        return cls(record, name, cells, whole)


class Renaming:
    """A growing one-to-one mapping from actual symbols to expected ones.

    Args:
        tolerance_ms: by how much timestamps may differ. It is rounded up to their resolution,
            but dates without a time may differ only by the number of midnights (UTC) that passed.
    """

    def __init__(self, tolerance_ms: int) -> None:
        self.tolerance_ms = tolerance_ms
        self._mapping: dict[Symbol, Symbol] = {}
        self._used: set[Symbol] = set()

    def __len__(self) -> int:
        return len(self._mapping)

    def unify(self, actual: Term, expected: Term) -> bool:
        """Extend the mapping so that the terms are equal, or leave it alone and return False."""
        if actual.shape != expected.shape or not all(
            map(self._is_close, actual.times, expected.times)
        ):
            return False
        size = len(self)
        for source, target in zip(actual.symbols, expected.symbols, strict=True):
            if source not in self._mapping and target not in self._used:
                self._mapping[source] = target
                self._used.add(target)
            elif self._mapping.get(source) != target:
                self.truncate(size)
                return False
        return True

    def _is_close(self, one: Timestamp, other: Timestamp) -> bool:
        distance, resolution = abs(one.ms - other.ms), min(one.resolution_ms, other.resolution_ms)
        if resolution == DAY_MS:
            return distance <= start_s() * 1_000 % DAY_MS + self.tolerance_ms
        return distance < self.tolerance_ms + resolution

    def allows(self, actual: Term, expected: Term) -> bool:
        """Whether `unify` would succeed."""
        size, unified = len(self), self.unify(actual, expected)
        self.truncate(size)
        return unified

    def obstacle(self, actual: Term, expected: Term) -> tuple[Symbol, bool] | None:
        """Return an actual symbol that is already paired in a way that keeps the terms apart.

        The flag says whether it has the expected partner. Otherwise, it is the term's own.
        """
        sources = {target: source for source, target in self._mapping.items()}
        for source, target in zip(actual.symbols, expected.symbols, strict=False):
            if sources.get(target, source) != source:
                return sources[target], True
            if self._mapping.get(source, target) != target:
                return source, False
        return None

    def truncate(self, size: int) -> None:
        """Undo all but the first `size` entries."""
        while len(self) > size:
            self._used.remove(self._mapping.popitem()[1])


def unmatched(
    actual: Sequence[Item], expected: Sequence[Item], renaming: Renaming
) -> tuple[list[Item], list[Item]]:
    """Return the items of each side that have no partner. Both are empty if a pairing exists."""
    groups: defaultdict[Hashable, list[Item]] = defaultdict(list)
    for item in sorted(expected, key=lambda item: item.whole.times):
        groups[item.whole.shape].append(item)
    extra = []
    # Unambiguous items go first, and equal shapes are paired in chronological order.
    for item in sorted(actual, key=lambda item: (len(groups[item.whole.shape]), item.whole.times)):
        group = groups[item.whole.shape]
        for index, partner in enumerate(group):
            if renaming.unify(item.whole, partner.whole):
                del group[index]
                break
        else:
            extra.append(item)
    missing = [item for group in groups.values() for item in group]
    if extra and len(extra) == len(missing):
        left, right = ([item.whole for item in side] for side in (actual, expected))
        if _pairing_exists(left, right, Renaming(renaming.tolerance_ms)):
            return [], []
    return extra, missing


def _pairing_exists(actual: list[Term], expected: list[Term], renaming: Renaming) -> bool:
    actual, expected = _refined(actual, expected)
    if Counter(term.shape for term in actual) != Counter(term.shape for term in expected):
        return False
    if not all(map(renaming.allows, _sorted_times(actual), _sorted_times(expected))):
        return False
    free: defaultdict[Hashable, Counter[Term]] = defaultdict(Counter)
    for term in expected:
        free[term.shape][term] += 1
    order = list(_in_connected_order(actual))
    stack = [_choices(order[0], free, renaming)]
    for _ in range(_MAX_ATTEMPTS):
        if not stack:
            return False
        if not next(stack[-1], False):
            stack.pop()
        elif len(stack) == len(order):
            return True
        else:
            stack.append(_choices(order[len(stack)], free, renaming))
    raise NotModelled(
        "The workers write too many rows that differ only in their IDs, tokens or timestamps to "
        "compare them with a serial run. Give the workers less data to process."
    )


def _choices(term: Term, free: dict[Hashable, Counter[Term]], renaming: Renaming) -> Iterator[bool]:
    """Pair a term with each free partner in turn, undoing the previous choice."""
    size, group = len(renaming), free[term.shape]
    for partner in group:
        if group[partner] and renaming.unify(term, partner):
            group[partner] -= 1
            yield True
            group[partner] += 1
            renaming.truncate(size)


def _sorted_times(terms: Iterable[Term]) -> list[Term]:
    """List the timestamps by place. If they do not match in this order, they match in none."""
    times = ((term.shape, index, time) for term in terms for index, time in enumerate(term.times))
    return [Term(None, times=(time,)) for _, _, time in sorted(times)]


def _refined(actual: list[Term], expected: list[Term]) -> tuple[list[Term], list[Term]]:
    """Replace each shape by a color that also reflects where the term's symbols are used."""
    count = 0
    while True:
        palette = _Palette()
        actual, expected = palette.recolored(actual), palette.recolored(expected)
        if len(palette.colors) == count:
            return actual, expected
        count = len(palette.colors)


class _Palette:
    """One round of color refinement, for the terms of both sides.

    Shapes and roles are replaced by numbers. A page is one term, and may repeat a token thousands
    of times, so comparing its shape once for each use would take far too long.
    """

    def __init__(self) -> None:
        self.colors: dict[Hashable, int] = {}
        self._shapes: dict[Hashable, int] = {}
        self._roles: dict[Hashable, int] = {}

    def recolored(self, terms: list[Term]) -> list[Term]:
        shaped = [(_number(term.shape, self._shapes), term) for term in terms]
        uses: defaultdict[Symbol, Counter[Hashable]] = defaultdict(Counter)
        for shape, term in shaped:
            for index, symbol in enumerate(term.symbols):
                uses[symbol][shape, index] += 1
        roles = {symbol: _number(frozenset(uses[symbol].items()), self._roles) for symbol in uses}
        return [
            term._replace(shape=_number((shape, *map(roles.get, term.symbols)), self.colors))
            for shape, term in shaped
        ]


def _number(value: Hashable, numbers: dict[Hashable, int]) -> int:
    return numbers.setdefault(value, len(numbers))


def _in_connected_order(terms: list[Term]) -> Iterator[Term]:
    """Keep terms that share a symbol together, so that a wrong choice fails early."""
    users: defaultdict[Symbol, list[int]] = defaultdict(list)
    for index, term in enumerate(terms):
        for symbol in term.symbols:
            users[symbol].append(index)
    remaining = dict(enumerate(terms))
    stack = [*reversed(remaining)]
    while stack:
        if current := remaining.pop(stack.pop(), None):
            yield current
            stack += [index for symbol in current.symbols for index in users.pop(symbol, ())]
