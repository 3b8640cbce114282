"""The PostgreSQL store with `ReplayedSessions` in place of its connections."""

from collections.abc import Sequence

from lockcourse.publish.browser.limits import CannotCheck
from lockcourse.publish.browser.pglite.refusals import check_statement
from lockcourse.publish.browser.pglite.sessions import ReplayedSessions
from lockcourse.publish.browser.pglite.workspace import Workspace
from locklab.engine.model.commands import Argv
from locklab.stores.postgresql.store import Database
from locklab.stores.server_store import Committed
from locklab.stores.sessions import HistoryEntry


class PgliteDatabase(Database):
    """Inherits the rules for isolation and timeouts, and every safety check."""

    _sessions_class = ReplayedSessions
    _sessions: ReplayedSessions

    def _open_workspace(self, statements: Sequence[str]) -> Workspace:
        if self._pooled:
            raise CannotCheck("A connection pool needs a real PostgreSQL server.")
        return Workspace(tuple(statements))

    def close(self) -> None:
        """Do nothing, because the store holds no connection."""

    def _reject_unsupported(self, session: str, argv: Argv) -> None:
        super()._reject_unsupported(session, argv)
        check_statement(argv)

    def _read_committed(self, history: tuple[HistoryEntry, ...]) -> Committed:
        """No table lock can block this read."""
        committed: Committed = self._workspace.read()
        return committed

    def _wait_reason(self, session: str) -> str:
        return self._sessions.wait_reason(session)
