"""Recognize the commands with which queue workers take and delete their jobs.

Their replies differ from those of a serial run, in which one worker may take every job. But a queue
that hands out each job atomically causes no race, so these commands would only hide the jobs' own.
"""

from collections import defaultdict

from locklab.command.report.case import is_damaged
from locklab.command.report.races import Operation
from locklab.engine.invariants.name_guesses import holds_only_jobs, is_queue
from locklab.engine.invariants.serial.job_claims import changed_records
from locklab.engine.model.trace import Trace


def queue_steps(trace: Trace, accesses: list[Operation]) -> set[int]:
    """Return the steps that use only queues which have no part in the violation."""
    if trace.violation.sql_error:  # The queue's own statements can deadlock.
        return set()
    uses = defaultdict(list)
    for each in accesses:
        uses[each.target].append(each)
    queues = {
        target
        for target, own in uses.items()
        if any(_changes_queue(each, trace) for each in own)
        if all(_is_atomic(each) and not is_damaged(each, trace) for each in own)
    }
    others = {each.step for each in accesses if each.target not in queues}
    return {each.step for each in accesses} - others


def _changes_queue(access: Operation, trace: Trace) -> bool:
    """A table without a payload may be the application's own data, such as `print_jobs`."""
    if not access.is_write:
        return False
    records = changed_records(trace.steps[access.visible_at - 1].transition)
    if access.exchange.command.statement is None:
        return any(is_queue(each) for each in records if each.location[0] == access.target)
    table = f"{access.exchange.command.store}.{access.target}"
    return any(holds_only_jobs(each) for each in records if each.table.lower() == table)


def _is_atomic(access: Operation) -> bool:
    """After a plain read, two workers may take the same job. A stream may deliver one again."""
    command = access.exchange.command
    if command.statement:
        return access.is_write or command.statement.access.locks_result
    return command.name != "XREADGROUP" and (access.is_write or bool(command.script))
