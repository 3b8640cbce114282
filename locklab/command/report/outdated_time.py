"""Recognize a worker that uses a reading of the clock from before its first step."""

from locklab.command.report.case import Case, Diagnosis, last_writes, quoted
from locklab.engine.model.timestamps import find_timestamps


def outdated_time(case: Case) -> Diagnosis | None:
    """Such a schedule only looks serial. Any race, even one without a name, says more."""
    if case.current.steps:
        return None
    trace, accesses = case.trace, case.accesses
    times_ms = [0, *(step.at_ms for step in trace.steps)]
    # Only a write of a time advances the clock; see `clock_order`.
    writes = [each for each in accesses if times_ms[each.step] > times_ms[each.step - 1]]
    first_accesses = {each.worker: each for each in reversed(accesses)}
    for write in writes:
        for use in first_accesses.values():
            is_later = use.step > write.step and use.target == write.target
            sent = find_timestamps(str(use.exchange.command)) if is_later else []
            if any(time.resolution_ms == 1 and time.ms == 0 for time in sent):
                return Diagnosis(
                    {write.step, use.step, *last_writes(accesses)},
                    anomaly="outdated time",
                    explanation=f"{use.worker} read its clock before {write.worker} stored a time "
                    f"in {quoted(write)} (step {write.step}), and used that reading afterwards "
                    f"(step {use.step}).",
                )
    return None
