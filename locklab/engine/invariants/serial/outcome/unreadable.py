"""Notice a lost update of a value that cannot be compared, such as an encrypted column.

Such a value differs in every run, so it counts as a token, which any other token matches. But the
checker sees who has stored it, and who has received it:

    one at a time     A reads, A stores token-A-1, B reads token-A-1, B stores token-B-1
    in a race         A reads, B reads, A stores token-A-1, B stores token-B-1

In the race, B replaces a value that it has never seen. That loses A's update if B's value is
computed from the old one, which only the user knows.

Known gap: a value of less than 88 characters is taken for a random token, so its loss passes.
"""

import functools
import re
from collections.abc import Container, Iterator
from dataclasses import replace
from functools import reduce
from itertools import product
from typing import NamedTuple

from locklab.engine.invariants.data_access import writes_between
from locklab.engine.invariants.ownership import delivered_replies
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.comparison.records import Record
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.store import Contents
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt, Reason

#: Base64 or hexadecimal text that is longer than a usual token or digest. JSON may escape a slash.
_MIN_LENGTH = 88
_LONG_VALUE = re.compile(rf"(?:[\w+/=-]|\\+/){{{_MIN_LENGTH},}}")
#: The label of a value that the checker has decoded shows its data, so it is not much shorter.
_MIN_READABLE_SHARE = 1 / 3
_LABEL = re.compile(r"token-([A-Z])-([0-9]+)")


class Label(NamedTuple):
    """The parts of a value's display name, such as `token-A-1`."""

    worker: str
    number: str


class Overwrite(NamedTuple):
    """A worker has replaced another's unreadable value. `record` says only where."""

    worker: str
    record: Record
    column: str
    has_read: bool

    @property
    def place(self) -> str:
        """A pattern for the key or the column."""
        return ".".join(filter(None, [pattern_for(self.record), self.column]))


class Unreadable(NamedTuple):
    """The monitor's memory.

    Attributes:
        has_values: whether a worker has sent such a value. Until then, no reply need be read.
        received: each worker that has read one, with that value.
    """

    has_values: bool = False
    received: frozenset[tuple[str, Label]] = frozenset()
    overwrites: frozenset[Overwrite] = frozenset()

    def after(self, step: Transition) -> Unreadable:
        words = (word for argv in step.command.argvs for word in argv) if step.command else ()
        long = [word for word in words if len(word) >= _MIN_LENGTH]
        if not (self.has_values or (long and _labels_in(long))):
            return self
        received = self.received | {
            (worker, label)
            for worker, _, reply in delivered_replies(step)
            for label in _labels_in(reply)
        }
        return Unreadable(True, received, self.overwrites.union(_overwrites(step, received)))


def _overwrites(step: Transition, received: Container[tuple[str, Label]]) -> Iterator[Overwrite]:
    """The labels say who wrote, because one step can also complete another's blocked statement."""
    before, after = step.changes
    if not (before and after):  # Most steps replace nothing.
        return
    for record, column, _ in writes_between(before, after):
        old, new = (values_in(side, record.location[0], column) for side in (before, after))
        for gone, stored in product(old - new, new - old):
            if gone.worker != stored.worker:
                place = replace(record, cells=(), expires_at_ms=None)
                yield Overwrite(stored.worker, place, column, (stored.worker, gone) in received)


def record_blind_overwrites(serial: SerialExecutions, memory: Unreadable, elapsed_ms: int) -> None:
    """Doubt a pass in which a worker replaces a value unseen that it reads in a serial run."""
    ignored = serial.comparison.ignored
    blind = {
        (each.worker, each.place)
        for each in memory.overwrites
        if not each.has_read
        if not (ignored.covers(each.record) or ignored.covers_column(each.record, each.column))
    }
    if not blind:
        return
    informed = {
        (each.worker, each.place)
        for result in serial.results(serial.worker_names, elapsed_ms)
        for each in reduce(Unreadable.after, result.steps, Unreadable()).overwrites
        if each.has_read
    }
    serial.space.findings.add_conditions(
        Doubt(Reason.UNREADABLE_OVERWRITTEN, {"worker": worker, "subject": place})
        for worker, place in sorted(blind & informed)
    )


def values_in(contents: Contents, name: str, column: str = "") -> set[Label]:
    """Return the unreadable values in a key, a row, or one column of a row."""
    if (key := contents.get(name)) is None:
        return set()
    if row := key.table_row:
        cells = zip(row.columns, row.values, strict=False)
        return _labels_in([value for own, value in cells if column in (own, "")])
    return _labels_in(key.value)


@functools.lru_cache(maxsize=1024)
def _long_values(text: str) -> tuple[str, ...]:
    return tuple(_LONG_VALUE.findall(text))


def _labels_in(data: object) -> set[Label]:
    shown = ((value, apply_display_names(value)) for value in _long_values(str(data)))
    unreadable = (text for value, text in shown if len(text) < len(value) * _MIN_READABLE_SHARE)
    return {Label(*match.groups()) for match in map(_LABEL.search, unreadable) if match}
