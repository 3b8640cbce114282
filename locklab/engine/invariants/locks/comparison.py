"""Compare a final state with the serial runs, under the `Options` that the allowances have set."""

from collections.abc import Iterable

from locklab.engine.invariants.effects import SideEffect, add_effects
from locklab.engine.invariants.locks.work import timeless
from locklab.engine.invariants.serial.outcome.check import OutcomeCheck
from locklab.engine.invariants.serial.outcome.endings import Ending, FinalState
from locklab.engine.invariants.serial.outcome.evidence import Evidence
from locklab.engine.invariants.serial.outcome.excuses import EVERY_WORKER, judge
from locklab.engine.invariants.serial.outcome.history import History
from locklab.engine.invariants.serial.serializability import SerialResult, matching_results
from locklab.engine.model.commands import STUCK, Ended
from locklab.engine.model.verdict import Doubt
from locklab.engine.search.state_space import State


class LockOutcome(OutcomeCheck):
    """Without those options, this is the check of `serializable_outcome`."""

    def __call__(self, history: History, state: State) -> str | Doubt | None:
        """Give the workers that may stop the same excuses as a worker that a fault has hit."""
        conflicts = dict(history.conflicts)
        for worker in self._serial.options.may_stop:
            conflicts[worker] = history.conflicts_of(worker)._replace(faulted=True)
        return super().__call__(history._replace(conflicts=frozenset(conflicts.items())), state)

    def _check(self, final: FinalState) -> str | Doubt | None:
        """Also accept the state if it has the data of a serial run of all workers."""
        finding, options = super()._check(final), self._serial.options
        if finding is None or not (options.refused or options.unjudged):
            return finding
        for worker, ended in final.endings.items():
            if ended.how == STUCK or judge(Evidence(self._baseline, final, worker), EVERY_WORKER):
                return finding
        results = matching_results(final.history.changes, self._serial, final.store_state)
        complete = (result for omitted, result in results if not omitted)
        if not any(self._is_covered(final, each) for each in complete):
            return finding
        self._record_stopped(final, options.refused)
        return None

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
