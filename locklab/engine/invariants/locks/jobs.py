"""Follow a worker's jobs, to see whether it requeues the ones that it took.

Only a job's *payload* must survive. A queue may give it a new ID, score or time.
"""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from locklab.engine.invariants.locks.work import holds_jobs, timeless
from locklab.engine.invariants.ownership import decode_name, decode_value, members_of
from locklab.engine.invariants.serial.comparison.records import Kind, records_of
from locklab.engine.model.store import Contents
from locklab.engine.model.transitions import Transition


class Payloads(NamedTuple):
    """What a worker has removed from queues, and what it has added while a lock was refused."""

    taken: frozenset[str] = frozenset()
    returned: frozenset[str] = frozenset()

    def after(self, step: Transition, *, is_refused: bool) -> Payloads:
        old, new = (Counter(_payloads(side)) for side in step.changes)
        returned = self.returned.union(new - old) if is_refused else self.returned
        return Payloads(self.taken.union(old - new), returned)


def _payloads(contents: Contents) -> Iterator[str]:
    for name, key in contents.items():
        record = next(records_of(name, key, omit=()), None)
        if not (record and holds_jobs(record)):
            continue
        if record.kind is Kind.ROW:  # A column such as `reserved_at` is a time or NULL.
            yield ", ".join(timeless(cell.text or "0") for cell in record.cells)
        elif isinstance(key.value, list):
            yield from map(decode_name, key.value)
        else:
            for member, value in members_of(key.value):
                is_in_set = isinstance(value, int | float)  # Its value is True, or a score.
                yield member if is_in_set else decode_value(value)
