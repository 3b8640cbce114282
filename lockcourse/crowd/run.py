"""Simulate requests that arrive at a steady rate, and read from the trace what each one did.

This is one schedule, not a search. Commands take no time, and `me.work(2)` takes two seconds
however many requests are working.
"""

from __future__ import annotations

import inspect
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum
from string import ascii_uppercase
from typing import Any, NamedTuple

from locklab.drawing.vocabulary import LOCK_KEYS
from locklab.engine.model.commands import RAISED, RETURNED, Ended, Waiting
from locklab.engine.model.contents import removed_names
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import shortened
from locklab.engine.model.schedule import TIME
from locklab.engine.model.trace import Trace
from locklab.engine.model.transitions import matches
from locklab.engine.program import Setup
from locklab.engine.replay import simulate
from locklab.engine.runtime.handles import Me

Handler = Callable[[Me], Any]

#: Enough for 16 requests to take turns at two seconds of work, polling at redis-py's default rate.
MAX_STEPS = 4_000
#: A trace omits what a worker does before its first step, so even the first request sleeps first.
_LEAD_MS = 1
#: More different results or errors than this are counted together.
_MAX_GROUPS = 3


class Status(Enum):
    ANSWERED = "returned"
    FAILED = "failed with"
    UNFINISHED = "did not finish"


class Span(NamedTuple):
    start_ms: int
    end_ms: int


@dataclass(eq=False)
class Request:
    """One row of the picture. Between its arrival and its end, a request either works or waits.

    Attributes:
        end_ms: when it finished, or else when the simulation stopped.
        detail: its return value or its exception.
    """

    arrival_ms: int
    end_ms: int
    work: list[Span] = field(default_factory=list)
    status: Status = Status.UNFINISHED
    detail: str = ""


class Outcome(NamedTuple):
    """Requests that ended alike, as in "12 failed with LockError"."""

    status: Status
    detail: str
    requests: list[Request]

    def __str__(self) -> str:
        return f"{len(self.requests)} {self.status.value} {self.detail}".rstrip(". ")


@dataclass(frozen=True)
class Run:
    """The requests that went through one function.

    Attributes:
        expiries_ms: the times at which a lock expired.
        warning: why some requests did not finish, or "" if all did.
    """

    requests: list[Request]
    expiries_ms: list[int]
    warning: str

    def totals(self, noun: str) -> list[str]:
        """Sum up the work and the waiting. `noun` names one call of `me.work`, such as "build"."""
        spans = [span for request in self.requests for span in request.work]
        work_ms = sum(span.end_ms - span.start_ms for span in spans)
        work = f"{len(spans)} {noun}{'s' * (len(spans) != 1)}, {seconds(work_ms)} of work"
        if self.warning:
            return [f"INCOMPLETE: {work} so far"]
        durations = [request.end_ms - request.arrival_ms for request in self.requests]
        average = sum(durations) / len(durations)
        return [
            work,
            f"Time taken: {seconds(average)} on average, {seconds(max(durations))} at most",
        ]

    def outcomes(self) -> list[Outcome]:
        """Group the requests that ended alike."""
        outcomes = []
        for status in Status:
            requests = [request for request in self.requests if request.status is status]
            groups = defaultdict[str, list[Request]](list)
            for request in requests:
                groups[request.detail].append(request)
            if len(groups) > _MAX_GROUPS:
                noun = "values" if status is Status.ANSWERED else "errors"
                detail = f"various {noun}, such as {requests[0].detail}"
                outcomes.append(Outcome(status, detail, requests))
            else:
                outcomes += [Outcome(status, *group) for group in groups.items()]
        return outcomes


def seconds(ms: float) -> str:
    """Format a duration, with a second decimal only below one second.

    >>> seconds(32_000), seconds(1_625), seconds(40)
    ('32 s', '1.6 s', '0.04 s')
    """
    return f"{round(ms / 1000, 1 if ms >= 1000 else 2):g} s"


def send_requests(handler: Handler, count: int, per_second: float, setup: Setup | None) -> Run:
    """Run `handler` once for each request, all against the same stores."""
    _validate(handler, count, per_second)
    arrivals_ms = {
        name: round(1000 * index / per_second) for index, name in enumerate(ascii_uppercase[:count])
    }

    def request(me: Me) -> Any:
        me.sleep((_LEAD_MS + arrivals_ms[me.name]) / 1000)
        return handler(me)

    trace = simulate(request, workers="".join(arrivals_ms), setup=setup, moves_max=MAX_STEPS)
    return Run(_requests(trace, arrivals_ms), _expiries_ms(trace), _warning(trace))


def _validate(handler: object, count: object, per_second: object) -> None:
    if not callable(handler) or inspect.iscoroutinefunction(handler):
        raise LabkitError(
            "many_requests() needs an ordinary function, such as def get_report(me), but got "
            f"{shortened(repr(handler), 60)}. Pass the function without calling it."
        )
    if not isinstance(count, int) or not 1 <= count <= len(ascii_uppercase):
        raise LabkitError(f"requests={count!r}: choose a whole number from 1 to 26.")
    if not isinstance(per_second, int | float) or not per_second > 0:
        raise LabkitError(f"per_second={per_second!r}: choose a number above 0, such as 8.")


def _requests(trace: Trace, arrivals_ms: dict[str, int]) -> list[Request]:
    last_ms = trace.steps[-1].at_ms - _LEAD_MS
    requests = {name: Request(at_ms, max(at_ms, last_ms)) for name, at_ms in arrivals_ms.items()}
    for step in trace.steps:
        now_ms = step.at_ms - _LEAD_MS
        for turn in step.transition.turns:
            request = requests[turn.worker]
            match turn.ended or turn.pending:
                case Waiting(ms=int(ms), why="works"):
                    request.work.append(Span(now_ms, min(now_ms + ms, last_ms)))
                case Ended(how, value) if how == RETURNED:
                    request.end_ms, request.status = now_ms, Status.ANSWERED
                    request.detail = shortened(repr(value), 60)
                case Ended(how, reason=reason) if how == RAISED:
                    request.end_ms, request.status = now_ms, Status.FAILED
                    request.detail = shortened(reason, 160)
    return list(requests.values())


def _expiries_ms(trace: Trace) -> list[int]:
    return [
        step.at_ms - _LEAD_MS
        for step in trace.steps
        if step.move.kind == TIME
        for key in removed_names(step.transition.before, step.transition.after)
        if matches(key, LOCK_KEYS)
    ]


def _warning(trace: Trace) -> str:
    if not trace.complete:
        return (
            f"The simulation was cut off after {MAX_STEPS:,} steps. Give every wait a time limit, "
            "and sleep longer between attempts."
        )
    for pending in trace.pending.values():
        if not isinstance(pending, Ended) or pending.how not in (RETURNED, RAISED):
            return f"A request {pending}. Give that wait a time limit."
    return ""
