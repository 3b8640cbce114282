"""Find write skew: two transactions write different rows, and each misses the other's write.

The read may follow the write. For example, two transactions each mark one dish of an order as
ready, and then check whether all its dishes are ready. Neither sees the other's uncommitted update,
so neither marks the order as complete.
"""

from collections.abc import Iterator
from itertools import combinations
from typing import NamedTuple

from locklab.command.report.races import Operation, StaleRead, stale_reads
from locklab.engine.model.formatting import apply_display_names


class WriteSkew(NamedTuple):
    """Each worker's read, with the other's write that it missed."""

    first: StaleRead
    second: StaleRead

    @property
    def steps(self) -> set[int]:
        writes = (each.missed for each in self)
        return {each.read.step for each in self}.union(*({w.step, w.visible_at} for w in writes))

    def __str__(self) -> str:
        first, second = (
            f'{read.worker} read "{apply_display_names(read.target)}" (step {read.step}) without '
            f"seeing {missed.worker}'s write (step {missed.step})"
            for read, missed in self
        )
        return f"{first}, and {second}. They wrote different rows, so neither had to wait."


def write_skews(accesses: list[Operation]) -> Iterator[WriteSkew]:
    in_sql = [each for each in accesses if each.exchange.command.statement]
    for first, second in combinations(stale_reads(in_sql), 2):
        workers = first.read.worker, first.missed.worker
        is_mutual = workers == (second.missed.worker, second.read.worker)
        if is_mutual and change_different_rows(first.missed, second.missed):
            yield WriteSkew(first, second)


def change_different_rows(first: Operation, second: Operation) -> bool:
    """Two writes of one row have a version of it in common."""
    has_common_row = first.target == second.target and any(row in second.rows for row in first.rows)
    return bool(first.rows and second.rows) and not has_common_row
