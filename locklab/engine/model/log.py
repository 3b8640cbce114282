"""What an external program logs: the lines that it appends to files, or that its server prints."""

from dataclasses import dataclass
from typing import NamedTuple

#: Takes the place of a file's name for the lines that a request's server prints.
SERVER_OUTPUT = ""
#: Takes the place of a file's name for the emails that the checker keeps from being sent.
CAPTURED_EMAILS = "captured-emails"


class LogLine(NamedTuple):
    """A line in comparable form.

    Attributes:
        lookup: the key or table that the program has just read, unless it goes on to use it again.
    """

    file: str
    text: str
    lookup: str = ""


class Email(NamedTuple):
    """An email that a program has logged or printed, without times and tokens.

    Attributes:
        file: where it was logged, or None if a script printed it.
        is_mime: whether it has a MIME-Version header. If not, `body` may include unrelated lines.
    """

    subject: str
    recipients: tuple[str, ...]
    body: str
    file: str | None
    is_mime: bool

    def __str__(self) -> str:
        recipients = f" to {', '.join(self.recipients)}" if self.recipients else ""
        return f'the email "{self.subject}"{recipients}'


@dataclass(frozen=True, slots=True)
class Log:
    """One run's lines, and the conflicts that may explain them.

    Attributes:
        refusals: each kind of request that was refused, and how many lines precede its refusal.
        fills: the keys and tables in which it found nothing, and then stored something after
            reading other data, as in a cache.
    """

    lines: tuple[LogLine, ...] = ()
    refusals: tuple[tuple[str, int], ...] = ()
    fills: tuple[str, ...] = ()
