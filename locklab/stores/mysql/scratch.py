"""A scratch database on the user's MySQL or MariaDB server, and a login confined to it."""

import contextlib
import re
import secrets
import sys
from dataclasses import replace

from locklab.engine.model.errors import LabkitError, NotModelled
from locklab.sql import Statement
from locklab.stores.mysql import data_locks
from locklab.stores.mysql.backend import Backend, QueryError
from locklab.stores.mysql.dialect import ONE_YEAR_S, reject_account_change
from locklab.stores.mysql.privileges import affects_everyone, excess_privileges
from locklab.stores.mysql.server import URL, MariaServer
from locklab.stores.server_process import ServerGone, random_password

PREFIX = "labkit_"
_NAME = re.compile(PREFIX + "[0-9a-f]{12}")
_INDIRECT_SQL = (
    "execute",
    "call",
    "begin not atomic",
    "if",
    "case",
    "loop",
    "while",
    "repeat",
    "for",
)


class Scratch:
    """Reserves a database name and provides the login for schema files and workers.

    Attributes:
        name: the name of the database, and of the temporary account if there is one.
        owner: a connection as the account in the URL. It never runs the user's SQL.
        login: the server, with an account that can only write to scratch databases.

    Raises:
        LabkitError: if there is no such account and none can be created.
    """

    def __init__(self, server: MariaServer) -> None:
        self.name = f"{PREFIX}{secrets.token_hex(6)}"
        self.login = self._server = server
        self.owner = Backend(server, raw=True)
        self._account = ""
        try:
            # The lock tells other processes that the name is in use.
            self.owner.run_sql(f"SET wait_timeout = {ONE_YEAR_S}; DO GET_LOCK('{self.name}', 0)")
            self._confine()
            self._remove_abandoned()
        except BaseException:
            self.remove()
            raise

    def reject_account_access(self, statement: Statement) -> None:
        """Raise `NotModelled` for a schema statement that could change the user's own password."""
        reject_account_change(statement)
        starts = [0, *(index + 1 for index, word in enumerate(statement.words) if word == ";")]
        indirect = any(statement.starts_with(*_INDIRECT_SQL, at=start) for start in starts)
        if not self._account and indirect:
            raise NotModelled(
                f"dynamic SQL and compound statements could change the account in {URL}. "
                f"Write plain statements, or unset {URL}."
            )

    def remove(self) -> None:
        """Drop the database and the temporary account."""
        self.owner.close()  # Ctrl-C may have interrupted it, so use a new connection.
        try:
            with contextlib.closing(Backend(self._server)) as session:
                sessions = session.run_sql(
                    "SELECT id FROM information_schema.processlist "
                    f"WHERE db = '{self.name}' OR user = '{self.name}'"
                )[0]
                for (pid,) in sessions:
                    with contextlib.suppress(QueryError):  # It has just ended.
                        session.run_sql(f"KILL {pid}")
                if session.run_sql(f"SHOW DATABASES LIKE '{self.name}'")[0]:
                    session.run_sql(f"DROP DATABASE IF EXISTS {self.name}")
                if self._account:
                    session.run_sql(f"DROP USER IF EXISTS {self._account}")
        except (QueryError, ServerGone) as error:
            print(f"Could not remove {self.name}; the next run retries: {error}", file=sys.stderr)

    def _confine(self) -> None:
        try:
            excess = excess_privileges(self._server)
        except QueryError as error:
            raise LabkitError(
                f"{URL}: cannot check the account's privileges ({error}). Use a server that "
                f"enforces privileges, or unset {URL} to use a private server."
            ) from error
        if not excess:
            return
        host = self.owner.literal(self.owner.run_sql("SELECT USER()")[0][0][0].rpartition("@")[2])
        try:
            self._create_account(host)
            inherited = excess_privileges(self.login)
        except (QueryError, ServerGone) as error:
            if all(map(affects_everyone, excess.values())):
                raise _public_privileges_error(excess) from error
            cause = error.detail if isinstance(error, ServerGone) else error
            raise LabkitError(
                f"{URL}: the account could change data outside Lock Lab's scratch databases "
                f"(it has {next(iter(excess))}), and Lock Lab could not switch to a temporary "
                f"account ({cause}). Nothing was run. Unset {URL} to use a private server, or "
                "create this account as an administrator and put it in the URL:\n"
                f"  CREATE USER 'locklab'@{host} IDENTIFIED BY 'choose a password';\n"
                f"  GRANT ALL ON `labkit\\_%`.* TO 'locklab'@{host};\n"
                f"  GRANT SELECT ON performance_schema.* TO 'locklab'@{host};\n"
                f"  GRANT PROCESS ON *.* TO 'locklab'@{host};"
            ) from error
        if inherited:
            raise _public_privileges_error(inherited)

    def _create_account(self, host: str) -> None:
        account, password = f"'{self.name}'@{host}", random_password()
        self.owner.run_sql(f"CREATE USER {account} IDENTIFIED BY '{password}'")
        self._account = account
        # In GRANT, an underscore is a wildcard unless MySQL's partial_revokes is on.
        variables = self.owner.run_sql("SHOW VARIABLES LIKE 'partial%'")[0]
        partial_revokes = ("partial_revokes", "ON") in variables
        database = self.name if partial_revokes else self.name.replace("_", r"\_")
        self.owner.run_sql(
            "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, ALTER, INDEX, REFERENCES, "
            "CREATE VIEW, SHOW VIEW, CREATE TEMPORARY TABLES, LOCK TABLES, TRIGGER "
            f"ON `{database}`.* TO {account}; GRANT PROCESS ON *.* TO {account}"
        )
        with contextlib.suppress(QueryError):  # MySQL only, and the owner may lack the privilege
            for table in data_locks.TABLES:
                self.owner.run_sql(f"GRANT SELECT ON performance_schema.{table} TO {account}")
        credentials = {"user": self.name, "password": password, "database": None}
        self.login = replace(self._server, address=self._server.address | credentials)

    def _remove_abandoned(self) -> None:
        """Drop what killed processes left behind, as far as the account is allowed to."""
        for (name,) in self.owner.run_sql("SHOW DATABASES LIKE 'labkit%'")[0]:
            self._drop_if_abandoned(name, f"DATABASE IF EXISTS {name}")
        with contextlib.suppress(QueryError):
            for name, host in self.owner.run_sql("SELECT user, host FROM mysql.user")[0]:
                self._drop_if_abandoned(name, f"USER IF EXISTS {name}@{self.owner.literal(host)}")

    def _drop_if_abandoned(self, name: str, target: str) -> None:
        if _NAME.fullmatch(name) and int(
            self.owner.run_sql(f"SELECT IS_FREE_LOCK('{name}')")[0][0][0]
        ):
            with contextlib.suppress(QueryError):
                self.owner.run_sql(f"DROP {target}")


def _public_privileges_error(privileges: dict[str, str]) -> LabkitError:
    return LabkitError(
        f"{URL}: every account on this server has privileges outside Lock Lab's scratch "
        f"databases, so your SQL could change other data. Nothing was run. Unset {URL} to use a "
        "private server or, if no application relies on these privileges, remove them as an "
        "administrator:\n  " + "\n  ".join(privileges.values())
    )
