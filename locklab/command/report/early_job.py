"""Recognize a job that runs before the worker that queued it has stored the job's data.

That worker either queued it inside a transaction, or wrote the data only after queueing it.
"""

from collections.abc import Hashable, Iterator
from itertools import combinations, product
from typing import NamedTuple

from locklab.command.report.advice import Advice
from locklab.command.report.case import Case, Diagnosis, last_writes, quoted
from locklab.command.report.races import Operation, operations
from locklab.engine.invariants.locks.work import blocking_read
from locklab.engine.invariants.name_guesses import is_queue_name
from locklab.engine.invariants.ownership import members_of
from locklab.engine.model.exchanges import exchanges
from locklab.engine.model.store import Key, Stream
from locklab.engine.model.trace import Trace


class Handover(NamedTuple):
    """The `sender` added an item to a `queue`, and the `taker` took it, by step."""

    queue: str
    sender: str
    pushed: int
    taker: str
    taken: int


def early_job(case: Case) -> Diagnosis | None:
    """It replaces a race only if that is between the job and the worker that queued it."""
    race, damaged = case.current, case.damaged
    for job, write, use in _early_uses(case.trace, case.accesses):
        if use.is_write:  # The violation may instead say that the job should still be queued.
            matters = any(each.target in (use.target, job.queue) for each in damaged)
        else:
            matters = any(each.step == use.step for each in case.divergences[:1])
        if matters and (not race.anomaly or {write.step, use.step} <= race.steps):
            steps = {job.pushed, job.taken, use.step, write.step, write.visible_at}
            return _explain(job, write, use, steps | last_writes(damaged))
    return None


def _explain(job: Handover, write: Operation, use: Operation, steps: set[int]) -> Diagnosis:
    text = f"{job.sender} queued a job (step {job.pushed}) before it"
    if write.step < job.pushed:
        text += (
            f" committed (step {write.visible_at}), so {job.taker} ran the job and read "
            f"{quoted(write)} (step {use.step}) without seeing {job.sender}'s write (step "
            f"{write.step})."
        )
        return Diagnosis(steps, Advice.AFTER_COMMIT, "job before commit", text)
    text += f" wrote {quoted(write)} (step {write.step}). {job.taker} ran the job in between"
    if use.is_write:
        text += f", so {job.sender} overwrote the job's result (step {use.step})."
    else:
        text += f", and read the old data (step {use.step})."
    return Diagnosis(steps, Advice.DISPATCH_LAST, "job before write", text)


def _early_uses(
    trace: Trace, accesses: list[Operation]
) -> Iterator[tuple[Handover, Operation, Operation]]:
    """Yield a job, the sender's write, and the job's use of the data before that took effect.

    A job's reads come first, and then its writes that were overwritten.
    """
    writes = [each for each in accesses if each.is_write]
    for job in (*_handovers(trace), *_wake_ups(trace)):
        uses = [e for e in accesses if e.worker == job.taker and e.step > job.taken]
        own = [each for each in writes if each.worker == job.sender and each.target != job.queue]
        for use, write in product(sorted(uses, key=lambda each: each.is_write), own):
            is_early = use.exchange.completed.number < write.visible_at
            if is_early and (_overwrites(write, use) if use.is_write else use.selects(write)):
                yield job, write, use


def _overwrites(write: Operation, earlier: Operation) -> bool:
    is_later = earlier.visible_at < write.step
    return is_later and write.replaces(earlier)


def _handovers(trace: Trace) -> Iterator[Handover]:
    writes = [each for each in operations(trace) if each.is_write]
    for push, pop in combinations(writes, 2):
        if push.worker != pop.worker and push.target == pop.target and _takes(pop, push):
            yield Handover(push.target, push.worker, push.step, pop.worker, pop.step)


def _takes(pop: Operation, push: Operation) -> bool:
    """Whether one write took the item that the other had added. A table counts by its name."""
    if push.exchange.command.statement:
        is_job = push.exchange.command.name == "INSERT" and is_queue_name(push.target)
        return is_job and pop.exchange.command.name != "INSERT" and pop.selects(push)
    (without, with_it), (before, after) = map(_items_around, (push, pop))
    return not (with_it - without).isdisjoint(before - after)


def _items_around(write: Operation) -> tuple[set[Hashable], set[Hashable]]:
    step = write.exchange.sent.transition
    return _items(step.before.get(write.target)), _items(step.after.get(write.target))


def _items(entry: Key | None) -> set[Hashable]:
    """Return the items of a Redis collection. A stream has each once more for each group."""
    if entry is None or isinstance(entry.value, bytes):
        return set()
    if isinstance(entry.value, Stream):
        return {(name, item) for name, items in entry.value.members.items() for item in items}
    if isinstance(entry.value, list):
        return set(entry.value)
    return {name for name, _ in members_of(entry.value)}


def _wake_ups(trace: Trace) -> Iterator[Handover]:
    """An item that goes straight to a blocked worker never shows in the data."""
    for pop in exchanges(trace):
        push = pop.completed
        if (queues := blocking_read(pop.command)) and push.move.worker not in (None, pop.worker):
            yield Handover(queues[0], str(push.move.worker), push.number, pop.worker, push.number)
