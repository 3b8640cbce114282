"""Recognize a job that runs before the worker that queued it has stored the job's data.

That worker either queued it inside a transaction, or wrote the data only after queueing it.
"""

from collections.abc import Hashable, Iterator
from itertools import combinations, product
from typing import NamedTuple

from locklab.command.report.races import Operation
from locklab.engine.invariants.locks.work import blocking_read
from locklab.engine.invariants.name_guesses import is_queue_name
from locklab.engine.invariants.ownership import members_of
from locklab.engine.model.exchanges import exchanges
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.store import Key, Stream
from locklab.engine.model.trace import Trace


class Handover(NamedTuple):
    """The `sender` added an item to a `queue`, and the `taker` took it, by step."""

    queue: str
    sender: str
    pushed: int
    taker: str
    taken: int


class EarlyJob(NamedTuple):
    """The job's `use` of the data came before the sender's `write` took effect."""

    job: Handover
    write: Operation
    use: Operation

    @property
    def is_uncommitted(self) -> bool:
        return self.write.step < self.job.pushed

    @property
    def steps(self) -> set[int]:
        write = self.write
        return {self.job.pushed, self.job.taken, self.use.step, write.step, write.visible_at}

    def __str__(self) -> str:
        job, write, use = self
        data = f'"{apply_display_names(write.target)}"'
        start = f"{job.sender} queued a job (step {job.pushed}) before it"
        if self.is_uncommitted:
            return (
                f"{start} committed (step {write.visible_at}), so {job.taker} ran the job and read "
                f"{data} (step {use.step}) without seeing {job.sender}'s write (step {write.step})."
            )
        start = f"{start} wrote {data} (step {write.step}). {job.taker} ran the job in between"
        if use.is_write:
            return f"{start}, so {job.sender} overwrote the job's result (step {use.step})."
        return f"{start}, and read the old data (step {use.step})."


def early_jobs(trace: Trace, accesses: list[Operation]) -> Iterator[EarlyJob]:
    """Yield each job's reads that came too early, and then its writes that were overwritten."""
    writes = [each for each in accesses if each.is_write]
    for job in (*_handovers(writes), *_wake_ups(trace)):
        uses = [e for e in accesses if e.worker == job.taker and e.step > job.taken]
        own = [each for each in writes if each.worker == job.sender and each.target != job.queue]
        for use, write in product(sorted(uses, key=lambda each: each.is_write), own):
            is_early = use.exchange.completed.number < write.visible_at
            if is_early and (_overwrites(write, use) if use.is_write else use.selects(write)):
                yield EarlyJob(job, write, use)


def _overwrites(write: Operation, earlier: Operation) -> bool:
    is_later = earlier.visible_at < write.step
    return is_later and write.replaces(earlier)


def _handovers(writes: list[Operation]) -> Iterator[Handover]:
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
