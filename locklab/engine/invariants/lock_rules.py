"""The monitor and the final-state check of `correct_lock`.

The rules on the TTL and on ownership apply to every schedule. The result is compared with a serial
run only if no worker went on after its lease had ended, because every lock with a TTL fails then.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import NamedTuple

from locklab.engine.invariants.holdings import acquired_keys, held_keys
from locklab.engine.invariants.lock_mistakes import Flaw, Mistake, Risk
from locklab.engine.invariants.locks import Locks, work_in
from locklab.engine.invariants.ownership import (
    OwnedLock,
    mentions_key,
    owners,
    wrongly_released,
    wrongly_renewed,
)
from locklab.engine.invariants.serial.judge import (
    UNDECIDED,
    VIOLATED,
    Case,
    FinalCheck,
    Finding,
    Judge,
    Rule,
    SerialCheck,
)
from locklab.engine.invariants.serial.outcome.history import History, track_history
from locklab.engine.invariants.vacuity import KeyScope
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.state_space import State, StateSpace

Lease = tuple[str, str]  # a worker and a key


class _Parts(NamedTuple):
    """Whether work under several locks or throttles may rightly differ from every serial run.

    Attributes:
        expired: those of `Locks.others` that have expired.
        is_unguarded: whether a worker did a lock's work without it, which nothing excuses.
    """

    asked: frozenset[Lease] = frozenset()
    acquired: frozenset[Lease] = frozenset()
    expired: frozenset[str] = frozenset()
    is_unguarded: bool = False

    def after(self, step: Transition, locks: Locks, held: frozenset[Lease]) -> _Parts:
        keys, worker = locks.keys | locks.others, step.move.worker or ""
        if len(keys) < 2 or self.is_unguarded:
            return self
        if not step.command:
            gone = {key for key in locks.others if key in step.before and key not in step.after}
            return self._replace(expired=self.expired | gone)
        work = work_in(step, locks.keys)
        if any(text in work and (worker, key) not in held for key, text in locks.guarded):
            return _Parts(is_unguarded=True)
        asked = {(worker, key) for key in locks.keys if mentions_key(step.command, key)}
        acquired = {(worker, key) for key in keys & acquired_keys(step)}
        return self._replace(asked=self.asked | asked, acquired=self.acquired | acquired)

    def doubt(self, difference: str, locks: Locks) -> Doubt | None:
        suspects = set(self.expired)
        for worker, missed in sorted(self.asked - self.acquired):
            own = {key for holder, key in self.acquired if holder == worker}
            if own & locks.keys:
                details = {"worker": worker, "key": missed, "difference": difference}
                return Doubt(Reason.ITEM_SKIPPED, details)
            suspects |= own
        if not suspects:
            return None
        return Doubt(Reason.OTHER_LEASE, {"key": min(suspects), "difference": difference})


class LockMemory(NamedTuple):
    """The monitor's memory.

    Attributes:
        locks: None until `Program` has looked for them.
        acquired: every lease so far.
        held, lost: those of running workers that still exist, and that ended without a release.
        history: for the comparison. It is None once a worker has gone on after losing a lease.
        acquiring: the leases whose worker has since sent only commands for that key.
    """

    locks: Locks | None = None
    owned: frozenset[OwnedLock] = frozenset()
    acquired: frozenset[Lease] = frozenset()
    held: frozenset[Lease] = frozenset()
    lost: frozenset[Lease] = frozenset()
    history: History | None = History()
    acquiring: frozenset[Lease] = frozenset()
    parts: _Parts = _Parts()


def watch_locks(
    scope: KeyScope, memory: LockMemory, step: Transition
) -> tuple[LockMemory, Mistake | None]:
    """Return the memory after a step, and the mistake that the step makes, if any."""
    locks = memory.locks or Locks()

    def is_lock(key: str) -> bool:
        return key in locks.keys if scope.keys == "*" else scope.covers(key)

    owned = owners(memory.owned, step, is_lock)
    if mistake := next(_mistakes(memory, owned, step, is_lock), None):
        return memory, mistake
    existing = held_keys(step.after)
    gone = {lease for lease in memory.held if lease[1] not in existing}
    lost = memory.lost if step.command else memory.lost | gone
    late = {lease for lease in lost if _acts(lease[0], step)}
    for overrun in locks.overruns:
        if (overrun.worker, overrun.key) in late:
            return memory, Mistake.of(str(overrun), Flaw.OUTLASTED, overrun.worker, overrun.key)
    new = {(step.move.worker or "", key) for key in acquired_keys(step) if is_lock(key)}
    ended = {turn.worker for turn in step.turns if turn.ended}
    held = frozenset(lease for lease in (memory.held - gone) | new if lease[0] not in ended)
    history = None if late or memory.history is None else track_history(memory.history, step)
    acquiring = frozenset(lease for lease in memory.acquiring | new if not _works(lease, step))
    if history and step.at_ms:
        history = _excuse(history, ended & {worker for worker, _ in acquiring})
    acquired = memory.acquired | new
    parts = memory.parts.after(step, locks, memory.held | new) if history else _Parts()
    return LockMemory(memory.locks, owned, acquired, held, lost, history, acquiring, parts), None


def _works(lease: Lease, step: Transition) -> bool:
    worker, key = lease
    return bool(step.move.worker == worker and step.command and not mentions_key(step.command, key))


def _excuse(history: History, workers: set[str]) -> History:
    """Let workers give up a lock that took too long to acquire, as Symfony does."""
    faulted = {worker: history.conflicts_of(worker)._replace(faulted=True) for worker in workers}
    return history._replace(conflicts=frozenset((dict(history.conflicts) | faulted).items()))


def _acts(worker: str, step: Transition) -> bool:
    turns = (turn for turn in step.turns if turn.worker == worker)
    return step.move.worker == worker or any(
        turn.unblocked or any(event.name != "note" for event in turn.events) for turn in turns
    )


def _mistakes(
    memory: LockMemory,
    owned: frozenset[OwnedLock],
    step: Transition,
    is_lock: Callable[[str], bool],
) -> Iterator[Mistake]:
    worker = step.move.worker or ""
    if step.command is None or step.reply is None:
        return
    command = f"{worker}'s {step.command.name}"
    if lock := wrongly_released(memory.owned, step, is_lock):
        text = f"{command} released {lock.key}, which {lock.owner} held"
        risk = Risk.PLAIN_RELEASE if (worker, lock.key) in memory.lost else None
        yield Mistake.of(text, Flaw.FOREIGN_RELEASE, worker, lock.key, risk)
    if lock := wrongly_renewed(memory.owned, owned, step, is_lock):
        if (worker, lock.key) in memory.acquired or "EXPIRE" in step.command.name:
            text = f"{command} renewed {lock.key}, which {lock.owner} held by then"
            yield Mistake.of(text, Flaw.FOREIGN_RENEWAL, worker, lock.key)
        else:
            text = f"the acquisition is not atomic: {command} changed {lock.key}"
            yield Mistake.of(f"{text}, which {lock.owner} held", Flaw.NOT_ATOMIC, worker, lock.key)
    for lock in sorted(owned):
        if step.after[lock.key].expires_at_ms is None:
            text = f"{command} left {lock.key} without a TTL, so a crash now would keep it forever"
            yield Mistake.of(text, Flaw.NO_TTL, worker, lock.key)


@dataclass(frozen=True)
class LockCheck(SerialCheck):
    """The comparison with serial runs. With `fail_open`, no acquisition is made to time out."""

    fail_open: bool = False

    def __call__(self, space: StateSpace) -> FinalCheck:
        return partial(_judge_unless_expired, Judge(self, space))


def _judge_unless_expired(judge: Judge, memory: LockMemory, state: State) -> Finding:
    if memory.history is None:
        return None

    def unguarded_work(case: Case) -> Case | None:
        doubt = memory.parts.doubt(case.violation, memory.locks) if memory.locks else None
        return case.with_finding(doubt)

    return judge(memory.history, state, Rule(unguarded_work, VIOLATED, UNDECIDED))
