"""PostgreSQL's timeouts in virtual time, and the error replies for cancelled statements.

The server's own timeouts are disabled, so that results do not depend on machine speed. A `SET
LOCAL` of a timeout is redirected to a custom setting, which has the same scope but no effect.

Known gap: a program that reads a timeout setting back from PostgreSQL gets 0.

Known gap: `lock_timeout` covers a statement's whole wait. PostgreSQL restarts it for each lock, so
a request in the queue for a busy row can wait longer there, and then succeed.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from locklab.engine.model.commands import Argv, SqlText, statement_of
from locklab.sql import POSTGRESQL, parse
from locklab.stores.postgresql.settings import TIMEOUTS, Setting, without_timeout
from locklab.stores.sql_commands import BoundStatement, encode_error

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


@dataclass(frozen=True, slots=True)
class Timeouts:
    """A session's timeouts in milliseconds. As in PostgreSQL, 0 disables a timeout."""

    lock: int = 0
    statement: int = 0
    idle_in_transaction_session: int = 0

    def after(self, settings: Iterable[Setting]) -> Timeouts:
        """Return the timeouts in effect after these assignments."""
        timeouts = self
        for setting in settings:
            if setting.name in TIMEOUTS:
                name, ms = setting.name.removesuffix("_timeout"), setting.milliseconds
                timeouts = replace(timeouts, **{name: getattr(self, name) if ms is None else ms})
        return timeouts

    @property
    def wait_timeout(self) -> tuple[int | None, bytes]:
        """How many ms a statement may block (None for no limit), and its reply on timeout."""
        if self.lock and not 0 < self.statement <= self.lock:
            return self.lock, _LOCK_TIMEOUT
        return self.statement or None, _STATEMENT_TIMEOUT


def neutralize_timeout(argv: Argv) -> Argv:
    """Rewrite a statement that sets a timeout so that the server does not enforce it."""
    if argv[0] not in (b"SET", b"RESET", b"SELECT") or statement_of(argv).dialect != POSTGRESQL:
        return argv
    sql = without_timeout(*BoundStatement.of(argv))
    return argv[0], SqlText.of(parse(sql, POSTGRESQL)), *argv[2:]
