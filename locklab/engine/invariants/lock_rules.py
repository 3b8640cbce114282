"""The monitor and the final-state check of `correct_lock`.

The rules on the TTL and on ownership apply to every schedule. The others apply only until a worker
goes on after its lease has ended, because every lock with a TTL fails then.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from locklab.engine.invariants.holdings import acquired_keys, held_keys, with_values
from locklab.engine.invariants.lock_conduct import Conduct, WorkerMonitor
from locklab.engine.invariants.lock_mistakes import Acceptance, Flaw, Mistake, Risk
from locklab.engine.invariants.lock_outcome import FinishedSchedule, excusing
from locklab.engine.invariants.lock_work import work_in_turn
from locklab.engine.invariants.locks import Locks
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
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.state_space import State, StateSpace

if TYPE_CHECKING:
    from locklab.engine.invariants.builtin import Invariant

Lease = tuple[str, str]  # a worker and a key


class _Parts(NamedTuple):
    """Whether work under several locks or throttles may rightly differ from every serial run.

    Attributes:
        expired: those of `Locks.others` that have expired.
    """

    asked: frozenset[Lease] = frozenset()
    acquired: frozenset[Lease] = frozenset()
    expired: frozenset[str] = frozenset()

    def after(self, step: Transition, locks: Locks) -> _Parts:
        keys, worker = locks.keys | locks.others, step.move.worker or ""
        if len(keys) < 2:
            return self
        if not step.command:
            gone = {key for key in locks.others if key in step.before and key not in step.after}
            return self._replace(expired=self.expired | gone)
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
        conduct: that of each worker that has taken a step, while there is a history.
    """

    locks: Locks | None = None
    owned: frozenset[OwnedLock] = frozenset()
    acquired: frozenset[Lease] = frozenset()
    held: frozenset[Lease] = frozenset()
    lost: frozenset[Lease] = frozenset()
    history: History | None = History()
    acquiring: frozenset[Lease] = frozenset()
    parts: _Parts = _Parts()
    conduct: tuple[tuple[str, Conduct], ...] = ()


def watch_locks(
    scope: Invariant, memory: LockMemory, transition: Transition
) -> tuple[LockMemory, Mistake | None]:
    """Return the memory after a step, and the mistake that the step makes, if any."""
    if (locks := memory.locks) is None:
        return memory, None
    step = with_values(transition, locks.observer.blank)

    def is_lock(key: str) -> bool:
        return key in locks.keys if scope.keys == "*" else scope.covers(key)

    owned = owners(memory.owned, step, is_lock)
    existing = held_keys(step.after)
    gone = {lease for lease in memory.held if lease[1] not in existing}
    # A lease is also lost to the plain release of a late worker, if that risk is accepted.
    is_forced = not step.command or any(lease[0] == step.move.worker for lease in memory.lost)
    lost = memory.lost | {lease for lease in gone if is_forced and lease[0] != step.move.worker}
    late = {lease for lease in lost if _acts(lease[0], step)}
    for mistake in chain(_mistakes(memory, locks, owned, step, is_lock), _outlasted(locks, late)):
        if not mistake.is_among(scope.accepted):
            return memory, mistake
    new = {(step.move.worker or "", key) for key in acquired_keys(step) if is_lock(key)}
    ended = {turn.worker for turn in step.turns if turn.ended}
    held = frozenset(lease for lease in (memory.held - gone) | new if lease[0] not in ended)
    history = None if late else _history_after(memory, transition)
    acquiring = frozenset(lease for lease in memory.acquiring | new if not _works(lease, step))
    if history and step.at_ms:  # Symfony gives up a lock that took too long to acquire.
        history = excusing(history, ended & {worker for worker, _ in acquiring})
    after = LockMemory(locks, owned, memory.acquired | new, held, lost, history, acquiring)
    if history is None:
        return after, None
    conduct = _watch_workers(memory, locks, scope.accepted, step)
    if isinstance(conduct, Mistake):  # It is none if the other worker's lease has expired.
        return (after._replace(history=None), None) if lost else (memory, conduct)
    return after._replace(parts=memory.parts.after(step, locks), conduct=conduct), None


def _watch_workers(
    memory: LockMemory, locks: Locks, accepted: tuple[Acceptance, ...], step: Transition
) -> tuple[tuple[str, Conduct], ...] | Mistake:
    conduct = dict(memory.conduct)
    active = {step.move.worker, *(turn.worker for turn in step.turns)}
    for worker in sorted(locks.sections.keys() & active):
        has_rival = any(holder != worker for holder, _ in memory.held)
        monitor = WorkerMonitor(worker, locks, accepted, has_rival)
        if isinstance(own := monitor.after(conduct.get(worker, Conduct()), step), Mistake):
            return own
        conduct[worker] = own
    return tuple(sorted(conduct.items()))


def _outlasted(locks: Locks, late: set[Lease]) -> Iterator[Mistake]:
    for overrun in locks.overruns:
        if (overrun.worker, overrun.key) in late:
            yield Mistake.of(str(overrun), Flaw.OUTLASTED, overrun.worker, overrun.key)


def _history_after(memory: LockMemory, step: Transition) -> History | None:
    """Return None once a holder has stalled through a timeout that is as long as its TTL."""
    if memory.history is None:
        return None
    history = track_history(memory.history, step)
    is_late = history.has_fault and any(_is_used_up(lease, step) for lease in memory.held)
    return None if is_late else history


def _is_used_up(lease: Lease, step: Transition) -> bool:
    """Redis keeps a key in its last millisecond, when a client already counts it as expired."""
    worker, key = lease
    entry = step.before.get(key)
    return step.move.worker == worker and entry is not None and entry.expires_at_ms == step.at_ms


def _works(lease: Lease, step: Transition) -> bool:
    worker, key = lease
    return bool(step.move.worker == worker and step.command and not mentions_key(step.command, key))


def _acts(worker: str, step: Transition) -> bool:
    turns = (turn for turn in step.turns if turn.worker == worker)
    return step.move.worker == worker or any(
        turn.unblocked
        or any(work.is_lasting for work in work_in_turn(turn))
        or any(event.name != "note" for event in turn.events)
        for turn in turns
    )


def _mistakes(
    memory: LockMemory,
    locks: Locks,
    owned: frozenset[OwnedLock],
    step: Transition,
    is_lock: Callable[[str], bool],
) -> Iterator[Mistake]:
    worker = step.move.worker or ""
    if step.command is None or step.reply is None:
        return
    command = f"{worker}'s {step.command.name}"
    if lock := wrongly_released(memory.owned, step, is_lock):
        text = f"{command} released {_name(lock, locks)}, which {lock.owner} held"
        risk = Risk.PLAIN_RELEASE if (worker, lock.key) in memory.lost else None
        yield Mistake.of(text, Flaw.FOREIGN_RELEASE, worker, lock.key, risk)
    if lock := wrongly_renewed(memory.owned, owned, step, is_lock):
        if (worker, lock.key) in memory.acquired or "EXPIRE" in step.command.name:
            text = f"{command} renewed {_name(lock, locks)}, which {lock.owner} held by then"
            yield Mistake.of(text, Flaw.FOREIGN_RENEWAL, worker, lock.key)
        else:
            text = f"the acquisition is not atomic: {command} changed {_name(lock, locks)}"
            yield Mistake.of(f"{text}, which {lock.owner} held", Flaw.NOT_ATOMIC, worker, lock.key)
    for lock in sorted(owned):
        if step.after[lock.key].expires_at_ms is None:
            name = _name(lock, locks)
            text = f"{command} left {name} without a TTL, so a crash now would keep it forever"
            yield Mistake.of(text, Flaw.NO_TTL, worker, lock.key)


def _name(lock: OwnedLock, locks: Locks) -> str:
    """Name a field that is a lock by itself, because its hash may hold much else."""
    return f"the field {lock.member} of {lock.key}" if lock.key in locks.fields else lock.key


@dataclass(frozen=True)
class LockCheck(SerialCheck):
    """The comparison with serial runs. With `fail_open`, no acquisition is made to time out."""

    fail_open: bool = False
    accepted: tuple[Acceptance, ...] = ()

    def __call__(self, space: StateSpace) -> FinalCheck:
        return partial(self._judge_unless_expired, Judge(self, space))

    def _judge_unless_expired(self, judge: Judge, memory: LockMemory, state: State) -> Finding:
        locks, conduct = memory.locks, dict(memory.conduct)
        if memory.history is None or locks is None:
            return None

        def partial_work(case: Case) -> Case | None:
            if any(own.took_risk or own.suspicion for own in conduct.values()):
                return None
            return case.with_finding(memory.parts.doubt(case.violation, locks))

        rule = Rule(partial_work, VIOLATED, UNDECIDED)
        return FinishedSchedule(locks, self.accepted, conduct).finding(
            judge, memory.history, state, rule
        )
