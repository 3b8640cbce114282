"""Find write skew: two transactions write different rows, and each misses the other's write.

The read may follow the write. For example, two transactions each mark one dish of an order as
ready, and then check whether all its dishes are ready. Neither sees the other's uncommitted update,
so neither marks the order as complete. Without transactions, both may see both updates instead, and
complete the order twice.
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


def both_see_both(case: Case) -> Diagnosis | None:
    """Each worker wrote its row and then sent the same query, which saw both writes.

    A serial run gets that reply only once, so both workers did what only the last one should do.
    """
    in_sql = [each for each in case.accesses if each.exchange.command.statement and not each.key]
    for first, second in combinations((each for each in in_sql if not each.is_write), 2):
        if first.worker == second.worker or _answer(first) != _answer(second):
            continue
        seen = {
            each.worker: each
            for each in in_sql
            if each.is_write and each.visible_at < first.step and first.selects(each)
        }
        ours, theirs = seen.get(first.worker), seen.get(second.worker)
        differs = any(each.step in (first.step, second.step) for each in case.divergences)
        if ours and theirs and differs and change_different_rows(ours, theirs):
            writes = sorted((ours, theirs), key=lambda each: each.step)
            writers = " and ".join(f"{each.worker} (step {each.step})" for each in writes)
            explanation = (
                f"{writers} both wrote {quoted(first)} before either checked it (steps "
                f"{first.step} and {second.step}), so each acted as if it were the last."
            )
            steps = {ours.step, theirs.step, first.step, second.step}
            return Diagnosis(steps, Advice.WRITE_AND_CHECK, "write-then-check", explanation)
    return None


def _answer(read: Operation) -> tuple[str, bytes | None]:
    return str(read.exchange.command), read.exchange.reply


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
