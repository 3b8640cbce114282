"""Detect requests that never reach the code under test, such as one with a wrong path.

An application that answers 404 or 419 has no race, so the search would pass. One that refuses every
request may still have one, for example in its count of failed logins, so such a violation is kept.
"""

from collections.abc import Iterable, Iterator, Sequence

from locklab.engine.invariants.data_access import Write, writes_between
from locklab.engine.invariants.incidental import moves_timestamp
from locklab.engine.invariants.name_guesses import explain_guess, is_cache, is_log, is_session
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model import resp
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.external import external_programs
from locklab.engine.model.verdict import Reason
from locklab.engine.search.state_space import StateSpace
from locklab.web.responses.response import Response, describe_clock, response_in

_NOT_ROUTED = {404, 405, 419}
_NOT_ACCEPTED = {400, 401, 403, 415, 422}
_REDIRECTED = (
    "It changed at most its session, a log or a cache, as after a failed validation. Check its "
    "fields against the initial data. The application may give its reason if you add the header "
    "Accept:application/json."
)


def reject_unserved_requests(space: StateSpace, has_violation: bool) -> None:
    """Raise `LabkitError` if a worker's request fails in every serial run.

    Call it after some schedules have run, because they show which workers send requests.
    """
    nodes = space.reply_tree.nodes
    senders = {node.worker for node in nodes if node.ended and response_in(node.ended)}
    if not senders:
        return
    serial = SerialExecutions(space, may_idle=False)
    for worker in sorted(senders):
        alone = serial.run_alone(worker, serial.start)
        if alone is None or not describe_unserved([alone]) or _uses_second_database(space):
            continue
        results = serial.results(serial.worker_names)
        runs = [alone, *(run for each in results for run in each.runs if run.worker == worker)]
        problem = describe_unserved(runs)
        if problem and (not has_violation or all(map(_is_broken, _responses(runs)))):
            raise LabkitError(f"In every serial run, worker {worker} {problem}")


def _uses_second_database(space: StateSpace) -> bool:
    """Its tables are then missing through no fault of the request, and the verdict says why."""
    doubts = (each.unchecked for each in external_programs(space.reply_tree.workers.values()))
    return any(doubt and doubt.reason is Reason.SECOND_DATABASE for doubt in doubts)


def describe_unserved(runs: Sequence[SoloRun]) -> str | None:
    """If all these runs of one worker failed, say what it got and what to do about it."""
    responses = _responses(runs)
    if not responses:
        return None
    first = responses[0]
    is_constant = all(response.status == first.status for response in responses)
    if first.is_redirect and is_constant:
        if any(map(_does_work, runs)):  # a sign-up, for example, redirects to the login page too
            return None
        advice = f"{_REDIRECTED} {describe_clock()}"
        if first.leads_to_login:
            advice = first.advice()
        guess = explain_guess(write.record for write in _writes(runs[0]))
        advice = f"{advice} {guess}".rstrip()
    elif all(map(_is_rejection, responses)) or (is_constant and first.is_refusal):
        advice = first.advice()
    else:
        return None
    problem = f"{first.describe()}, so the operation was not checked. {advice}"
    return "\n".join([problem, *_evidence(runs[0], first)])


def _evidence(run: SoloRun, response: Response) -> Iterator[str]:
    """Yield what may explain a server error, since an error page rarely does."""
    failed = [step for step in run.steps if step.reply and step.reply.startswith(b"-")]
    if failed and response.status >= 500:
        command, reply = failed[-1].command, failed[-1].reply or b""
        yield f"The last command that failed: {command} -> {resp.show(reply)}"
    if response.log:
        yield f"The server's last lines:\n{response.log}"


def _responses(runs: Iterable[SoloRun]) -> list[Response]:
    return [response for run in runs if (response := response_in(run.ended))]


def _is_broken(response: Response) -> bool:
    return response.status in _NOT_ROUTED or response.status >= 500


def _is_rejection(response: Response) -> bool:
    return _is_broken(response) or response.status in _NOT_ACCEPTED


def _does_work(run: SoloRun) -> bool:
    """Whether a run has an effect, or changes more than middleware does on every request."""
    return any(event.name == "effect" for event in run.events) or not all(
        is_session(write.record)
        or is_log(write.record)
        or is_cache(write.record)
        or moves_timestamp(write)
        for write in _writes(run)
    )


def _writes(run: SoloRun) -> Iterable[Write]:
    return writes_between(run.steps[0].before, run.steps[-1].after) if run.steps else ()
