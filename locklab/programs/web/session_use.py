"""Read from a request's commands what it has loaded as its session, and what it has saved."""

import itertools
import math
from collections.abc import Iterable, Iterator
from typing import Any

from locklab.engine.model import resp
from locklab.engine.model.commands import Command, Pending, Reply
from locklab.engine.model.timestamps import DAY_S
from locklab.engine.search.time_experiments import postponed
from locklab.stores.sql_commands import extract_values
from locklab.web.middleware.saved_session import SavedSession
from locklab.web.middleware.separation import READS, Recording, uses_state
from locklab.web.responses.response import Response

_WRITES = {"SET", "SETEX", "PSETEX", "UPDATE", "INSERT"}


class SessionUse:
    """One run's use of its session. The caller decides which commands are the session's."""

    def __init__(self) -> None:
        self._loaded: list[bytes] = []
        self._saved: list[bytes] = []

    @property
    def changes(self) -> SavedSession:
        return SavedSession.of(self._loaded, self._saved) if self._saved else SavedSession()

    def note(self, command: Command, reply: bytes) -> None:
        if command.name in READS:
            self._loaded += _values_in(resp.decode(reply))
        elif command.name in _WRITES and command.statement:
            self._saved = [value.strip(b"'") for value in extract_values(command.argvs[0])]
        elif command.name in _WRITES:
            self._saved = list(command.argvs[0][2:])


def with_flash(
    response: Response, session: Recording, steps: Iterable[tuple[Pending, Reply]]
) -> Response:
    """Add the flash message of a request whose session is in the search.

    Its lasting data is compared where it is stored, because another request may overwrite it.
    """
    use = SessionUse()
    for sent, reply in steps:
        if isinstance(sent, Command) and isinstance(reply, bytes) and uses_state(sent, session):
            use.note(sent, reply)
    changes = use.changes
    spent = "" if changes.unreadable else changes.spent
    return response.with_session(SavedSession(changes.flash, spent=spent, is_shared=True))


def renewed(command: Command, reply: bytes, now_ms: int) -> bytes:
    """Move the times in a session's row past the present, so that its user stays logged in."""
    days = math.ceil(now_ms / (DAY_S * 1_000)) if command.statement else 0
    return postponed(reply, itertools.repeat(days))


def _values_in(reply: Any) -> Iterator[bytes]:
    if isinstance(reply, list):
        for item in reply:
            yield from _values_in(item)
    elif isinstance(reply, bytes):
        yield reply
