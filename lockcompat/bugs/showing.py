"""Display a catalogue case in a notebook: its counterexample and the verdict for its fix."""

from __future__ import annotations

from lockcourse import bugs as faults
from locklab.drawing.sheet import Picture
from locklab.drawing.timeline import timeline
from locklab.engine.report import HOLDS

#: Aliases for use in prediction exercises, where a case's real name would reveal the answer.
NEUTRAL_NAMES = {
    "late-renewal": "blind-renewal",
    "renewing-thread": "helper-dies-unnoticed",
    "late-number": "number-ignored",
    "number-and-balance": "checked-on-write-only",
    "claim-given-back": "sold-without-its-claim",
    "crash-before-commit": "record-rolled-back",
    "no-payment-found": "looked-up-and-sent-again",
    "daily-job": "runs-twice-per-period",
    "two-of-three": "quorum-forgets",
    "charge-under-a-lock": "locked-and-charged-twice",
}


def show_case(name: str) -> Picture:
    """Print a case's shortest counterexample and the verdict for its fix. Return the timeline.

    Args:
        name: the case name, such as "late-delete". `locklab case NAME` gives more detail.

    Raises:
        LabkitError: if the case does not exist.
    """
    case = faults.named(NEUTRAL_NAMES.get(name, name))
    buggy, fixed = case.explore(case.buggy), case.explore(case.fixed)
    counterexample = buggy.counterexample
    assert counterexample is not None and fixed.verdict == HOLDS, (
        f"{name} must fail, and its fix must hold"
    )
    print(f"{counterexample.schedule}: {counterexample.reason}.")
    scope = f"all {fixed.schedules:,} schedules" if fixed.schedules > 1 else "the only schedule"
    print(f"With the fix, the invariant holds in {scope}.")
    return timeline(counterexample.trace)
