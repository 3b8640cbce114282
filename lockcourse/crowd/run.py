"""Simulate requests that arrive at a steady rate, and read from the trace what each one did.

This is one schedule, not a search. Commands take no time, and `me.work(2)` takes two seconds
however many requests are working. Each request runs exactly once.
"""

import inspect
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum
from string import ascii_uppercase
from typing import Any, NamedTuple

from redis.exceptions import LockError

from lockcourse.crowd.variables import VariableWatch
from lockcourse.exercises.source_lines import raising_line
from locklab.drawing.vocabulary import LOCK_KEYS
from locklab.engine.model.commands import RAISED, RETURNED, Command, Ended, Waiting
from locklab.engine.model.contents import removed_names
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import first_lines, shortened
from locklab.engine.model.schedule import TIME
from locklab.engine.model.trace import Trace
from locklab.engine.model.transitions import Transition, Turn, matches, written_keys
from locklab.engine.program import Setup
from locklab.engine.replay import simulate
from locklab.engine.run_once import SharedLockHeld, run_once
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.runtime.process import call

Handler = Callable[[Me], Any]
Summary = Callable[[Lab], object]

#: Enough for 16 requests to take turns at two seconds of work, polling at redis-py's default rate.
MAX_STEPS = 4_000
#: A trace omits what a worker does before its first step, so even the first request sleeps first.
_LEAD_MS = 1
#: More different results or errors than this are counted together.
_MAX_GROUPS = 3
_MAX_PRINTED_LINES, _MAX_LINE_LENGTH = 40, 200
DEFAULT_NOUN = "build"


class Status(Enum):
    ANSWERED = "returned"
    FAILED = "failed with"
    UNFINISHED = "did not finish"


class Span(NamedTuple):
    """One call of `me.work`. `is_locked` says whether its request then held a Redis lock."""

    start_ms: int
    end_ms: int
    is_locked: bool


@dataclass(eq=False)
class Request:
    """One row of the picture. Between its arrival and its end, a request either works or waits.

    Attributes:
        end_ms: when it finished, or else when the simulation stopped.
        work: includes that of its threads, which can go on after its end.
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
        printed: the first lines that they printed, each with its time and its request.
        was_restarted: whether a `threading.Lock` kept the requests from running only once.
        shared: the names of the Python variables that they changed.
        summary: the caller's description of the final data, or "".
    """

    requests: list[Request]
    expiries_ms: list[int]
    warning: str
    printed: list[str]
    was_restarted: bool
    shared: list[str] = field(default_factory=list)
    summary: str = ""

    @property
    def spans(self) -> list[Span]:
        return [span for request in self.requests for span in request.work]

    @property
    def end_ms(self) -> int:
        return max([each.end_ms for each in self.requests] + [each.end_ms for each in self.spans])

    @property
    def is_partly_locked(self) -> bool:
        """Whether some of the work is under a lock, and some outside it."""
        return len({span.is_locked for span in self.spans}) == 2

    def totals(self, noun: str | None) -> list[str]:
        """Sum up the work and the waiting. `noun` names one call of `me.work`, such as "build"."""
        work = f"{_total_time(self.spans)} of work"
        if noun:
            work = f"{_counted(len(self.spans), noun)}, {work}"
        if self.is_partly_locked:
            locked = [span for span in self.spans if span.is_locked]
            work += f" ({_total_time(locked)} under the lock)"
        if self.warning:
            return [f"INCOMPLETE: {work} so far"]
        durations = [request.end_ms - request.arrival_ms for request in self.requests]
        average = sum(durations) / len(durations)
        return [
            work,
            f"Time taken: {seconds(average)} on average, {seconds(max(durations))} at most",
        ]

    def hint(self, noun: str | None) -> str:
        """Explain a total that may surprise the reader, or return ""."""
        if self.warning:
            return ""
        if self.was_restarted:
            return (
                "A threading.Lock has no effect across servers. The requests were restarted to "
                "show that, so do not trust your Python variables. Use me.redis.lock()."
            )
        if not self.spans and any(each.end_ms > each.arrival_ms for each in self.requests):
            return "A sleep counts as waiting. For slow work, call me.work(seconds)."
        if noun == DEFAULT_NOUN and any(len(each.work) > 1 for each in self.requests):
            return f"Each call of me.work() counts as one {noun}."
        return ""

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


def sharing_note(runs: Iterable[Run]) -> str:
    """Say which variables the requests share, or return "". Counting in one is no mistake.

    The note covers all runs, because one that only reads a cache depends on the one that filled it.
    """
    by_run = [run.shared for run in runs]
    shared = sorted({name for names in by_run for name in names})
    if not shared:
        return ""
    noun = "variables" if shared[1:] else "variable"
    note = (
        f"These requests share the Python {noun} {shortened(', '.join(map(repr, shared)), 60)}. "
        "Real servers would not: each process would have its own copy."
    )
    if any(by_run[:-1]):
        note += " Each panel also starts with the values that the previous one left."
    return note


def seconds(ms: float) -> str:
    """Format a duration, with a second decimal only below one second.

    >>> seconds(32_000), seconds(1_625), seconds(40)
    ('32 s', '1.6 s', '0.04 s')
    """
    return f"{round(ms / 1000, 1 if ms >= 1000 else 2):g} s"


def _total_time(spans: list[Span]) -> str:
    return seconds(sum(span.end_ms - span.start_ms for span in spans))


def _counted(count: int, noun: str) -> str:
    """Put a number before a regular English noun.

    >>> _counted(1, "query"), _counted(16, "query"), _counted(2, "fetch"), _counted(0, "delay")
    ('1 query', '16 queries', '2 fetches', '0 delays')
    """
    if count == 1:
        return f"1 {noun}"
    if re.search("[^aeiou]y$", noun):
        return f"{count} {noun[:-1]}ies"
    return f"{count} {noun}{'es' if noun.endswith(('s', 'x', 'ch', 'sh')) else 's'}"


def send_requests(
    handler: Handler,
    count: int,
    per_second: float,
    setup: Setup | None,
    summary: Summary | None = None,
) -> Run:
    """Run `handler` once for each request, all against the same stores."""
    _validate(handler, count, per_second)
    arrivals_ms = {
        name: round(1000 * index / per_second) for index, name in enumerate(ascii_uppercase[:count])
    }

    def request(me: Me) -> str:
        me.sleep((_LEAD_MS + arrivals_ms[me.name]) / 1000)
        return repr(call(handler, me))  # now, because a later request may change the object

    final_data = ""

    def summarize(lab: Lab) -> None:
        nonlocal final_data
        if summary and (value := summary(lab)) is not None:
            final_data = shortened(str(value), _MAX_LINE_LENGTH).rstrip(".")

    names, was_restarted = "".join(arrivals_ms), False
    watch = VariableWatch(handler)
    try:
        trace = run_once(
            request,
            workers=names,
            setup=setup,
            check=summarize,
            moves_max=MAX_STEPS,
            observe=watch.look,
        )
    except SharedLockHeld:  # Restarting the holder frees it, as if each request had its own.
        trace = simulate(request, workers=names, setup=setup, check=summarize, moves_max=MAX_STEPS)
        was_restarted = True
    locks = _lock_keys(trace)
    requests = _requests(trace, arrivals_ms, locks)
    shared = [] if was_restarted else sorted(watch.changed)
    expiries_ms = _expiries_ms(trace, locks)
    if warning := _warning(trace):
        final_data = ""  # An unfinished request could still change it.
    return Run(requests, expiries_ms, warning, _printed(trace), was_restarted, shared, final_data)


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


def _requests(trace: Trace, arrivals_ms: dict[str, int], locks: set[str]) -> list[Request]:
    last_ms = trace.steps[-1].at_ms - _LEAD_MS
    requests = {name: Request(at_ms, max(at_ms, last_ms)) for name, at_ms in arrivals_ms.items()}
    # A daemon thread's work stops when its process exits.
    exits_ms = {turn.worker: now_ms for now_ms, turn, _ in _turns(trace) if turn.ended}
    for now_ms, turn, held in _turns(trace):
        request = requests[turn.worker]
        for thread, pending in turn.ran.items():
            match thread, pending:
                case _, Waiting(ms=int(ms), why="works"):
                    end_ms = min(now_ms + ms, exits_ms.get(turn.worker, last_ms))
                    request.work.append(Span(now_ms, end_ms, bool(held & locks)))
                case 1, Ended(how, value) if how == RETURNED:
                    request.end_ms, request.status = now_ms, Status.ANSWERED
                    request.detail = shortened(value, 60)
                case 1, Ended(how, error=error, reason=reason) if how == RAISED:
                    request.end_ms, request.status = now_ms, Status.FAILED
                    request.detail = shortened(reason, 160) + _place(error)
    return list(requests.values())


def _place(error: BaseException | None) -> str:
    """Quote the reader's line that failed, unless the failure is part of their design."""
    line = raising_line(error) if error else None
    if not line or isinstance(error, LockError) or line.text.split()[0] == "raise":
        return ""
    return f" ({line.label}: {shortened(line.text.strip(), 80)})"


def _turns(trace: Trace) -> Iterator[tuple[int, Turn, set[str]]]:
    """Yield the time of each turn, the turn, and the claimed keys that its request still holds."""
    claims: set[tuple[str | None, str]] = set()
    for step in trace.steps:
        claims |= {(step.move.worker, key) for key in _claimed_keys(step.transition)}
        claims = {(worker, key) for worker, key in claims if key in step.transition.after}
        for turn in step.transition.turns:
            held = {key for worker, key in claims if worker == turn.worker}
            yield step.at_ms - _LEAD_MS, turn, held


def _claimed_keys(transition: Transition) -> set[str]:
    """Return the keys that a step sets with NX, or that it sets and that are named like a lock."""
    match transition.command:
        case Command(argvs, store="redis"):
            is_nx = any(word.upper() in (b"NX", b"SETNX") for argv in argvs for word in argv)
            keys = transition.overwritten_keys.union(written_keys(transition))
            return {key for key in keys if is_nx or matches(key, LOCK_KEYS)}
    return set()


def _lock_keys(trace: Trace) -> set[str]:
    """Return the claimed keys whose holder works or waits, unlike one that only fills a cache."""
    return {
        key
        for _, turn, held in _turns(trace)
        if any(isinstance(pending, Waiting) for pending in turn.ran.values())
        for key in held
    }


def _expiries_ms(trace: Trace, locks: set[str]) -> list[int]:
    return [
        step.at_ms - _LEAD_MS
        for step in trace.steps
        if step.move.kind == TIME
        for key in removed_names(step.transition.before, step.transition.after)
        if key in locks or matches(key, LOCK_KEYS)
    ]


def _printed(trace: Trace) -> list[str]:
    lines = [
        f"{now_ms / 1000:7.3f} s  {turn.worker}: {shortened(line, _MAX_LINE_LENGTH)}"
        for now_ms, turn, _ in _turns(trace)
        for event in turn.events
        if event.printed
        for line in event["text"].splitlines()
    ]
    return first_lines(lines, _MAX_PRINTED_LINES)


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
