"""The question type of earlier editions, and helpers that compute answers from catalogue cases."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from lockcourse import bugs as faults
from lockcourse.bugs.case import Case

NEVER = "it cannot happen"


class Question(NamedTuple):
    """The choices for a prediction, and a function that determines the correct one.

    Attributes:
        choices: the possible values, or a mapping from each value to its label.
        answer: runs the scenario and returns one of those values.
    """

    choices: Sequence[Any] | Mapping[Any, str]
    answer: Callable[[], Any]


def counterexample_length(name: str, **bounds: Any) -> str:
    """Return the number of steps in a case's shortest counterexample, or `NEVER`.

    Args:
        bounds: arguments for `labkit.explore` that replace the case's invariant and bounds.
    """
    counterexample = _find_counterexample(faults.named(name), bounds)
    return str(len(counterexample.schedule)) if counterexample else NEVER


def shortest_schedule(name: str, **bounds: Any) -> str:
    """Return the schedule of a case's shortest counterexample, or `NEVER`."""
    counterexample = _find_counterexample(faults.named(name), bounds)
    return str(counterexample.schedule) if counterexample else NEVER


def invariant_holds(name: str) -> bool:
    """Whether the case's invariant holds for its unfixed worker."""
    case = faults.named(name)
    return case.holds_for(case.buggy)


def _find_counterexample(case: Case, bounds: Mapping[str, Any]) -> Any:
    from locklab.engine.explore import explore

    if not bounds:
        return case.explore(case.buggy).counterexample
    return explore(case.buggy, setup=case.setup, workers=case.workers, **bounds).counterexample
