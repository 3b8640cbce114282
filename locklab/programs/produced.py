"""Describe the emails, files and text that a program produces in one step, as notes."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from locklab.engine.model.events import Event, Output, ScheduledTask
from locklab.engine.model.log import Email, LogLine

_MAX_PRINTED_LINES, _MAX_LINE_LENGTH = 10, 200


class Produced(NamedTuple):
    """What a program has produced outside the stores in one step.

    Attributes:
        logged: the lines that it appended to files or, as a server, printed.
        written: the files that it created, overwrote or renamed into place, as shell patterns.
        appended: the files that it appended to, unless they are named like logs.
        tasks: the scheduled tasks that have ended.
    """

    logged: tuple[LogLine, ...] = ()
    emails: tuple[Email, ...] = ()
    written: tuple[str, ...] = ()
    appended: tuple[str, ...] = ()
    tasks: tuple[ScheduledTask, ...] = ()

    def notes(self, printed: Sequence[str]) -> Iterator[Event]:
        """An append is only text, because a log can have any name."""
        yield from (_note(f"sends {email}", Output.EMAIL, email) for email in self.emails)
        yield from (_note(f"writes {file}", Output.FILE) for file in self.written)
        yield from (_note(f"appends to {file}", Output.TEXT) for file in self.appended)
        yield from map(_task_note, self.tasks)
        if all(email.file is not None for email in self.emails):
            for line in list(dict.fromkeys(printed))[-_MAX_PRINTED_LINES:]:
                yield _note(f'prints "{line[:_MAX_LINE_LENGTH]}"', Output.TEXT)


def _task_note(task: ScheduledTask) -> Event:
    ending = f"fails: {task.error}" if task.error else "succeeds"
    text = f'the scheduled task "{task.command}" {ending}'
    return Event("note", (("text", text),), implied=not task.error, task=task)


def _note(text: str, output: Output, email: Email | None = None) -> Event:
    return Event(
        "note", (("text", text),), implied=output is Output.TEXT, output=output, email=email
    )
