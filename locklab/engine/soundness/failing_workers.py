"""Detect workers that always raise an exception, and so never reach the code under test.

A worker that fails only in some schedules, such as when the lock is busy, is not reported.
A scheduler ends normally even if its task fails, so tasks are examined separately.
"""

from collections.abc import Iterator, Sequence
from itertools import islice, permutations

from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.invariants.vacuity import Evidence
from locklab.engine.model.commands import RAISED
from locklab.engine.model.events import ScheduledTask
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.solo import Sleep, run_alone
from locklab.engine.search.state_space import STORE_STATE, WORKERS, StateSpace

_MAX_ORDERS = 120  # all those of five workers


def constant_failures(evidence: Evidence) -> Iterator[Doubt]:
    """Report workers that never return, and a critical section that always ends in an error."""
    returning_workers = {worker for worker, _ in evidence.returned}
    section_succeeded = any(entered for _, entered in evidence.returned)
    for (worker, entered), outcome in evidence.raised.items():
        details = {"worker": worker, "error": outcome.reason.rstrip(".")}
        if worker not in returning_workers:
            yield Doubt(Reason.WORKER_ALWAYS_FAILS, details)
        elif entered and not section_succeeded:
            yield Doubt(Reason.SECTION_ALWAYS_FAILS, details)


def find_failure_when_alone(space: StateSpace, max_steps: int) -> Doubt | None:
    """Report if every worker raises an exception when it is the only one to run."""
    errors, start = [], space.start
    for worker, local in zip(space.worker_names, start[WORKERS:], strict=True):
        *_, last = run_alone(
            space,
            worker,
            start[STORE_STATE],
            limit=max_steps - 1,
            sleep=Sleep.STOP,
            local=local,
            among=start,
        )
        outcome = last.ended
        if outcome is None or outcome.how != RAISED:
            return None
        errors.append(outcome.reason.rstrip("."))
    return Doubt(Reason.WORKERS_FAIL_ALONE, {"error": errors[0]})


def find_failing_task(space: StateSpace) -> Doubt | None:
    """Report a scheduled task whose first run fails in every serial order.

    Later runs prove nothing. They may fail because the work is done, or succeed because they find
    the lock that the crashed run has left.
    """
    events = (event for node in space.reply_tree.nodes for event in node.outputs)
    if not any(event.task and event.task.error for event in events):
        return None
    serial = SerialExecutions(space, may_idle=False)
    orders = filter(space.start_order.allows, permutations(space.worker_names))
    first_runs: dict[tuple[int, str], list[tuple[str, ScheduledTask]]] = {}
    for order in islice(orders, _MAX_ORDERS):
        seen = set()
        for worker, task in _tasks_in(serial, order):
            if (key := (task.number, task.command)) not in seen:
                seen.add(key)
                first_runs.setdefault(key, []).append((worker, task))
    for runs in first_runs.values():
        if all(task.error for _, task in runs):
            return task_doubt(*runs[0])
    return None


def task_doubt(worker: str, task: ScheduledTask) -> Doubt:
    details = {"worker": worker, "command": task.command, "error": task.error}
    return Doubt(Reason.CHILD_PROCESS_FAILS, details)


def _tasks_in(
    serial: SerialExecutions, order: Sequence[str]
) -> Iterator[tuple[str, ScheduledTask]]:
    store_state = serial.start
    for worker in order:
        if run := serial.try_alone(worker, store_state):
            store_state = run.store_state
            yield from ((worker, event.task) for event in run.events if event.task)
