"""Parse and format schedules such as "A B t A?".

A schedule is one interleaving, written as a sequence of steps (`Move` objects). A capital letter
runs that worker's next command, and a suffix injects a fault or a delay. A lowercase letter
advances virtual time or injects a server fault. `MEANING` lists all kinds of step.

Only the syntax is checked here. Whether a step is enabled is checked during replay.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from locklab.engine.model.errors import ScheduleError

RUN, LOST_REPLY, LOST_REQUEST, CRASH = "", "?", "~", "!"
LATE_REQUEST, LATE_REPLY, LATE_START = "^", "-", "+"
TIME, FAILOVER, EVICTION, DOWN, UP = "t", "f", "e", "d", "u"

#: All kinds of step, in the order that breaks ties between equally good counterexamples.
KINDS = (
    RUN,
    LATE_START,
    LATE_REPLY,
    LATE_REQUEST,
    LOST_REPLY,
    LOST_REQUEST,
    CRASH,
    TIME,
    FAILOVER,
    EVICTION,
    DOWN,
    UP,
)

MEANING = {
    RUN: "the worker's pending command runs",
    LATE_START: "the worker starts or reads its clock late",
    LOST_REPLY: "the server executes the command, the reply is lost",
    LOST_REQUEST: "the request does not arrive in time",
    LATE_REQUEST: "a delayed request finally arrives",
    LATE_REPLY: "the server executes the command, the reply is delayed",
    CRASH: "the process crashes here and never runs again",
    TIME: "time passes to the earliest deadline",
    FAILOVER: "the replica takes over without the most recent write",
    EVICTION: "keys that have a TTL are evicted",
    DOWN: "the Redis server goes down",
    UP: "the Redis server comes back",
}

#: Short explanations of the notation, for the legend next to a schedule.
_LEGEND = {
    LATE_START: "{} starts or reads its clock late",
    LOST_REPLY: "the reply to {} is lost",
    LOST_REQUEST: "{}'s request does not arrive",
    LATE_REQUEST: "{}'s delayed request arrives",
    LATE_REPLY: "the reply to {} is delayed",
    CRASH: "{} crashes",
    TIME: "time passes",
    FAILOVER: "failover",
    EVICTION: "eviction",
    DOWN: "Redis goes down",
    UP: "Redis comes back",
}

#: The faults that `explore(faults=...)` can inject.
FAULTS = tuple(kind for kind in KINDS if kind not in (RUN, LATE_START, TIME))
SERVER_FAULTS = (FAILOVER, EVICTION, DOWN, UP)
#: Steps in which the server executes the pending command immediately.
EXECUTED = (RUN, LATE_REPLY, LOST_REPLY)

_TOKEN = re.compile(r"([A-Z])([1-9][0-9]*)?([?~^!+-])?|([tfedu])")


@dataclass(frozen=True, slots=True)
class Move:
    """One step of a schedule. Time and server steps have no worker. Thread 1 is the main one."""

    kind: str
    worker: str | None = None
    thread: int = 1
    #: Sort key: by position in `KINDS`, then by thread, then by worker.
    rank: tuple[int, int, str] = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        rank = (KINDS.index(self.kind), self.thread, self.worker or "")
        object.__setattr__(self, "rank", rank)

    def __str__(self) -> str:
        return f"{thread_name(self.worker or '', self.thread)}{self.kind}"

    @property
    def is_fault(self) -> bool:
        return self.kind in FAULTS

    @property
    def budgets(self) -> tuple[str, str]:
        """The fault budgets that can pay for this step: per worker ("A!"), then shared ("!")."""
        return f"{self.worker}{self.kind}", self.kind


def thread_name(worker: str, thread: int) -> str:
    """Name a thread: A is worker A's main thread, and A2 is the first thread that it starts."""
    return worker if thread == 1 else f"{worker}{thread}"


class Schedule(tuple[Move, ...]):
    """A sequence of steps. `str()` formats it and `Schedule.parse` parses that text.

    >>> schedule = Schedule.parse("AtB? A2")  # a reply to B is lost; A2 is a thread of A
    >>> print(schedule)
    A t B? A2
    >>> schedule[2]
    Move(kind='?', worker='B', thread=1)
    >>> schedule.faults, schedule.switches
    (1, 2)
    """

    __slots__ = ()

    @classmethod
    def parse(cls, text: str | Iterable[Move]) -> Schedule:
        """Parse a schedule. Spaces are optional, and `#` starts a comment.

        Raises:
            ScheduleError: the syntax is invalid.
        """
        if isinstance(text, str):
            return cls(_parse_steps(text))
        steps = tuple(text) if isinstance(text, Iterable) else (text,)
        if not all(isinstance(move, Move) for move in steps):
            raise ScheduleError(
                f'{text!r} is not a schedule. Write it as a string, such as "A B A B".'
            )
        return cls(steps)

    def __str__(self) -> str:
        return " ".join(map(str, self))

    def __repr__(self) -> str:
        return f"Schedule({str(self)!r})"

    @property
    def legend(self) -> str:
        """Explain each step that is more than a worker's name.

        >>> Schedule.parse("A t B! t").legend
        't = time passes, B! = B crashes'
        """
        return ", ".join(
            f"{move} = {_LEGEND[move.kind].format(thread_name(move.worker or '', move.thread))}"
            for move in dict.fromkeys(self)
            if move.kind != RUN
        )

    @property
    def faults(self) -> int:
        return sum(move.is_fault for move in self)

    @property
    def switches(self) -> int:
        """The number of context switches between workers."""
        workers = [move.worker for move in self if move.worker is not None]
        return sum(a != b for a, b in zip(workers, workers[1:], strict=False))


def _parse_steps(text: str) -> Iterator[Move]:
    for line_number, line in enumerate(text.splitlines(), start=1):
        code = line.split("#", 1)[0]
        position = 0
        while position < len(code):
            if code[position].isspace():
                position += 1
                continue
            match = _TOKEN.match(code, position)
            if match is None:
                raise _syntax_error(code, position, line_number)
            yield _parse_step(match, text)
            position = match.end()


def _parse_step(match: re.Match[str], text: str) -> Move:
    worker, thread, suffix, environment_step = match.groups()
    if environment_step:
        return Move(environment_step)
    number = int(thread or 1)
    if number == 1 and thread:
        raise ScheduleError(
            f'"{match[0]}" in "{text}": the main thread is written {worker}; '
            f"{worker}2 is the first thread that {worker} has started."
        )
    if number > 1 and suffix in (CRASH, LATE_START):
        effect = "a crash ends" if suffix == CRASH else "a late start delays"
        raise ScheduleError(
            f'"{match[0]}" in "{text}": {effect} the whole process with all its threads. '
            f"Write {worker}{suffix}."
        )
    return Move(suffix or RUN, worker, number)


def _syntax_error(code: str, position: int, line_number: int) -> ScheduleError:
    character = code[position]
    line = f"line {line_number}, " if line_number > 1 else ""
    return ScheduleError(
        f'"{character}" is not a valid step ({line}character {position + 1} of '
        f'"{code.strip()}"). {_hint(character, code)}'
    )


def _hint(character: str, code: str) -> str:
    """Explain only the part of the notation that the unexpected character suggests."""
    if re.fullmatch(r"[a-cA-Ct\s]+", code):
        corrected = " ".join("".join(code.split())).upper().replace("T", TIME)
        return f'Workers are capital letters. Did you mean "{corrected}"?'
    if character.islower():
        return 'Workers are capital letters, as in "A B A B".'
    if character in KINDS:
        return f'Write it directly after a worker\'s letter, as in "A{character}".'
    return 'Write one capital letter per step, separated by spaces, as in "A B A B".'
