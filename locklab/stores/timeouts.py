"""PostgreSQL's timeouts in virtual time, and the error replies for cancelled statements.

The server's own timeouts are disabled, so that results do not depend on machine speed. A `SET
LOCAL` of a timeout is redirected to a custom setting, which has the same scope but no effect.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from locklab.engine.model.commands import Argv, SqlText, statement_of
from locklab.engine.model.errors import LabkitError
from locklab.sql import POSTGRESQL, parse
from locklab.stores.postgresql.dialect import in_transaction_after
from locklab.stores.sql_commands import encode_error

DEADLOCK = encode_error("DeadlockDetected", "40P01", "deadlock detected")
TERMINATED = encode_error(
    "IdleInTransactionSessionTimeout",
    "25P03",
    "terminating connection due to idle-in-transaction timeout",
)
_LOCK_TIMEOUT = encode_error("LockNotAvailable", "55P03", "canceling statement due to lock timeout")
_STATEMENT_TIMEOUT = encode_error(
    "QueryCanceled", "57014", "canceling statement due to statement timeout"
)

_TIMEOUTS = {"lock_timeout", "statement_timeout", "idle_in_transaction_session_timeout"}
_UNIT_MS = {"": 1, "ms": 1, "s": 1_000, "min": 60_000}


@dataclass(frozen=True, slots=True)
class Timeouts:
    """A session's timeouts in milliseconds. As in PostgreSQL, 0 disables a timeout."""

    lock: int = 0
    statement: int = 0
    idle_in_transaction_session: int = 0

    def after(self, statements: Iterable[Argv]) -> Timeouts:
        """Return the timeouts in effect after these statements. SET LOCAL lasts one transaction."""
        timeouts = self
        for argv in statements:
            if in_transaction_after(argv) is not None:
                timeouts = self
            elif timeout := _timeout_set_by(argv):
                name, ms = timeout
                timeouts = replace(timeouts, **{name.removesuffix("_timeout"): ms})
        return timeouts

    @property
    def wait_timeout(self) -> tuple[int | None, bytes]:
        """How many ms a statement may block (None for no limit), and its reply on timeout.

        PostgreSQL restarts lock_timeout for each lock. Here it covers the statement's whole wait.
        """
        if self.lock and not 0 < self.statement <= self.lock:
            return self.lock, _LOCK_TIMEOUT
        return self.statement or None, _STATEMENT_TIMEOUT


def neutralize_timeout(argv: Argv) -> Argv:
    """Rewrite a statement that sets a timeout so that the server does not enforce it."""
    timeout = _timeout_set_by(argv)
    if timeout is None:
        return argv
    name, ms = timeout
    return argv[0], SqlText.of(parse(f"SET LOCAL labkit.{name} = '{ms}ms'", POSTGRESQL))


def _timeout_set_by(words: Argv) -> tuple[str, int] | None:
    """The name and milliseconds of the timeout that a statement sets, if it sets one."""
    statement = statement_of(words) if words[0] == b"SET" else None
    if not statement or not any(name.endswith("_timeout") for name in statement.names):
        return None
    match statement.words:
        case ("set", "local", _, "=" | "to", _):
            name, token = statement.tokens[2].name, statement.tokens[4]
            value = token.text.strip("'").lower()
            unit = value.lstrip("0123456789")
            if name in _TIMEOUTS and unit != value and unit.strip() in _UNIT_MS:
                return name, int(value.removesuffix(unit)) * _UNIT_MS[unit.strip()]
    raise LabkitError(f"\"{statement}\": write a timeout as in SET LOCAL lock_timeout = '200ms'.")
