"""Limit the searches of demonstrations and graders by their work, which no machine changes.

A classroom's server can be twenty times slower while everyone runs the same cell, and must still
show the same result. Wall time is only a last resort, for a machine that is slower than that, or
for code that computes for a long time between its commands.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from locklab.engine.model.verdict import Stop, StopReason
from locklab.engine.report import Exploration
from locklab.engine.runtime import time_limit

#: In the units of `time_limit.spend`. The chapters' own searches need less than a fifth of it, and
#: an endless loop of commands uses it up in 10 to 20 CPU seconds.
WORK_MAX = 40_000
SECONDS_MAX = 300
OUT_OF_TIME = (
    "Time ran out before the search ended, which says nothing about the code. If this machine is "
    "busy, try again later."
)
_TOO_LARGE = (
    "There are too many schedules to try here, so another one may fail. If a worker retries in a "
    "loop, limit its attempts."
)


def limited(explore: Callable[..., Exploration], worker: Any, **settings: Any) -> Exploration:
    """Call `explore` within the limits. If its work runs out, it has reached a limit on states."""
    with time_limit.within_work(WORK_MAX):
        result = explore(worker, **{**settings, "seconds_max": SECONDS_MAX})
        if ran_out_of_time(result) and time_limit.is_out_of_work():
            return replace(result, stop=Stop(StopReason.STATE_LIMIT, result.states))
    return result


def ran_out_of_time(result: Exploration) -> bool:
    return result.stop is not None and result.stop.reason is StopReason.TIME_LIMIT


def why_undecided(result: Exploration, *, advice: bool = True) -> str:
    """Like `Exploration.why_inconclusive`, for a reader who cannot change the limits."""
    if ran_out_of_time(result):
        return OUT_OF_TIME
    if result.cause is None and result.stop and result.stop.reason is StopReason.STATE_LIMIT:
        return _TOO_LARGE
    return result.why_inconclusive(advice=advice)
