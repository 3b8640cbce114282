"""Hold each worker of a schedule to the critical section that it has in its serial runs."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from locklab.engine.invariants.lock_mistakes import Acceptance, Flaw, Mistake, Risk
from locklab.engine.invariants.lock_section import Deed, Section, Standing
from locklab.engine.invariants.lock_work import Activity, Work, key_name
from locklab.engine.invariants.locks import Locks
from locklab.engine.invariants.ownership import mentions_key
from locklab.engine.model.commands import Waiting
from locklab.engine.model.schedule import LATE_START
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt, Reason

_RISKS = {Flaw.WORK_AFTER_WAIT: Risk.WORK_AFTER_WAIT, Flaw.WORK_AFTER_ERROR: Risk.WORK_AFTER_ERROR}
_WITHOUT_LOCK = {
    Flaw.IGNORED_REFUSAL: "{worker} did not get {key}, and worked without it: {work}",
    Flaw.WORK_AFTER_WAIT: "{worker} did not get {key} after waiting, and worked without it: {work}",
    Flaw.WORK_AFTER_ERROR: "{worker} timed out asking for {key}, and worked without it: {work}",
}


class Suspicion(NamedTuple):
    """A doubt in the hashable form that a monitor's memory needs."""

    reason: Reason
    key: str
    work: str

    def doubt(self, worker: str) -> Doubt:
        return Doubt(self.reason, {"worker": worker, "key": key_name(self.key), "work": self.work})


class Conduct(NamedTuple):
    """What one worker has done so far. Another round of polling does not change it.

    Attributes:
        busy: the lock that it found busy before it had done any work.
        has_slept, has_waited: whether it has slept since, and whether that was to wait.
        has_worked: whether it has done any guarded work.
        counted: the lasting work whose repetitions count.
        unlocked: the shapes of what it did without a lock, and also does under one.
        instead: what it did when it was refused, and never does in a serial run.
        took_risk: whether it has worked without the lock, as the user accepts.
        risked_messages: how many requests, effects and emails that work had.
        jobs: how many more jobs it has added to queues than it has taken.
        late_ms: when it started, if that was late and it has not asked for a lock.
    """

    standing: Standing = Standing()
    busy: str = ""
    has_slept: bool = False
    has_waited: bool = False
    has_worked: bool = False
    counted: tuple[Work, ...] = ()
    unlocked: tuple[str, ...] = ()
    instead: frozenset[Work] = frozenset()
    took_risk: bool = False
    risked_messages: int = 0
    jobs: int = 0
    late_ms: int = 0
    suspicion: Suspicion | None = None

    def suspecting(self, reason: Reason, key: str, work: Work) -> Conduct:
        return self._replace(suspicion=self.suspicion or Suspicion(reason, key, work.label))

    def counting(self, work: Work) -> Conduct:
        return self._replace(counted=(*self.counted, work))


class WorkerMonitor(NamedTuple):
    """Judges one worker's steps.

    Attributes:
        has_rival: whether another worker is running under a lock.
    """

    worker: str
    locks: Locks
    accepted: Iterable[Acceptance]
    has_rival: bool

    @property
    def _section(self) -> Section:
        return self.locks.sections[self.worker]

    def after(self, own: Conduct, step: Transition) -> Conduct | Mistake:
        standing, deeds = self.locks.observer.follow(self.worker, own.standing, step)
        starts_late = step.move.kind == LATE_START and step.move.worker == self.worker
        late_ms = step.at_ms if starts_late else own.late_ms
        jobs = own.jobs + sum(work.jobs for work, _ in deeds)
        own = own._replace(
            standing=standing, jobs=jobs, late_ms=late_ms if standing == Standing() else 0
        )
        if standing.refused and not own.has_worked:
            waits = own.has_waited or self._waits(own, step)
            own = own._replace(busy=standing.refused, has_waited=waits)
        for deed in deeds:
            if isinstance(judged := self._judge(own, deed), Mistake):
                return judged
            own = judged
        return own

    def _waits(self, own: Conduct, step: Transition) -> bool:
        """Whether the worker retries the busy lock after a sleep, or blocks for a notification."""
        if step.move.worker != self.worker or not step.command:
            return False
        waits = (turn.pending for turn in step.turns if turn.worker == self.worker)
        is_blocked = any(isinstance(each, Waiting) and each.command for each in waits)
        return is_blocked or (own.has_slept and mentions_key(step.command, own.standing.refused))

    def _judge(self, own: Conduct, deed: Deed) -> Conduct | Mistake:
        section, (work, standing) = self._section, deed
        if not section.lacks_lock(work, standing):
            return self._with_lock(own, work)
        if standing.refused and work.activity is Activity.SLEEP:
            waits = own.has_waited or not (
                work.shape in section.guards or section.allowed[work.shape]
            )
            own = own._replace(has_slept=True, has_waited=waits)
        if self._shows_overlap(work):
            return self._without_lock(own, deed)
        if work.shape in section.guards and work.is_lasting:
            return self._on_both_sides(own, work)
        if section.allowed[work.shape]:
            return self._after_release(own, deed)
        return self._instead(own, deed) if standing.refused and not own.has_worked else own

    def _shows_overlap(self, work: Work) -> bool:
        """Reading, printing and sleeping count only for a lock that guards nothing else."""
        return self._section.is_guarded(work) and (
            work.is_lasting or self._section.lock_of(work) not in self.locks.with_lasting_work
        )

    def _with_lock(self, own: Conduct, work: Work) -> Conduct:
        section = self._section
        if work.uses_lock or section.is_also_outside(work):
            return own
        # A marker may also enclose the second check, so entering is not yet the work.
        if work.is_lasting and work.target in section.targets:
            if work.activity is not Activity.SECTION or len(section.targets) == 1:
                return own.counting(work)._replace(has_worked=True)
            return own
        return own._replace(has_worked=own.has_worked or self._shows_overlap(work))

    def _without_lock(self, own: Conduct, deed: Deed) -> Conduct | Mistake:
        work, standing = deed
        key = standing.refused or self._section.lock_of(work)
        if standing.other_key:
            own = own._replace(has_worked=True)
            may_overlap = self.has_rival or standing.refused
            return own.suspecting(Reason.DIFFERENT_LOCKS, key, work) if may_overlap else own
        flaw = self._flaw(own, standing)
        risk = _RISKS.get(flaw)
        if risk and any(each.covers(risk, key) for each in self.accepted):
            messages = own.risked_messages + work.is_message
            return own._replace(has_worked=True, took_risk=True, risked_messages=messages)
        if not (work.is_lasting and standing.refused):
            return own.suspecting(Reason.UNGUARDED_WORK, key, work)
        text = _WITHOUT_LOCK[flaw].format(worker=self.worker, key=key_name(key), work=work.label)
        return Mistake.of(text, flaw, self.worker, key, risk)

    def _flaw(self, own: Conduct, standing: Standing) -> Flaw:
        if standing.timed_out:
            return Flaw.WORK_AFTER_ERROR
        return Flaw.WORK_AFTER_WAIT if own.has_waited else Flaw.IGNORED_REFUSAL

    def _on_both_sides(self, own: Conduct, work: Work) -> Conduct:
        """It does this outside the lock too, as with the pages of a list, but only so often."""
        was_refused = own.standing.refused and work.shape in self._section.locked_alone
        if not was_refused and own.unlocked.count(work.shape) < self._section.allowed[work.shape]:
            return own._replace(unlocked=(*own.unlocked, work.shape))
        return own.suspecting(Reason.UNGUARDED_WORK, self._section.lock_of(work), work)

    def _after_release(self, own: Conduct, deed: Deed) -> Conduct | Mistake:
        """If a lock guards no lasting work, it was probably meant for what follows it."""
        work, standing = deed
        if standing.in_section and (work.is_lasting or work.activity is Activity.SLEEP):
            return self._released_early(min(standing.had), work)
        for key in sorted(standing.had - self.locks.with_lasting_work):
            if any(work.shape == each.shape for each in self._section.work_after(key)):
                if self._section.work_under(key):
                    return own.counting(work)
                return self._released_early(key, work)
        return own

    def _released_early(self, key: str, work: Work) -> Mistake:
        text = f"{self.worker} released {key_name(key)} before its work: {work.label}"
        return Mistake.of(text, Flaw.RELEASED_EARLY, self.worker, key)

    def _instead(self, own: Conduct, deed: Deed) -> Conduct:
        """It may be the guarded work in other words, or a message that the lock was busy."""
        work, standing = deed
        if work.activity is Activity.SLEEP or (work.activity is Activity.PRINT and not work.place):
            return own
        if all(work.shape != each.shape for each in own.instead):
            own = own._replace(instead=own.instead | {work})
        if self._section.resembles(work) or work.is_message:
            return own.suspecting(Reason.WORK_WHEN_REFUSED, standing.refused, work)
        return own
