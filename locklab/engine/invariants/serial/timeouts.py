"""Recognize a worker that was timed out, which may be what the code is for.

    A  UPDATE exports SET status = 'running' ...                           1 row
       (A stalls for 91 s)
    B  UPDATE exports SET status = 'failed' WHERE status = 'running' ...   1 row
    A  UPDATE exports SET status = 'done' WHERE status = 'running'         0 rows

No serial run ends like this, because B never finds an export running. Only the user knows whether
the result is right, so it is a doubt, and the search goes on to look for a certain violation.

The schedule must match a run in which one worker stalls, the others run one at a time, and:

1. Another worker changes the row or key that the stalled one is working on, although it changes it
   in no serial run. A worker that takes over an expired lease to do the same work does not qualify.
2. The stalled worker then changes nothing, has no side effect, and does not report success.

A worker may also time itself out, as a buyer does whose hold on a seat has lapsed:

    A  UPDATE seats SET held_until = ... WHERE held_until < NOW()          1 row
    B  UPDATE seats SET held_until = ... WHERE held_until < NOW()          0 rows
       (A stalls for 601 s)
    A  UPDATE seats SET sold_to = 1 WHERE held_until >= NOW()              0 rows

In place of condition 1, the stall alone must get it refused, and it must have done nothing but
change the rows or keys that it would have changed again. A buyer who has paid does not qualify.
"""

import functools
from collections.abc import Iterable, Iterator, Sequence

from locklab.engine.invariants.effects import add_effects
from locklab.engine.invariants.ownership import Location
from locklab.engine.invariants.serial.net_changes import UNCHANGED, Change, changed_locations
from locklab.engine.invariants.serial.outcome.endings import Baseline, Ending
from locklab.engine.invariants.serial.outcome.history import History, conflicts_in, track_history
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model.commands import Ended
from locklab.engine.model.timestamps import POSSIBLE_TIMESTAMP
from locklab.engine.model.transitions import Transition
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.state_space import STORE_STATE, State


class Timeouts:
    """The runs in which a worker is timed out, which are made only once a schedule has failed."""

    def __init__(self, serial: SerialExecutions) -> None:
        self._serial, self._baseline = serial, Baseline(serial)
        self._changed_by = {
            worker: self._changes(step for run in runs for step in run.steps)
            for worker, runs in self._baseline.runs.items()
        }
        self._runs_until = functools.cache(lambda at_ms: list(self._find_runs(at_ms)))

    def doubt(self, history: History, state: State, violation: str) -> Doubt | None:
        """Return the doubt that replaces a violation, if a timeout explains the schedule."""
        for cause, runs in self._runs_until(self._serial.now_ms(state[STORE_STATE])):
            if self._matches(runs, history, state):
                details = {"worker": runs[-1].worker, "cause": cause, "difference": violation}
                return Doubt(Reason.TIMED_OUT, details)
        return None

    def _matches(self, runs: Sequence[SoloRun], history: History, state: State) -> bool:
        serial, stalled = self._serial, runs[-1]
        ended = serial.space.pending(state)[stalled.worker]
        refusals = conflicts_in(stalled.worker, stalled.steps).refusals
        effects = add_effects((), (event for run in runs for event in run.events))
        return (
            isinstance(ended, Ended)
            and self._baseline.classify(stalled.worker, ended) is not Ending.SUCCEEDED
            and history.conflicts_of(stalled.worker).refusals == refusals
            and not self._has_finished(stalled, history)
            and len(history.effects) == len(effects)
            and not serial.comparison.differences(state[STORE_STATE], stalled.store_state)
        )

    def _has_finished(self, stalled: SoloRun, history: History) -> bool:
        """Whether it wrote its usual result in the schedule, which was then overwritten."""

        def left_by(run: SoloRun) -> set[tuple[Location, str]]:
            changes = functools.reduce(track_history, run.steps, History()).changes
            return _last_values(changes, run.worker)

        only_in_schedule = _last_values(history.changes, stalled.worker) - left_by(stalled)
        return any(only_in_schedule & left_by(run) for run in self._baseline.runs[stalled.worker])

    def _find_runs(self, at_ms: int) -> Iterator[tuple[str, list[SoloRun]]]:
        """Yield each cause, with the runs of all workers in the order in which they end."""
        results = self._serial.results(self._serial.worker_names, 0)
        for _, _, runs in sorted(results, key=lambda each: [run.worker for run in each.runs]):
            for index, run in enumerate(runs):
                others = [each.worker for each in runs[index + 1 :]]
                for position in range(1, len(run.steps)) if run.start is not None else ():
                    if found := self._time_out(run, position, at_ms, others):
                        yield "another worker times it out", [*runs[:index], *found]
                    if found := self._lapse(run, position, at_ms, others):
                        yield "its own deadline passes", [*runs[:index], *found]

    def _time_out(
        self, run: SoloRun, position: int, at_ms: int, others: list[str]
    ) -> list[SoloRun]:
        """Stall a run before a step, and run the others. Return [] unless they time it out."""
        serial, previous = self._serial, run.steps[position - 1]
        if previous.at_ms >= at_ms or not self._does_work([previous]):
            return []
        unfinished = self._changes(run.steps[:position]) & self._changes(run.steps[position:])
        if all(unfinished <= self._changed_by[worker] for worker in others):
            return []
        store_state = serial.space.store_states.advance_time(
            previous.store_state, at_ms
        ).store_state
        runs, is_taken = [], False
        for worker in others:
            if (other := serial.try_alone(worker, store_state)) is None:
                return []
            taken = unfinished & self._changes(other.steps)
            if taken & self._changed_by[worker]:
                return []
            runs.append(other)
            store_state, is_taken = other.store_state, is_taken or bool(taken)
        resumed = serial.try_resuming(run, position, store_state) if is_taken else None
        return [*runs, resumed] if resumed and not self._does_work(resumed.steps[position:]) else []

    def _lapse(self, run: SoloRun, position: int, at_ms: int, others: list[str]) -> list[SoloRun]:
        """Run the others before a step, and let time pass. Return [] unless that ends a hold."""
        before, after = run.steps[:position], run.steps[position:]
        if not self._does_work(before[-1:]) or _has_effects(before):
            return []
        held, store_state = self._changes(before), before[-1].store_state
        if not (held <= self._changes(after) and self._give_up(run, position, store_state, at_ms)):
            return []
        runs = []
        for worker in others:
            other = self._serial.try_alone(worker, store_state)
            if other is None or held & self._changes(other.steps):
                return []
            runs.append(other)
            store_state = other.store_state
        resumed = self._give_up(run, position, store_state, at_ms)
        return [*runs, resumed] if resumed else []

    def _give_up(self, run: SoloRun, position: int, store_state: int, at_ms: int) -> SoloRun | None:
        """Resume a run at a later time. Return it if it is refused, and does no more work."""
        serial, worker = self._serial, run.worker
        if serial.now_ms(store_state) >= at_ms:
            return None
        later = serial.space.store_states.advance_time(store_state, at_ms).store_state
        resumed = serial.try_resuming(run, position, later)
        if resumed is None or self._does_work(resumed.steps[position:]):
            return None
        refusals, usual = (conflicts_in(worker, each.steps).refusals for each in (resumed, run))
        is_refused = self._baseline.classify(worker, resumed.ended) is Ending.REFUSED
        return resumed if is_refused or dict(refusals).keys() - dict(usual) else None

    def _does_work(self, steps: Sequence[Transition]) -> bool:
        return bool(self._changes(steps)) or _has_effects(steps)

    def _changes(self, steps: Iterable[Transition]) -> set[Location]:
        return {each for step in steps for each in changed_locations(step)} - self._serial.locks


def _has_effects(steps: Iterable[Transition]) -> bool:
    events = (event for step in steps for turn in step.turns for event in turn.events)
    return bool(add_effects((), events))


def _last_values(changes: Iterable[Change], worker: str) -> set[tuple[Location, str]]:
    """Return what a worker last wrote to each location, without its timestamps."""
    own = (each for each in changes if each.worker == worker and each.new not in (None, UNCHANGED))
    return {(each.location, POSSIBLE_TIMESTAMP.sub("", str(each.new))) for each in own}
