"""Find write skew: two transactions write different rows, and each misses the other's write.

The read may follow the write. For example, two transactions each mark one dish of an order as
ready, and then check whether all its dishes are ready. Neither sees the other's uncommitted update,
so neither marks the order as complete.
"""

from itertools import combinations

from locklab.command.report import remedies
from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis, is_damaged, quoted
from locklab.command.report.races import Operation, stale_reads


def write_skew(case: Case) -> Diagnosis | None:
    in_sql = [each for each in case.accesses if each.exchange.command.statement]
    for first, second in combinations(stale_reads(in_sql), 2):
        if (
            (first.read.worker, first.missed.worker) == (second.missed.worker, second.read.worker)
            and change_different_rows(first.missed, second.missed)
            and _matters(first.read, case)
            and _matters(second.read, case)
        ):
            pair = first, second
            steps = {n for read, w in pair for n in (read.step, w.step, w.visible_at)}
            reads = ", and ".join(describe_stale_read(*each) for each in pair)
            explanation = f"{reads}. They wrote different rows, so neither had to wait."
            advice = remedies.at_isolation_level(case.trace, Advice.PARENT_LOCK, first.read)
            return Diagnosis(steps, advice, "write skew", explanation)
    return None


def _matters(read: Operation, case: Case) -> bool:
    """A read must differ from a serial run or, without such runs, concern the damaged data."""
    if case.trace.serial_runs:
        return any(each.is_repeated_by(read.exchange) for each in case.divergences)
    return is_damaged(read, case.trace)


def describe_stale_read(read: Operation, missed: Operation) -> str:
    return (
        f"{read.worker} read {quoted(read)} (step {read.step}) without seeing "
        f"{missed.worker}'s write (step {missed.step})"
    )


def change_different_rows(first: Operation, second: Operation) -> bool:
    """Two writes of one row have a version of it in common."""
    has_common_row = first.target == second.target and any(row in second.rows for row in first.rows)
    return bool(first.rows and second.rows) and not has_common_row
