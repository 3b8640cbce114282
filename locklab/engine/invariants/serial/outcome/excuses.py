"""Decide whether a worker may end otherwise than in a serial run.

Leaving out a worker that wrote nothing explains the data, but would also hide a request that was
silently dropped, so it needs an excuse. In each part of the `TABLE`, the first row that fits
applies. If several serial runs have the schedule's data, the one closest to a pass is used.

    ending     a request                                 a program or function
    succeeded  gets the same status and message as when  has the same result as when it works alone
               it works alone                            or, without one, the same last line
    refused    gets a refusal; see `Answer`
    failed     gets a failure, or dies afterwards        throws or exits with an error
    unclear    gets any other response                   ends in any other way, or never finishes

The rows use these terms:

* A worker that changed nothing may be *left out*. If B gives up on a busy lock, the data is
  compared with a run of A alone. If B has filled a cache first, see `retries`.
* A *guarded write* has a condition, as in `UPDATE ... WHERE version = 7`. It is refused if it
  affects no rows.
* An *SQL conflict* is a deadlock, a serialization failure or a duplicate key. In a table of locks,
  such as Laravel's `cache_locks`, a duplicate key counts as a busy lock instead.
* A *conflict* is an SQL conflict, a busy lock or a refused guarded write.
* A *lock timeout* means that the worker was refused a lock or a guarded write in a schedule in
  which the clock advanced, as when `$lock->block(5)` gives up.
* A *temporary value* is one that another worker writes and then replaces, such as "processing".
* A worker's work is *not needed* if the serial run refuses it too, or it does less there than when
  it runs first. For example, B gives up on the lock for a seat that it would have found taken.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import NamedTuple

from locklab.engine.invariants.serial.comparison.differences import SERIALLY
from locklab.engine.invariants.serial.outcome.endings import Ending, phrase
from locklab.engine.invariants.serial.outcome.evidence import Evidence
from locklab.engine.model.commands import RETURNED, FailedAfterResponse
from locklab.engine.model.option_names import option
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.model.violations import Breach, Place, Violation


class Result(NamedTuple):
    """An objection: its name in the table, and how to build the violation or the doubt."""

    label: str
    finding: Callable[[Evidence], Violation | Doubt]


class Row(NamedTuple):
    """A rule for workers with one of the `endings`. The `sentence` says when it `applies`.

    A row that excuses has a `circumstance`, which a report puts after "B stopped early".
    """

    endings: Ending
    applies: Callable[[Evidence], object]
    result: Result | None
    sentence: str
    circumstance: str = ""

    @property
    def number(self) -> int:
        """Its number in the JSON output and in `as_markdown`."""
        return ROWS.index(self) + 1

    def finding(self, evidence: Evidence) -> Violation | Doubt:
        assert self.result is not None
        finding = self.result.finding(evidence)
        if isinstance(finding, Doubt):
            return replace(finding, row=self.number)
        return finding.decided_by(self.number)


def _undecided(
    reason: Reason,
    details: Callable[[Evidence], dict[str, str]] = lambda w: {},
    hint: Callable[[Evidence], str | None] = lambda w: None,
) -> Result:
    return Result(
        f"Undecided: `{reason}`",
        lambda w: Doubt(reason, {"worker": w.worker, **details(w)}, hint=hint(w)),
    )


def _violation(w: Evidence, text: str) -> Violation:
    violation = Violation(text, Breach.ENDING, workers=[w.worker])
    # A worker that did not fail has handled its conflict, which then explains nothing.
    if w.conflicts.failure and w.ending is Ending.FAILED:
        violation.sql_error = w.conflicts.failure[0]
    return violation


def _difference(w: Evidence) -> Violation:
    serially = f"but would have {phrase(w.run.ended)}" if w.run else "which would not happen"
    if w.run and phrase(w.run.ended) == phrase(w.ended):  # Only the meaning of an ID differs.
        serially = "which would refer to other data"
    return _violation(w, f"worker {w.worker} {phrase(w.ended)}, {serially} {SERIALLY}")


def _crash(w: Evidence, verb: str) -> Violation:
    cause = " after {} ({})".format(*w.conflicts.failure) if w.conflicts.failure else ""
    return _with_conflict(w, f"worker {w.worker} {verb}{cause}, which would not happen {SERIALLY}")


def _with_conflict(w: Evidence, text: str) -> Violation:
    """Add the conflict that aborted a statement of the worker, and that statement's table."""
    violation = _violation(w, text)
    if w.conflicts.failure:
        violation.sql_error, request = w.conflicts.failure
        violation.data = (Place(request.target, is_table=True),)
    return violation


def _failure(w: Evidence) -> dict[str, str]:
    assert w.failure
    return {"failure": _with_conflict(w, w.failure[0]), "command": str(w.failure[1])}


def _gave_up(w: Evidence) -> dict[str, str]:
    difference = _difference(w)
    text = f"{difference}. It was refused a lock or a guarded write"
    return {"difference": difference.reworded(text)}


def _stop(circumstance: str) -> Callable[[Evidence], dict[str, str]]:
    return lambda w: {"circumstance": circumstance, "ending": phrase(w.ended)}


def _suggest_lost_update(w: Evidence) -> str | None:
    if w.met_conflict or w.faulted:
        return None
    return "Here, nothing was refused, so look for a lost update."


def _suggest_comparing(w: Evidence) -> str:
    switch = option("output", '"compare"')
    return f"It {phrase(w.ended)}. If that tells the client so, add {switch}."


SUCCEEDED, REFUSED, FAILED, UNCLEAR = Ending
ANY = ~Ending(0)

EXCUSED = None
AFTER_CONFLICT = "because another worker got the lock or changed the data first"
VIOLATED = Result("Violated", _difference)
_SERVER_ERROR = Result("Violated", lambda w: _crash(w, f"got {w.ended.value.status}"))
_DIED = Result("Violated", lambda w: _crash(w, "failed"))
_WORK_MISSING = _undecided(Reason.WORK_MISSING, hint=_suggest_lost_update)
_MAY_SAY_BUSY = _undecided(Reason.WORK_MISSING, hint=_suggest_comparing)
_SWALLOWED = _undecided(Reason.SWALLOWED_FAILURE, _failure)
_UNEXPLAINED = _undecided(
    Reason.UNEXPLAINED_STOP, _stop("no busy lock or conditional write turned it away")
)
_FINAL_REFUSAL = _undecided(
    Reason.UNEXPLAINED_STOP,
    _stop("it never gets this status if the workers run one at a time"),
    lambda w: "A client takes that status as final. Retry the work, or answer with 409 or 503.",
)
_DIFFERS = _undecided(Reason.OUTCOME_DIFFERS, lambda w: {"difference": _difference(w)})
_GAVE_UP = _undecided(Reason.OUTCOME_DIFFERS, _gave_up)

# fmt: off
_UNHANDLED_CONFLICT = Row(
    FAILED, lambda w: not w.faulted and w.has_new_failure(), _DIED,
    "It dies of an SQL conflict that no serial run has, and no fault hit it. This row does not "
    'apply if it turns a duplicate key into an error that a serial run has too, such as "name '
    'taken".')
EVERY_WORKER = (
    Row(FAILED, lambda w: not (w.faulted or w.timed_out()) and w.has_new_status(), _SERVER_ERROR,
        "It gets a 5xx status that no serial run gives it, and neither an injected fault nor a "
        "lock timeout explains that."),
    _UNHANDLED_CONFLICT,
)
LEFT_OUT = (
    Row(SUCCEEDED, lambda w: True, _WORK_MISSING,
        "It reports success, but its work is missing."),
    Row(UNCLEAR, Evidence.ignored_refusal, _WORK_MISSING,
        "It reads the data behind a lock that it did not get, or ends as usual although its last "
        "guarded write changed no row. This row does not apply to requests."),
    Row(ANY, lambda w: w.faulted, EXCUSED,
        "An injected fault hit it.", "after an injected failure"),
    Row(REFUSED | UNCLEAR, Evidence.came_too_late, EXCUSED,
        "It is a request that was turned away by time, not by another worker. For example, its "
        "session has expired, so it gets this response whether it runs first or last.",
        "because it came too late, as with an expired session"),
    Row(UNCLEAR, lambda w: w.ended.how != RETURNED, VIOLATED,
        "It never finishes."),
    Row(FAILED, lambda w: isinstance(w.ended.error, FailedAfterResponse), VIOLATED,
        "It dies after sending its response, so the client does not know."),
    Row(ANY, lambda w: not w.met_conflict and w.only_reads(), VIOLATED,
        "It only reads, and met no conflict, yet its result matches no serial run. It must have "
        "read another worker's half-finished changes. This includes a reader that fills a cache "
        "after a miss, if it saw no temporary value. For a request, that needs "
        "`--output compare`."),
    Row(FAILED, lambda w: not (w.met_conflict or w.saw_temporary_value), VIOLATED,
        "Nothing explains its failure: it met no conflict and saw no temporary value."),
    Row(UNCLEAR, lambda w: w.is_writer and w.has_status_of_success(), _MAY_SAY_BUSY,
        "It gets the status of a success with another body or redirect, such as 200 with "
        '"Try again". If your clients read that as a refusal, add `--output compare`. This row is '
        "then skipped, so a busy lock, for example, can excuse the request. So it is for a "
        "redirect with `withErrors()` or, under `--private-middleware`, any flash message of its "
        "own."),
    Row(FAILED | UNCLEAR,
        lambda w: w.failure and not (w.saw_temporary_value and w.has_serial_failure()), _SWALLOWED,
        "It catches an SQL conflict and does not retry. This row does not apply if a serial run "
        "has the same conflict and the worker saw a temporary value, as when it hits a duplicate "
        "idempotency key and finds the first request still in progress."),
    Row(ANY, lambda w: w.met_conflict, EXCUSED,
        "It gave up after a conflict, such as a busy lock.", AFTER_CONFLICT),
    Row(REFUSED | UNCLEAR, lambda w: w.saw_temporary_value, EXCUSED,
        'It gave up after it saw a temporary value, such as the status "processing".',
        "because another worker's work was still in progress"),
    Row(ANY, lambda w: True, _UNEXPLAINED,
        "It stops for any other reason."),
)
ENDS_OTHERWISE = (
    Row(~SUCCEEDED, lambda w: w.faulted, EXCUSED,
        "An injected fault hit it.", "after an injected failure"),
    Row(REFUSED,
        lambda w: (w.lost_needless_work() or w.failed_second_check()) and w.has_other_message(),
        EXCUSED,
        "It met a conflict, and its work is not needed. Or it succeeds when it runs first, was "
        "refused after a locking read such as `FOR UPDATE`, and is refused in the serial run too.",
        AFTER_CONFLICT),
    Row(FAILED, lambda w: w.timed_out() and w.lost_needless_work() and w.has_other_message(),
        EXCUSED,
        "It gets 5xx after a lock timeout, and its work is not needed.",
        "because its wait for a lock ran out"),
    Row(SUCCEEDED, lambda w: w.faulted, _DIFFERS,
        "It reports success after an injected fault, but has another result in the serial run."),
    Row(ANY, Evidence.may_have_shared_work, _DIFFERS,
        "It finishes with another result than in the serial run, and some worker was refused a "
        "lock or a guarded write. The workers may simply have divided a batch between them."),
    Row(FAILED, Evidence.lost_needless_work, _GAVE_UP,
        "It was refused a lock or a guarded write, and its work is not needed."),
    Row(ANY, lambda w: True, VIOLATED,
        "It ends differently for any other reason."),
)
AFTER_EXCUSE = (
    Row(REFUSED,
        lambda w: not (w.faulted or w.ended.value.invites_retry) and w.has_new_status(),
        _FINAL_REFUSAL,
        "No serial run gives it this status, and no fault hit it. A status that tells the client "
        "to retry stays excused."),
)
# fmt: on
#: `serializable` judges only the workers that are left out, by these rows and `AFTER_EXCUSE`.
OMISSION = (_UNHANDLED_CONFLICT, *LEFT_OUT)
TABLE = {
    "Every worker": EVERY_WORKER,
    "A worker that is left out of the serial run": LEFT_OUT,
    "A worker that ends differently in the serial run": ENDS_OTHERWISE,
    "A worker that has been excused": AFTER_EXCUSE,
}
ROWS = tuple(row for rows in TABLE.values() for row in rows)


def first_fitting(evidence: Evidence, rows: Iterable[Row]) -> Row | None:
    fitting = (row for row in rows if evidence.ending in row.endings and row.applies(evidence))
    return next(fitting, None)


def judge(evidence: Evidence, rows: Iterable[Row]) -> Row | None:
    """Return the first row that fits the worker, or None if there is no objection."""
    row = first_fitting(evidence, rows)
    return row if row and row.result is not EXCUSED else None


def as_markdown() -> str:
    """Return the numbered table, which the command in docs/excuses.md prints."""
    lines, number = ["| Row | Ending | Evidence | Result |", "|--:|---|---|---|"], 0
    for heading, rows in TABLE.items():
        lines.append(f"| | | **{heading}** | |")
        for endings, _, result, sentence, _ in rows:
            number += 1
            names = "any" if endings == ANY else ", ".join(str(e.name).lower() for e in endings)
            label = result.label if result else "Excused"
            lines.append(f"| {number} | {names} | {sentence} | {label} |")
    return "\n".join(lines)
