"""Judge HTTP responses, whose status says whether the work was done.

* A server error that no serial run has is a violation, unless the request timed out on a lock.
* More successes than in any serial run are a violation, even if the data is the same.
* A request that is refused in the serial run may be refused for another reason, like a busy lock.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from locklab.engine.invariants.serial.outcome.response_summary import (
    Responses,
    compare_responses,
    responses_in,
)
from locklab.engine.invariants.serial.serializability import (
    SerialExecutions,
    SerialResult,
    SoloRun,
    matching_results,
)
from locklab.engine.model.response import Response, response_in

if TYPE_CHECKING:
    from locklab.engine.invariants.serial.outcome.data_check import FinalState
    from locklab.engine.invariants.serial.outcome.excuses import StopClassifier


class HttpRules:
    """The rules for one state space. They do not apply to workers that send no request."""

    def __init__(self, serial: SerialExecutions, stops: StopClassifier) -> None:
        self._serial, self._stops = serial, stops

    def unexpected_failure(self, final: FinalState) -> str | None:
        """Describe the violation if only a race makes the application fail."""
        for worker, response in responses_in(final.endings).items():
            conflicts = final.history.conflicts_of(worker)
            if not response.is_failure or conflicts.faulted or self._timed_out(final, worker):
                continue
            usual = (_responses_of(result).get(worker) for result in self._results(final))
            if not any(each and each.status == response.status for each in usual):
                failure = conflicts.failure
                cause = f" after {failure[0]} ({failure[1]})" if failure else ""
                return (
                    f"worker {worker} got {response.status}{cause}, which would not happen if the "
                    "workers ran one at a time"
                )
        return None

    def excess_successes(self, final: FinalState) -> str | None:
        """Describe the violation if all of the winners never succeed in the same serial run.

        Wrong data says more about the damage, so it is left to the comparison of the data.
        """
        responses = responses_in(final.endings)
        if len(responses) < 2 or not (results := self._results(final)):
            return None
        declined = {run for result in results for run in result.runs if self._is_declined(run)}
        winners = {
            worker
            for worker, response in responses.items()
            if self._is_success(worker, response, declined)
        }
        if any(
            winners.isdisjoint(run.worker for run in declined & {*each.runs}) for each in results
        ):
            return None
        if not any(matching_results(final.history.changes, self._serial, final.store_state)):
            return None
        return compare_responses(responses, [_responses_of(result) for result in results])

    def gave_up_instead(self, final: FinalState, run: SoloRun) -> bool:
        """Whether a worker gave up on work that it does not do in its serial `run` either."""
        ours, theirs = response_in(final.endings[run.worker]), response_in(run.ended)
        if ours is None or theirs is None or ours.resembles(theirs):
            return False
        conflicts = final.history.conflicts_of(run.worker)
        was_refused = ours.is_refusal and self._stops.was_obstructed(run.worker, conflicts)
        timed_out = ours.is_failure and self._timed_out(final, run.worker)
        return (was_refused or timed_out) and (theirs.is_refusal or self._stops.skips_work(run))

    def _timed_out(self, final: FinalState, worker: str) -> bool:
        """Whether time passed while a lock was unavailable. Few applications handle that."""
        refusals = self._stops.contended_refusals(worker, final.history.conflicts_of(worker))
        return bool(refusals) and self._serial.now_ms(final.store_state) > 0

    def _results(self, final: FinalState) -> list[SerialResult]:
        serial = self._serial
        return serial.results(serial.worker_names, serial.now_ms(final.store_state))

    def _success_of(self, worker: str) -> Response | None:
        """Return the response for a worker that runs first, if it then succeeds."""
        alone = self._serial.run_alone(worker, self._serial.start)
        if alone and self._stops.reports_success(worker, alone.ended):
            return response_in(alone.ended)
        return None

    def _is_declined(self, run: SoloRun) -> bool:
        """Whether an earlier worker kept this one from succeeding, and its response shows that."""
        response, success = response_in(run.ended), self._success_of(run.worker)
        if response is None or success is None or response.resembles(success):
            return False
        return response.status >= 400 or self._stops.skips_work(run)

    def _is_success(self, worker: str, response: Response, declined: set[SoloRun]) -> bool:
        """The status decides, unless the worker has the same one when it is declined."""
        success = self._success_of(worker)
        if success is None or response.status != success.status:
            return False
        is_ambiguous = any(
            run.worker == worker and run.ended.value.status == success.status for run in declined
        )
        return response.resembles(success) or not is_ambiguous


def _responses_of(result: SerialResult) -> Responses:
    return responses_in({run.worker: run.ended for run in result.runs})
