"""The events that workers report, which invariants observe and traces display."""

from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any, NamedTuple

from locklab.engine.model.errors import LabkitError
from locklab.engine.model.log import Email


class Output(Enum):
    """What a worker can produce without a command. Each comment shows the text of such a note."""

    EMAIL = auto()  # sends the email "Your receipt" to ana@example.org
    FILE = auto()  # writes report.csv
    TEXT = auto()  # prints "Report built"


class ScheduledTask(NamedTuple):
    """A task that a worker's scheduler has run.

    Attributes:
        number: its position in the schedule, because two tasks may have the same `command`.
        error: why it failed, or "" if it succeeded.
    """

    number: int
    command: str
    error: str


@dataclass(frozen=True, slots=True)
class Event:
    """A worker action other than a command, such as entering a critical section or logging.

    An `implied` event follows from the step's command, so traces do not repeat it. A `printed`
    event is a note that comes from a call of `print`. A note with an `output` stands for something
    that the worker produced outside the stores. If that is an email, `email` has its parts.
    A note with a `task` says how that has ended.
    """

    name: str
    details: tuple[tuple[str, Any], ...] = ()
    thread: int = 1
    implied: bool = field(default=False, repr=False)
    printed: bool = field(default=False, repr=False)
    output: Output | None = field(default=None, repr=False)
    email: Email | None = field(default=None, repr=False, compare=False)
    task: ScheduledTask | None = field(default=None, repr=False, compare=False)

    def __getitem__(self, detail: str) -> Any:
        for name, value in self.details:
            if name == detail:
                return value
        raise LabkitError(
            f'A worker reported the event "{self.name}" without "{detail}". Add it: '
            f'me.event("{self.name}", {detail}=...).'
        )
