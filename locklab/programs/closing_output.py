"""Collect the lines with which a program reports its result, such as "OK" or "busy".

They only show whether a refused program claimed to succeed.
"""

from collections.abc import Iterable

from locklab.engine.invariants.serial.outcome.conflicts import is_refusal
from locklab.engine.model.commands import Command, Pending, Reply
from locklab.engine.model.value_guesses import IN_CLOSING_LINE
from locklab.programs.markers import MARKER_PREFIX

_MAX_LINES = 8


class ClosingOutput:
    """The last lines since a program's first refusal or, without one, since its first reply."""

    def __init__(self) -> None:
        self.has_lost_reply = False
        self.lines: tuple[str, ...] = ()
        self._has_reply = self._was_refused = False

    def add_lines(self, lines: Iterable[str]) -> None:
        if self._has_reply:
            masked = (IN_CLOSING_LINE.sub("#", line) for line in lines if MARKER_PREFIX not in line)
            self.lines = (*self.lines, *masked)[-_MAX_LINES:]

    def add_reply(self, pending: Pending, reply: Reply) -> None:
        self._has_reply = True
        self.has_lost_reply |= not isinstance(reply, bytes | None)
        if self._was_refused or not isinstance(pending, Command):
            return
        if isinstance(reply, bytes) and is_refusal(pending, reply):
            self.lines, self._was_refused = (), True
