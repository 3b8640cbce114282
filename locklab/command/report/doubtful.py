"""Select the steps that show why a result is undecided.

The checker does not know that this schedule is wrong, so it names no anomaly and suggests no fix.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from locklab.command.report.content import Failure
from locklab.command.report.excerpt import Excerpt
from locklab.command.report.locks import without_polls
from locklab.command.report.sources import locate, stacks_of
from locklab.engine.model import schedule as moves
from locklab.engine.model.trace import Trace
from locklab.engine.model.verdict import Doubt
from locklab.engine.model.violations import Breach, Place, Violation

#: A schedule of up to this many steps is shown whole.
_SHORT_SCHEDULE = 10


def doubtful_steps(doubt: Doubt, trace: Trace, workers: Mapping[str, Any]) -> Excerpt:
    """This runs the `workers` again, to find their source lines."""
    if len(trace.steps) <= _SHORT_SCHEDULE:
        steps = {step.number for step in trace.steps}
    else:
        as_failure = replace(trace, broken=trace.broken or _as_violation(doubt))
        steps = {*Failure.of(as_failure, {}).diagnosis.steps, *_named_steps(doubt, trace)}
    return Excerpt(trace, steps, locate(stacks_of(trace, workers, steps), steps))


def _as_violation(doubt: Doubt) -> Violation:
    """Collect the keys, tables and workers that matter, as if the doubt were certain."""
    details = doubt.details
    ignorable = doubt.retry_with.get("ignore")
    keys = [details.get("key"), details.get("data")]
    keys += ignorable if "data" in details and isinstance(ignorable, tuple) else ()
    violation = Violation(
        doubt.problem,
        Breach.ENDING,
        workers=[str(details["worker"])] if "worker" in details else [],
        data=[Place(str(key)) for key in keys if key],
    )
    for detail in details.values():
        if isinstance(detail, Violation):
            violation = violation.including(detail)
    return violation


def _named_steps(doubt: Doubt, trace: Trace) -> Iterator[int]:
    """Yield the uses of the locks, the commands that the doubt quotes, and each worker's end."""
    for key in trace.lock_keys:
        yield from without_polls(key, trace)
    commands = {doubt.details.get(name) for name in ("command", "work")}
    quoted = {
        (step.move.worker, step.command): step.number
        for step in trace.steps
        if step.move.kind == moves.RUN and step.command in commands
    }
    yield from quoted.values()
    yield from {step.move.worker: step.number for step in trace.steps}.values()
