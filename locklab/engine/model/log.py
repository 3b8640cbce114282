"""What an external program logs: the lines that it appends to files, or that its server prints."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

#: Takes the place of a file's name for the lines that a request's server prints.
SERVER_OUTPUT = ""


class LogLine(NamedTuple):
    """A line in comparable form.

    Attributes:
        lookup: the key or table that the program has just read, unless it goes on to use it again.
    """

    file: str
    text: str
    lookup: str = ""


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
