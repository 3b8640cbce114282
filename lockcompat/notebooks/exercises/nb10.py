"""Graders for earlier editions of notebook 10 (choosing a design).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from lockcourse import bugs as faults
from lockcourse.exercises.ch10 import an_hour_apart, grade_python_or_php
from lockcourse.exercises.marking import Criterion, Mark, mark_fix
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab

# -- fixing the car park job -----------------------------------------------------------------------


def car_park(lab: Lab) -> None:
    """Start with one free parking space."""
    lab.redis.set("free", 1)


def full_car_park(lab: Lab) -> None:
    """Start with no free parking spaces."""
    lab.redis.set("free", 0)


def _cars(lab: Lab) -> tuple[int, int]:
    """Return the numbers of parked cars and free spaces."""
    return int(str(lab.redis.get("inside") or 0)), int(str(lab.redis.get("free") or 0))


def within_capacity(lab: Lab) -> str | None:
    """The car park never admits more cars than it has spaces."""
    inside, _ = _cars(lab)
    return f"{inside} cars are inside, but there is one space" if inside > 1 else None


def space_is_used(lab: Lab) -> str | None:
    """One of the two cars gets the space."""
    inside, _ = _cars(lab)
    return None if inside else "no car is inside, although a space was free"


def counts_add_up(lab: Lab) -> str | None:
    """The free and occupied spaces add up to the capacity."""
    inside, free = _cars(lab)
    if inside + free == 1:
        return None
    return f"{inside} inside, and the sign says that {free} are free"


def _two_free_spaces(lab: Lab) -> None:
    lab.redis.set("free", 2)


def _later_car_enters(lab: Lab) -> str | None:
    """A crash does not block later cars."""
    return None if _cars(lab)[0] else "an hour later, a car still cannot enter"


def _check_no_entry(
    invariant: Invariant, state: Any, transition: Transition
) -> tuple[Any, str | None]:
    inside = transition.after.get("inside") is not None
    return state, "a car entered although no space was free" if inside else None


#: `needs=()` disables the vacuity check, because a correct answer may write nothing here.
no_entry_when_full = Invariant("No car enters a full car park", _check_no_entry, needs=())


def let_one_in(job: str | Callable[[Any], Any]) -> Mark:
    """Grade a job that must admit exactly one of two cars to the last parking space.

    Args:
        job: a PHP script or Python function that handles one car. The Redis keys `free` and
            `inside` count the free spaces and the parked cars.
    """
    invariants = [within_capacity, space_is_used, counts_add_up]
    bounds: dict[str, Any] = {"setup": car_park, "check": invariants, "seconds_max": 300}
    criteria = [
        Criterion(
            "The job fails when two cars arrive, without any pause.", {"pauses": 0, **bounds}
        ),
        Criterion(
            "The job fails when no space is free.",
            {"pauses": 0, **bounds, "setup": full_car_park, "check": no_entry_when_full},
        ),
        Criterion(
            "The job fails when one worker is paused.",
            {"pauses": 1, **bounds, "check": [within_capacity, counts_add_up]},
        ),
    ]
    # Two spaces, because the solution printed in these notebooks may lose one in a crash.
    recovery = Criterion(
        "A crash blocks the car park. Does your lock have a short TTL?",
        bounds
        | {"setup": _two_free_spaces, "check": _later_car_enters, "pauses": 0, "faults": "A!"},
    )
    praise = (
        "One car gets the space, the sign is correct, and a crash leaves no permanent lock. "
        "The counts after a crash were not checked."
    )

    def grade(worker: Any) -> Mark:
        mark = mark_fix(worker, criteria, praise)
        if not mark.solved:
            return mark
        recovered = mark_fix(an_hour_apart(worker), [recovery], praise)
        return mark if recovered.solved else recovered

    return grade_python_or_php(job, grade)


# -- choosing a design -----------------------------------------------------------------------------

#: For each design: the catalogue case that models it, and whether to run that case's fix.
DESIGNS = {
    "look whether the laptop is free, then insert the loan": ("look-then-insert", False),
    "the same, with a Redis lock around both lines": ("script-without-the-lock", False),
    "a unique key for the open loan of a laptop": ("look-then-insert", True),
}


def decide_it(design: str = "") -> Mark:
    """Grade a choice from `DESIGNS` by checking that no schedule lends a laptop twice."""
    if design not in DESIGNS:
        return Mark(False, f"Choose one of: {'; '.join(DESIGNS)}.")
    name, use_fix = DESIGNS[design]
    case = faults.named(name)
    result = case.explore(case.fixed if use_fix else case.buggy)
    if result.counterexample is None:
        return Mark(
            True,
            f"It holds in all {result.schedules} schedules, even for the colleague who "
            "enters a loan by hand.",
        )
    schedule = str(result.counterexample.schedule)
    colleague = " (S is the colleague, who takes no lock)" if "S" in schedule else ""
    return Mark(
        False,
        f'"{schedule}" lends it twice{colleague}. What can reject the second loan, '
        "whoever enters it?",
    )
