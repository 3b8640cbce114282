"""The differences between a final state and a serial result, as data and as messages."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator
from dataclasses import dataclass

from locklab.engine.invariants.serial.comparison.matching import Item, Renaming
from locklab.engine.invariants.serial.comparison.records import Kind, Record
from locklab.engine.model.formatting import ELLIPSIS, excerpt, shortened
from locklab.engine.model.violations import Breach, Place, Violation

_MAX_COLUMNS, _MAX_WIDTH = 3, 64
#: The steps show a key by its whole name, and Laravel's default prefix alone has 31 characters.
_MAX_NAME_WIDTH = 250
SERIALLY = "if the workers ran one at a time"


@dataclass(frozen=True, slots=True)
class Difference:
    """A record that is extra, missing or different.

    Attributes:
        actual: the record at the end of the schedule, or None if it is missing.
        expected: the record after the serial execution, or None if there is none.
        cells: the indexes of the cells that differ. If both records exist and this is empty, they
            differ in when or whether they expire.
    """

    actual: Record | None
    expected: Record | None
    cells: tuple[int, ...]

    @property
    def record(self) -> Record:
        """The actual record, or else the expected one."""
        record = self.actual or self.expected
        assert record is not None
        return record

    @property
    def is_renamed(self) -> bool:
        """Whether the serial execution gave this record another ID or token as its name."""
        return bool(self.actual and self.expected and self.actual.name != self.expected.name)

    @property
    def subject(self) -> str:
        table, name = self.record.table, shortened(self.record.qualified_name, _MAX_NAME_WIDTH)
        if not table:
            return name
        return f"row {name} of {table}" if name else f"a row of {table}"

    @property
    def sort_key(self) -> tuple[bool, str]:
        """Puts rows first, because they are more likely than keys to be business data."""
        return self.record.kind is not Kind.ROW, str(self)

    @property
    def _is_reordered(self) -> bool:
        """Whether both are lists with the same items."""
        if not (self.actual and self.expected and self.cells) or self.actual.kind is not Kind.LIST:
            return False
        return Counter(self.actual.cells) == Counter(self.expected.cells)

    @property
    def _is_told_by_length(self) -> bool:
        """Whether these are lists of different lengths, and too long to be quoted in full."""
        sides = self.actual, self.expected
        return (
            self.record.kind is Kind.LIST
            and len({len(side.cells) if side else 0 for side in sides}) > 1
            and any(len(_value(side, 0)) > _MAX_WIDTH for side in sides)
        )

    def __str__(self) -> str:
        return self._sentence(SERIALLY)

    def as_violation(self, condition: str = SERIALLY) -> Violation:
        """`condition` says when the record would have its expected value."""
        record = self.record
        place = Place(record.container, bool(record.table), record.name if record.table else "")
        return Violation(self._sentence(condition), Breach.DATA, data=[place])

    def _sentence(self, condition: str) -> str:
        actual, _ = self._predicate(self.actual, self.expected)
        _, expected = self._predicate(self.expected, self.actual)
        return f"{self.subject} {actual} at the end, but would {expected} {condition}" + (
            " (the same items in another order)" if self._is_reordered else ""
        )

    def _predicate(self, record: Record | None, other: Record | None) -> tuple[str, str]:
        """Describe one side, in the present tense and in the infinitive."""
        if record is None:
            return "is missing", "be missing"
        if self._is_told_by_length:
            items = "1 item" if len(record.cells) == 1 else f"{len(record.cells)} items"
            return f"has {items}", f"have {items}"
        if not self.cells:
            ttl = "no TTL" if record.expires_at_ms is None else "a TTL"
            if other and other.expires_at_ms is not None and record.expires_at_ms is not None:
                ttl += f" until second {record.expires_at_ms / 1_000:.12g}"
            return (f"has {ttl}", f"have {ttl}") if other else ("exists", "exist")
        if record.kind is not Kind.ROW:
            text = _excerpt(record, other, 0)
            return f"is {text}", f"be {text}"
        text = ", ".join(
            (f"{record.cells[index].column} " if len(record.cells) > 1 else "")
            + _excerpt(record, other, index)
            for index in self.cells[:_MAX_COLUMNS]
            if index < len(record.cells)
        )
        if len(self.cells) > _MAX_COLUMNS:
            text += f", {ELLIPSIS}"
        return f"contains {text}", f"contain {text}"


def _value(record: Record | None, index: int) -> str:
    if record is None or index >= len(record.cells):
        return ""
    texts = ["NULL" if cell.text is None else cell.text for cell in record.cells]
    return f"[{', '.join(texts)}]" if record.kind is Kind.LIST else texts[index]


def _excerpt(record: Record, other: Record | None, index: int) -> str:
    return excerpt(_value(record, index), _value(other, index), _MAX_WIDTH)


def explain(extra: list[Item], missing: list[Item], renaming: Renaming) -> Iterator[Difference]:
    """Turn unmatched items into differences, pairing those that can have the same name."""
    groups: defaultdict[Hashable, list[Item]] = defaultdict(list)
    for item in missing:
        groups[item.record.kind, item.record.namespace, item.name.shape].append(item)
    for item in extra:
        group = groups[item.record.kind, item.record.namespace, item.name.shape]
        candidates = [
            (_differing_cells(item, other, renaming), index)
            for index, other in enumerate(group)
            if renaming.allows(item.name, other.name)
        ]
        if candidates:
            cells, index = min(candidates, key=lambda candidate: len(candidate[0]))
            yield Difference(item.record, group.pop(index).record, cells)
        else:
            yield Difference(item.record, None, tuple(item.cells))
    for group in groups.values():
        yield from (Difference(None, item.record, tuple(item.cells)) for item in group)


def _differing_cells(actual: Item, expected: Item, renaming: Renaming) -> tuple[int, ...]:
    size = len(renaming)
    renaming.unify(actual.name, expected.name)
    common = actual.cells.keys() & expected.cells.keys()
    cells = tuple(
        index
        for index in actual.cells | expected.cells
        if index not in common or not renaming.unify(actual.cells[index], expected.cells[index])
    )
    renaming.truncate(size)
    return cells
