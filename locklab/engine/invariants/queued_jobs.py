"""Recognize a worker whose work is to put a job into a queue once.

A write to a queue is usually no evidence of work, because a worker also takes, acknowledges and
retries a job that does nothing, and may queue a notification on every run. It is evidence if the
worker queues fewer jobs after another worker than when it runs first, because it has then made the
decision that a race could break:

    when it runs first                       when it runs second    work?
    SET lock NX, RPUSH queue                 nothing                yes
    ZREM queue:delayed, RPUSH queue          nothing                yes
    RPUSH queue                              RPUSH queue            no
    LPOP queue, ZADD queue:delayed           nothing                no, it has taken a job

Known gaps: a job that stops early passes if it queues an alert at most once. So does a worker that
takes a due job from a sorted set, does nothing with it, and pushes it onto another queue's list.
"""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from locklab.engine.invariants.name_guesses import holds_only_jobs, is_queue
from locklab.engine.invariants.ownership import members_of
from locklab.engine.invariants.serial.comparison.atoms import split
from locklab.engine.invariants.serial.comparison.records import Cell, Kind, Record, records_of
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model.contents import differences
from locklab.engine.model.store import Contents, Key


class _Entry(NamedTuple):
    """A row, a member, or an item of a list or stream.

    Attributes:
        is_delayed: whether it is in a sorted set, and has a time as its score.
        is_job: false for a marker in a set or hash, and for a consumer group's view of an entry.
    """

    container: str
    name: str
    cells: tuple[Cell, ...]
    is_delayed: bool
    is_job: bool


def queues_filled_once(serial: SerialExecutions, first: SoloRun) -> set[str]:
    """Return the queues to which this run adds more jobs than its worker does after another one."""
    filled: set[str] = set()
    added = _added_jobs(serial, first)
    if not added or _takes_a_job(first, added):
        return filled
    for other in serial.worker_names - {first.worker}:
        before = serial.try_alone(other, serial.start)
        if second := before and serial.try_alone(first.worker, before.store_state):
            queues = Counter(job.container for job in added)
            filled.update(queues - Counter(job.container for job in _added_jobs(serial, second)))
    return filled


def _added_jobs(serial: SerialExecutions, run: SoloRun) -> list[_Entry]:
    assert run.start is not None
    before, after = _changed_entries(serial.contents(run.start), serial.contents(run.store_state))
    return [entry for entry in (after - before).elements() if entry.is_job]


def _takes_a_job(run: SoloRun, added: list[_Entry]) -> bool:
    """Whether any step removes or changes an entry, except to make each delayed job a ready one."""
    changes = (_changed_entries(step.before, step.after) for step in run.steps)
    taken = [entry for before, after in changes for entry in (before - after).elements()]
    ready = [job for job in added if not job.is_delayed]
    return len(taken) > len(ready) or not all(entry.is_delayed for entry in taken)


def _changed_entries(before: Contents, after: Contents) -> Iterator[Counter[_Entry]]:
    """Yield the entries of the rows and keys that differ, first the old and then the new ones."""
    for side in differences(before, after):
        yield Counter(
            entry
            for name, key in side.items()
            for record in records_of(name, key, omit=())
            for entry in _entries(record, key)
        )


def _entries(record: Record, key: Key) -> Iterator[_Entry]:
    container, is_job = record.container, holds_only_jobs(record)
    if record.kind is Kind.LIST:  # A worker may take its job from a list of any name.
        for cell in record.cells:
            yield _Entry(container, record.name, (cell,), False, is_job and not record.location[1])
    elif is_queue(record):
        is_delayed = record.kind is Kind.MEMBER and _has_time_as_score(record, key)
        is_job &= is_delayed or record.kind is Kind.ROW
        yield _Entry(container, record.name, record.cells, is_delayed, is_job)


def _has_time_as_score(member: Record, key: Key) -> bool:
    _, value = next(iter(members_of(key.value)))
    atoms = split(member.cells[0].text or "").atoms
    return isinstance(value, float) and any(atom.timestamp for atom in atoms)
