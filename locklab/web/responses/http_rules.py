"""Find successes that no serial run has: too many of them, or one without its data."""

import glob
from urllib.parse import urlsplit

from locklab.engine.invariants.serial.net_changes import NON_COUNTER_WRITE
from locklab.engine.invariants.serial.outcome.endings import Baseline, Ending, FinalState
from locklab.engine.invariants.serial.outcome.evidence import Evidence
from locklab.engine.invariants.serial.outcome.excuses import OMISSION, judge
from locklab.engine.invariants.serial.serializability import (
    SerialExecutions,
    SoloRun,
    matching_results,
)
from locklab.engine.model.answer import Answer
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.model.violations import Breach, Violation
from locklab.web.responses.response import BODY, SESSION, Response, is_ignored, response_in
from locklab.web.responses.summary import compare_responses, responses_in


def excess_successes(baseline: Baseline, final: FinalState) -> Violation | None:
    """Describe the violation if all of the winners never succeed in the same serial run.

    Wrong data says more about the damage, so it is left to the comparison of the data.
    """
    serial, responses = baseline.serial, responses_in(final.endings)
    if len(responses) < 2:
        return None
    results = serial.results(serial.worker_names, serial.now_ms(final.store_state))
    declined = {run for result in results for run in result.runs if _is_declined(baseline, run)}
    winners = {
        worker
        for worker, response in responses.items()
        if _is_success(baseline, worker, response, declined)
    }

    def is_possible(winners: set[str]) -> bool:
        losers = ((run.worker for run in declined & {*each.runs}) for each in results)
        return not results or any(map(winners.isdisjoint, losers))

    if is_possible(winners):
        return None
    matches = list(matching_results(final.history.changes, serial, final.store_state))
    idle = {worker for omitted, _ in matches for worker in omitted & winners}
    if not matches or is_possible(
        winners - {w for w in idle if _was_sent_back(baseline, final, w)}
    ):
        return None
    usual = [responses_in({run.worker: run.ended for run in result.runs}) for result in results]
    comparison = compare_responses(responses, usual)
    violation = Violation(comparison, Breach.RESULTS, workers=final.endings)
    violation.responses = comparison
    return violation


def empty_answer(
    serial: SerialExecutions, elapsed_ms: int, worker: str, answer: Answer, lock: str
) -> Doubt | None:
    """Name the first part that is empty, but has data in every serial run."""
    assert isinstance(answer, Response)
    if answer.is_redirect or answer.is_refusal or answer.is_failure:
        return None
    results = serial.results(serial.worker_names, elapsed_ms)
    usual = [response_in(r.ended) for each in results for r in each.runs if r.worker == worker]
    missing = [answer.lacks(each) if each else set() for each in usual]
    for part in sorted(set.intersection(*missing) if missing else ()):
        if is_ignored(part, serial.comparison.ignored):
            continue
        details = {"worker": worker, "key": lock, "status": str(answer.status), "part": part}
        retry_with: dict[str, str | tuple[str, ...]] = {"ignore": (glob.escape(part),)}
        if part == BODY:
            details["part"], retry_with = "its body", {"output": "ignore"}
        return Doubt(Reason.EMPTY_WHEN_REFUSED, details, retry_with=retry_with)
    return None


def _was_sent_back(baseline: Baseline, final: FinalState, worker: str) -> bool:
    """Whether a refused request stores a message, and is redirected elsewhere than a success.

    The worker can be left out, so what it has stored is ignored, or else in a session file.
    `excuses` then judges its response.
    """
    evidence, success = Evidence(baseline, final, worker), _success_of(baseline, worker)
    ours = response_in(evidence.ended)
    if not (ours and success and ours.location):
        return False
    # A wait for a row lock is no conflict, so such a loser looks like a request that took another
    # path to success. It gets the benefit of the doubt only if that cannot end in a pass.
    if not (evidence.met_conflict or judge(evidence, OMISSION)):
        return False
    written = {each.location for each in final.history.changes if each.worker == worker}
    has_message = bool(written - baseline.serial.locks - {NON_COUNTER_WRITE})
    has_message |= dict(ours.parts).get(SESSION) != dict(success.parts).get(SESSION)
    return has_message and urlsplit(ours.location).path != urlsplit(success.location).path


def _success_of(baseline: Baseline, worker: str) -> Response | None:
    """Return the response for a worker that runs first, if it then succeeds."""
    alone = baseline.alone(worker)
    if alone and baseline.classify(worker, alone.ended) is Ending.SUCCEEDED:
        return response_in(alone.ended)
    return None


def _is_declined(baseline: Baseline, run: SoloRun) -> bool:
    """Whether an earlier worker kept this one from succeeding, and its response shows that."""
    response, success = response_in(run.ended), _success_of(baseline, run.worker)
    if response is None or success is None or response.resembles(success):
        return False
    return response.is_refusal or response.is_failure or baseline.skips_work(run)


def _is_success(
    baseline: Baseline, worker: str, response: Response, declined: set[SoloRun]
) -> bool:
    """The status decides, unless the worker has the same one when it is declined."""
    success = _success_of(baseline, worker)
    if success is None or response.status != success.status:
        return False
    is_ambiguous = any(
        run.worker == worker and run.ended.value.status == success.status for run in declined
    )
    return response.resembles(success) or not is_ambiguous
