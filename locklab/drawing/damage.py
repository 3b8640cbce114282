"""Find a trace's decisive step: the one that does the damage, or the one that is stopped.

If the invariant is violated while the workers are still running, that step does the damage. Most
invariants are checked only at the end, when the last step is rarely the cause. The damage is then
the first of the `_suspects` that the trace contains, and if there is none, no step is marked. Each
label states only what the trace shows.

In a finished trace without a violation, the first of the `_stopped_steps` is marked instead.
timeline.js has a port of `find_damage`.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from locklab.drawing.story import REFUSED, UNSENT, WRITE, Story
from locklab.drawing.vocabulary import DELETED_BY, STOPPED
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Command, Pending, Waiting
from locklab.engine.model.errors import LabkitError


@dataclass(frozen=True, slots=True)
class Damage:
    """A step to mark, with a label for its lane and an optional sentence that gives the reason."""

    at: int
    label: str
    reason: str = ""
    stopped: bool = False  #: the step was rejected or had to wait, so it is not drawn as harmful

    def __str__(self) -> str:
        return f"Step {self.at} {self.label}. {self.reason}".rstrip()


def find_damage(story: Story) -> Damage | None:
    trace = story.trace
    if trace.broken is None and not story.next_labels:
        return next(_stopped_steps(story), None)
    if not trace.broken_at:
        return None
    if trace.broken_at < len(trace.steps) or any(map(_can_continue, trace.pending.values())):
        return _describe(story, trace.broken_at, "violates the invariant")
    return next(_suspects(story), None)


def chosen_damage(story: Story, choice: int | tuple[int, str]) -> Damage | None:
    """Return the damage that the caller of `timeline` asks for. Step 0 stands for no mark."""
    at, label = choice if isinstance(choice, tuple) else (choice, "")
    if not isinstance(at, int) or not 0 <= at <= len(story.trace.steps):
        raise LabkitError(
            f"damage={choice!r}: this trace has {len(story.trace.steps)} steps. Pass the number "
            "of one of them, or 0 to mark none."
        )
    if not at:
        return None
    return Damage(at, label) if label else _describe(story, at, "does the damage")


def _can_continue(pending: Pending) -> bool:
    """Whether a worker has a command to send, or is on a timer. A blocked one may be stuck."""
    if isinstance(pending, Waiting):
        return pending.command is None and pending.ms is not None
    return isinstance(pending, Command)


def _describe(story: Story, at: int, otherwise: str) -> Damage:
    return next((found for found in _suspects(story) if found.at == at), Damage(at, otherwise))


def _suspects(story: Story) -> Iterator[Damage]:
    """Yield the steps that are known to cause violations, with the most direct causes first."""
    yield from _stale_writes(story)
    yield from _repeated_requests(story)
    yield from deleted_locks(story)
    yield from _interruptions(story)
    yield from _renewed_locks(story)


def _stale_writes(story: Story) -> Iterator[Damage]:
    """A worker reads, another changes the same data, and the first writes without reading again."""
    last_read: dict[tuple[str, str], int] = {}
    for at, (worker, action, key, column) in story.accesses:
        name = f"{key} {column}"
        if action == "read":
            last_read[worker, name] = at
        read_at = max(last_read.get((worker, each), 0) for each in (name, f"{key} "))
        if action not in ("overwrite", "insert") or not read_at:
            continue
        committed_at = _committed_at(story, worker, key, at)
        for changed_at, other in story.accesses:
            same_data = (other.action, other.key, other.column) == ("change", key, column)
            if same_data and other.worker != worker and read_at < changed_at < committed_at:
                subject = column or key.rpartition(".")[2]
                label = f"overwrites {other.worker}'s write"
                repeated = None if column else _repeated_work(story, key, changed_at, at)
                yield repeated or Damage(
                    _sent_at(story, worker, at),
                    label if action == "overwrite" else "acts on a stale read",
                    f"{worker} read {subject} in step {read_at}, "
                    f"before {other.worker}'s change took effect in step {changed_at}.",
                )
                break


def _repeated_work(story: Story, key: str, created_at: int, at: int) -> Damage | None:
    """Two workers find a key missing and store the same result, as in a cache stampede.

    The second write loses nothing, so the damage is the first write that both send after the miss.
    A number is the exception, because two workers that both count from 0 to 1 do lose an update.
    """
    pair = [write for write in story.writes.get(key, []) if write.at in (created_at, at)]
    if len(pair) < 2 or pair[0].before or pair[0].after != pair[1].after:
        return None
    missed_at = {
        access.worker: step
        for step, access in story.accesses
        if step < created_at and any(access[:3] == (write.worker, "read", key) for write in pair)
    }
    if len(missed_at) < 2 or re.fullmatch(r"[-.0-9]+", pair[0].after):
        return None
    written = {write.at for writes in story.writes.values() for write in writes if write.accepted}
    commands = sorted(
        (mark.at, worker, mark.command)
        for worker, since in missed_at.items()
        for mark in story.marks[worker]
        if mark.at > since and mark.at in written
    )
    first_sender: dict[str, str] = {}
    for step, worker, command in commands:
        if (other := first_sender.setdefault(command, worker)) != worker:
            first, second = sorted(missed_at.values())
            reason = f"Both workers found {key} missing, in steps {first} and {second}."
            return Damage(step, f"repeats {other}'s work", reason)
    return None


def _committed_at(story: Story, worker: str, key: str, at: int) -> int:
    """The step in which a write to a key or a table becomes visible, or 0 if it never does."""
    steps = [
        write.at
        for name, writes in story.writes.items()
        for write in writes
        if f"{name} ".startswith(f"{key} ") and write.worker == worker and write.accepted
        if write.at >= at
    ]
    return min(steps, default=0)


def _sent_at(story: Story, worker: str, at: int) -> int:
    """The step that sent the command that completes in step `at`. They differ if it blocked."""
    steps = story.trace.steps[:at]
    return max(step.number for step in steps if step.move.worker == worker)


def _repeated_requests(story: Story) -> Iterator[Damage]:
    first_at: dict[str, int] = {}
    for at, (_, action, request, _) in story.accesses:
        if action == "send" and first_at.setdefault(request, at) != at:
            reason = f"The service already carried out this request in step {first_at[request]}."
            yield Damage(at, "takes effect a second time", reason)


def deleted_locks(story: Story) -> Iterator[Damage]:
    for leases in story.leases.values():
        for lease in leases:
            if lease.end and lease.workers and lease.ending.startswith(DELETED_BY):
                yield Damage(lease.end, f"deletes {lease.workers}'s lock")


def _renewed_locks(story: Story) -> Iterator[Damage]:
    """A new TTL starts a new span of the same owner, even if another worker has set it."""
    for leases in story.leases.values():
        for lease in leases:
            worker = lease.workers and story.trace.steps[lease.start - 1].move.worker
            if worker and worker != lease.workers:
                yield Damage(lease.start, f"renews {lease.workers}'s lock")


def _interruptions(story: Story) -> Iterator[Damage]:
    """A worker that has already written something crashes, or is stopped by an error reply."""
    for marks in story.marks.values():
        if any(mark.kind == WRITE for mark in marks[:-1]):
            last = marks[-1]
            if last.fault == moves.CRASH:
                yield Damage(last.at, "crashes halfway")
            elif last.kind == REFUSED and last.reply.startswith("(error) ") and last.exception:
                yield Damage(last.at, "fails with an error")


def _stopped_steps(story: Story) -> Iterator[Damage]:
    """Yield the steps that were rejected, and then those that only had to wait."""
    marks = [(worker, mark) for effects in story.effects for worker, mark in effects.marks]
    for result, label in STOPPED:
        for worker, mark in marks:
            if mark.result == result and mark.kind in (REFUSED, UNSENT):
                yield Damage(_sent_at(story, worker, mark.at), label, stopped=True)
