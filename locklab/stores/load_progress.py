"""Messages on standard error while SQL files are read and loaded."""

import contextlib
import sys
from collections.abc import Iterable, Iterator
from time import monotonic

from locklab.engine.model.secret_values import without_known_secrets
from locklab.sql.script import ScriptStatement

_INTERVAL_S = 3


def notify(message: str) -> None:
    if sys.stderr:
        with contextlib.suppress(OSError):  # The reader of the pipe may be gone.
            print(without_known_secrets(message), file=sys.stderr, flush=True)


def with_progress[Sql: str](statements: Iterable[Sql], activity: str = "Loading") -> Iterator[Sql]:
    """Yield the statements, and report the position in their file every few seconds."""
    reported = monotonic()
    for sql in statements:
        if isinstance(sql, ScriptStatement) and monotonic() - reported >= _INTERVAL_S:
            notify(f"{activity} {sql.location} ...")
            reported = monotonic()
        yield sql
