"""Judge a final state for `correct_lock`: its data, and how often the guarded work was done.

Serial runs rarely have a refused worker, so the comparison makes allowances for one. None of them
applies to data that a holder uses, except for the queue to which a job was returned.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import NamedTuple

from locklab.engine.invariants.effects import SideEffect, add_effects
from locklab.engine.invariants.lock_conduct import Conduct
from locklab.engine.invariants.lock_mistakes import Acceptance, Flaw, Mistake, Risk
from locklab.engine.invariants.lock_section import place_shape
from locklab.engine.invariants.lock_work import Activity, Work, key_name, timeless
from locklab.engine.invariants.locks import Locks
from locklab.engine.invariants.name_guesses import is_programming_error
from locklab.engine.invariants.serial.comparison.ignored import pattern_for
from locklab.engine.invariants.serial.judge import (
    HOLDS,
    UNDECIDED,
    VIOLATED,
    Case,
    Finding,
    Judge,
    Rule,
)
from locklab.engine.invariants.serial.options import Options
from locklab.engine.invariants.serial.outcome.check import OutcomeCheck, times
from locklab.engine.invariants.serial.outcome.endings import SERIALLY, Ending, FinalState
from locklab.engine.invariants.serial.outcome.evidence import Evidence
from locklab.engine.invariants.serial.outcome.excuses import EVERY_WORKER, Ruling, judge
from locklab.engine.invariants.serial.outcome.history import History
from locklab.engine.invariants.serial.serializability import SerialResult, matching_results
from locklab.engine.model.commands import STUCK, Ended
from locklab.engine.model.redaction import describe_ending
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.findings import Refusal
from locklab.engine.search.state_space import STORE_STATE, WORKERS, State

Tally = Counter[tuple[int, str]]  # by `Work.names`


class LockOutcome(OutcomeCheck):
    """Also accepts a schedule in which the holder did the work that a refused worker skipped."""

    def _check(self, final: FinalState) -> Finding:
        finding, options = super()._check(final), self._serial.options
        if finding is None or not (options.refused or options.unjudged):
            return finding
        for worker, ended in final.endings.items():
            if ended.how == STUCK or judge(Evidence(self._baseline, final, worker), EVERY_WORKER):
                return finding
        results = matching_results(final.history.changes, self._serial, final.store_state)
        complete = (result for omitted, result in results if not omitted)
        return None if any(self._is_covered(final, each) for each in complete) else finding

    def _is_covered(self, final: FinalState, result: SerialResult) -> bool:
        """Whether each effect happened at least once, and no worker wrongly claims a success."""
        options, actual = self._serial.options, final.history.effects
        expected = add_effects((), (event for run in result.runs for event in run.events))
        if _operations(actual) != _operations(expected):
            return False
        if len(actual) > len(expected) + options.repeats:
            return False
        if not options.repeats and self._excess_emails(final):
            return False
        judged = {
            name: ended for name, ended in final.endings.items() if self._is_judged(name, ended)
        }
        rest = FinalState(final.store_state, final.history._replace(effects=expected), judged)
        return not (
            any(self._objections(True, rest, frozenset(), result))
            or self._reservation(rest, frozenset(), result)
        )

    def _is_judged(self, worker: str, ended: Ended) -> bool:
        """A refused worker may report anything but a success. No accepted risk covers a failure."""
        options, ending = self._serial.options, self._baseline.classify(worker, ended)
        if worker in options.refused and ending is not Ending.SUCCEEDED:
            return False
        return worker not in options.unjudged or ending is Ending.FAILED


def _operations(effects: Iterable[SideEffect]) -> set[str]:
    return {timeless(str(effect.operation)) for effect in effects}


class FinishedSchedule(NamedTuple):
    """One final state in which no lease has expired."""

    locks: Locks
    accepted: tuple[Acceptance, ...]
    conduct: Mapping[str, Conduct]

    def finding(self, judge: Judge, history: History, state: State, *rules: Rule) -> Finding:
        risky = frozenset(worker for worker, own in self.conduct.items() if own.took_risk)
        stale = {
            worker
            for worker, key in (*self._idle(), *self._never_asked())
            if any(each.covers(Risk.STALE_VALUE, key) for each in self.accepted)
        }
        options = Options(
            ignored=tuple(sorted(set(self._left_out(judge)))),
            refused=frozenset(worker for worker, _ in self._idle() if self._was_refused(worker)),
            unjudged=risky | stale,
            repeats=sum(own.risked_messages for own in self.conduct.values()),
        )
        refusals = list(self._refusals(judge, history, state, options))
        judge.space.findings.refusals.update(refusals)
        finding = judge(
            excusing(history, self._not_due(judge)),
            state,
            *rules,
            Rule(self._own_records, VIOLATED, UNDECIDED),
            Rule(_formatted_time, VIOLATED, UNDECIDED),
            Rule(self._stale_value, VIOLATED | UNDECIDED, VIOLATED | UNDECIDED),
            Rule(self._suspicion, HOLDS | UNDECIDED | VIOLATED, UNDECIDED),
            Rule(self._repeated_work, HOLDS | UNDECIDED, VIOLATED),
            Rule(partial(_crash, refusals), HOLDS, UNDECIDED),
            options=options,
        )
        return None if self._met_abandoned_lock(finding, options) else finding

    def _met_abandoned_lock(self, finding: Finding, options: Options) -> bool:
        """Whether a worker left the work to one whose request for the lock timed out.

        Laravel's scheduler, for example, acquires its lock twice: once to test it, and once for the
        task. If B is refused during A's test and A's second request times out, neither runs it.
        The schedules without a timeout decide whether B may skip its work.
        """
        if not (isinstance(finding, Doubt) and finding.reason is Reason.WORK_MISSING):
            return False
        if (worker := str(finding.details["worker"])) not in options.refused:
            return False
        own, standings = self.conduct[worker].standing, (c.standing for c in self.conduct.values())
        return not own.timed_out and any(
            other.timed_out and other.refused == own.refused for other in standings
        )

    def _idle(self) -> Iterator[tuple[str, str]]:
        """Yield each worker that asked for a lock but did no guarded work, with that lock."""
        for worker, own in self.conduct.items():
            if not own.has_worked and (key := own.busy or min(own.standing.had, default="")):
                yield worker, key

    def _never_asked(self) -> Iterator[tuple[str, str]]:
        """Yield each worker that saw no need for the locks of its serial runs, with each lock."""
        for worker, own in self.conduct.items():
            if not (own.has_worked or own.busy or own.standing.had):
                for _, standing in self.locks.sections[worker].under:
                    yield from ((worker, key) for key in standing.holds)

    def _not_due(self, judge: Judge) -> Iterator[str]:
        """Yield the late workers that would have nothing to do at that time, even alone."""
        for worker, own in self.conduct.items():
            if own.late_ms:
                later = judge.space.store_states.advance_time(judge.serial.start, own.late_ms)
                run = judge.serial.try_alone(worker, later.store_state)
                if run and not any(work.is_lasting for work in self.locks.observer.work_in(run)):
                    yield worker

    def _was_refused(self, worker: str) -> bool:
        own = self.conduct[worker]
        return bool(own.busy and own.standing.refused)

    def _left_out(self, judge: Judge) -> Iterator[str]:
        """Yield a refused worker's private data, and the queue if it returned its job."""
        used = {name for each in self.locks.sections.values() for name in each.touched}
        for worker, own in self.conduct.items():
            others = (each.instead for name, each in self.conduct.items() if name != worker)
            read = {place_shape(work) for work in chain(*others) if work.activity is Activity.READ}
            for work in own.instead:
                if work.jobs > 0 and not own.jobs:
                    if place_shape(work) in used:  # Otherwise, no worker would find the job there.
                        yield from (work.place, *map(pattern_for, judge.serial.queue))
                elif work.place and not work.is_deletion and place_shape(work) not in used | read:
                    yield work.place

    def _refusals(
        self, judge: Judge, history: History, state: State, options: Options
    ) -> Iterator[Refusal]:
        now_ms = judge.space.store_states.now_ms(state[STORE_STATE])
        has_stalled = now_ms > self.locks.shortest_ttl_ms and not self.locks.renewed
        for node in (judge.space.reply_tree.nodes[local] for local in state[WORKERS:]):
            own = self.conduct.get(node.worker)
            if own and own.busy and node.ended and not own.suspicion:
                refused, had = own.standing.refused, own.standing.had
                has_acquired = not refused or (refused != own.busy and own.busy in had)
                # Otherwise, any work was that of another lock.
                went_on = has_acquired or own.took_risk or bool(own.standing.other_key)
                yield Refusal(
                    node.worker,
                    own.busy,
                    has_stalled or history.conflicts_of(node.worker).faulted,
                    own.has_waited,
                    own.has_worked and went_on,
                    has_acquired,
                    tuple(sorted({work.label for work in own.instead})),
                    describe_ending(node.ended),
                    options.ignored,
                )

    def _own_records(self, case: Case) -> Case | None:
        """A worker that skipped the work has written data that none reads, such as a metric."""
        sections = self.locks.sections
        read = {name for section in sections.values() for name in section.read}
        unread = {
            work.place
            for worker, _ in self._idle()
            for work in (*self.conduct[worker].instead, *(w for w, _ in sections[worker].outside))
            if work.place and place_shape(work) not in read
        }
        return _doubt_if_only(unread, Reason.REFUSAL_RECORDED, case)

    def _stale_value(self, case: Case) -> Case | None:
        """Offer the option, if only the results of the workers that did no work differ."""
        idle, options = dict(self._idle()), case.serial.options
        lenient = options._replace(unjudged=options.unjudged.union(idle))
        if lenient == options or case.compared(lenient).verdict is not HOLDS:
            return None
        offer = Acceptance.for_key(Risk.STALE_VALUE, min(idle.values())).offer
        finding = case.finding
        if isinstance(finding, Doubt):
            return case.with_finding(replace(finding, hint=offer))
        text = f"{finding}. {offer.removesuffix('.')}"
        return case.with_finding(
            Ruling.of(text, finding.row) if isinstance(finding, Ruling) else text
        )

    def _suspicion(self, case: Case) -> Case | None:
        """A refused worker's own message differs from every serial run, but damages no data."""
        for worker, own in self.conduct.items():
            if own.suspicion and (
                case.verdict is not VIOLATED
                or (own.suspicion.reason is Reason.WORK_WHEN_REFUSED and _data_matches(case))
            ):
                return case.with_finding(own.suspicion.doubt(worker))
        return None

    def _repeated_work(self, case: Case) -> Case | None:
        """Holders of one lock have done something more often than in any serial run."""
        if case.memory.has_fault:
            return None  # A worker may rightly have retried.
        for key in sorted(self.locks.keys):
            holders = {name: own for name, own in self.conduct.items() if key in own.standing.had}
            done = [(worker, work) for worker, own in holders.items() for work in own.counted]
            if len(dict(done)) < 2:
                continue
            most, actual = self._most(case), _tally(work for _, work in done)
            for worker, work in sorted(done, key=lambda each: not holders[each[0]].busy):
                for name in work.names:
                    if actual[name] > most[name] > 0:
                        mistake = self._repeat(worker, key, work, actual[name], most[name])
                        return case.with_finding(mistake)
        return None

    def _most(self, case: Case) -> Tally:
        serial, most = case.serial, Tally()
        for result in serial.results(serial.worker_names, case.elapsed_ms):
            runs = map(self.locks.observer.work_in, result.runs)
            most |= _tally(work for run in runs for work in run.elements())
        return most

    def _repeat(self, worker: str, key: str, work: Work, actual: int, most: int) -> Mistake:
        counts = f"{work.label} happened {times(actual)}, but only {times(most)} {SERIALLY}"
        if key in self.locks.with_lasting_work:
            text = f"the next holder of {key_name(key)} did the work again: {counts}"
            return Mistake.of(text, Flaw.NO_SECOND_CHECK, worker, key)
        text = f"{key_name(key)} was released before the work: {counts}"
        return Mistake.of(text, Flaw.RELEASED_EARLY, worker, key)


def _crash(refusals: Iterable[Refusal], case: Case) -> Case | None:
    """A refused worker may throw on purpose, but a TypeError suggests that it lacked a value."""
    for each in refusals:
        if is_programming_error(each.ending) and not (each.is_disturbed or each.has_acquired):
            details = {"worker": each.worker, "key": key_name(each.key), "ending": each.ending}
            return case.with_finding(Doubt(Reason.CRASH_WHEN_REFUSED, details))
    return None


def _formatted_time(case: Case) -> Case | None:
    """A value such as "as of 08:15" differs even between two serial runs, if one starts later."""
    if not case.elapsed_ms:
        return None
    serial, timed = case.serial, set[str]()
    for order, late in serial.runs_after(case.elapsed_ms).items():
        if len(order) == 1 and (punctual := serial.run_alone(late.worker, serial.start)):
            differences = serial.comparison.differences(late.store_state, punctual.store_state)
            timed.update(pattern_for(each.record) for each in differences if each.cells)
    return _doubt_if_only(timed, Reason.FORMATTED_TIME, case)


def _doubt_if_only(places: set[str], reason: Reason, case: Case) -> Case | None:
    """Turn a violation into a doubt if it is confined to these tables and keys."""
    options = case.serial.options
    patterns = tuple(sorted(places.difference(options.ignored)))
    lenient = options._replace(ignored=options.ignored + patterns)
    if not patterns or case.compared(lenient).verdict is VIOLATED:
        return None
    details = {"data": ", ".join(patterns), "difference": case.violation}
    return case.with_finding(Doubt(reason, details, retry_with={"ignore": patterns}))


def excusing(history: History, workers: Iterable[str]) -> History:
    """Let these workers stop without their work, as they may after a fault."""
    faulted = {worker: history.conflicts_of(worker)._replace(faulted=True) for worker in workers}
    return history._replace(conflicts=frozenset((dict(history.conflicts) | faulted).items()))


def _tally(done: Iterable[Work]) -> Tally:
    return Counter(name for work in done for name in work.names)


def _data_matches(case: Case) -> bool:
    return any(matching_results(case.memory.changes, case.serial, case.store_state))
