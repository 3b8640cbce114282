"""A scratch database or schema on the user's PostgreSQL server, and a login confined to it."""

import contextlib
import secrets
import sys
from dataclasses import replace

from psycopg.conninfo import make_conninfo

from locklab.engine.model.errors import LabkitError
from locklab.stores.postgresql.backend import Backend, QueryError
from locklab.stores.postgresql.privileges import SCRATCH_NAME, excess_privilege, guarded
from locklab.stores.postgresql.server import URL, PostgresServer
from locklab.stores.server_process import ServerGone, random_password

#: An advisory lock of this class tells other processes that a name is in use.
_LOCK_CLASS = 7215
#: Our objects, with the statements that drop them. A role must be dropped last.
_OBJECTS = f"""
SELECT format(command, name) FROM (
    SELECT 1, nspname, nspowner, 'DROP SCHEMA IF EXISTS %I CASCADE' FROM pg_namespace
    UNION ALL SELECT 2, datname, datdba, 'DROP DATABASE IF EXISTS %I (FORCE)' FROM pg_database
    WHERE datname ~ '_tmp_'
    UNION ALL SELECT 3, rolname, oid, 'DROP ROLE IF EXISTS %I' FROM pg_roles
    WHERE rolname ~ '_tmp_'
) objects (step, name, owner, command)
WHERE name ~ '{SCRATCH_NAME}' AND pg_has_role(owner, 'MEMBER')
"""
_ABANDONED = f"""NOT EXISTS (SELECT FROM pg_locks
WHERE locktype = 'advisory' AND classid = {_LOCK_CLASS} AND objid = hashtext(name)::oid)"""


class Scratch:
    """The strongest isolation that the account in the URL allows.

    In order of preference: a temporary role in a scratch database, the account itself in a scratch
    database, or the account itself in a scratch schema.

    Attributes:
        login: the server, with the role that runs schema files and workers.
        database: the scratch database, or "" for the database in the URL.
        schema: the schema for the tables.

    Raises:
        LabkitError: if none of the three protects the user's data.
    """

    def __init__(self, server: PostgresServer) -> None:
        self._name = self.schema = f"labkit_tmp_{secrets.token_hex(6)}"
        self.login = self._server = server
        self.database = ""
        self._owner = Backend(server, "", "pg_catalog")
        try:
            self._owner.run_sql(
                "SET idle_session_timeout = 0; "
                f"SELECT pg_advisory_lock({_LOCK_CLASS}, hashtext('{self._name}'))"
            )
            with contextlib.suppress(QueryError):  # Another process may be doing the same.
                _drop(self._owner, _ABANDONED)
            self._confine()
        except BaseException:
            self.remove()
            raise

    @property
    def is_isolated(self) -> bool:
        """Whether the login is a temporary role that owns the scratch database and nothing else."""
        return self.login is not self._server and self.schema == "public"

    def schema_statement(self, sql: str) -> str:
        """A schema statement in the form in which the login can run it safely."""
        return sql if self.is_isolated else guarded(sql, self.schema)

    def remove(self) -> None:
        """Drop the schema, the database and the temporary role."""
        try:  # Ctrl-C may have interrupted the first connection, so use a new one.
            with contextlib.closing(Backend(self._server, "", "pg_catalog")) as session:
                _drop(session, f"name = '{self._name}'")
        except (QueryError, ServerGone) as error:
            print(f"Could not remove {self._name}; the next run retries: {error}", file=sys.stderr)
        finally:
            self._owner.close()

    def _confine(self) -> None:
        cause = ""
        for with_role in (True, False):
            try:
                self._create_database(with_role=with_role)
                break
            except (QueryError, ServerGone) as error:
                cause = error.message if isinstance(error, QueryError) else error.detail
                _drop(self._owner, f"name = '{self._name}'")
        with contextlib.closing(Backend(self.login, self.database, "pg_catalog")) as session:
            excess = excess_privilege(session, self.schema) if cause else None
        if excess:
            raise LabkitError(
                f"{URL}: the account {excess}, and Lock Lab could not isolate your SQL in a "
                f"temporary {'role' if self.database else 'database'} ({cause}). Nothing was run. "
                f"Unset {URL} to use a private server, or create this role and database as an "
                "administrator and put them in the URL:\n"
                "  CREATE ROLE locklab LOGIN CREATEDB PASSWORD 'choose a password';\n"
                "  CREATE DATABASE locklab OWNER locklab;"
            )

    def _create_database(self, *, with_role: bool) -> None:
        name, login, owner = self._name, self._server, ""
        if with_role:
            password = random_password()
            self._owner.run_sql(
                f"CREATE ROLE {name} LOGIN PASSWORD '{password}'; GRANT {name} TO CURRENT_USER"
            )
            login = replace(login, url=make_conninfo(login.url, user=name, password=password))
            owner = f"OWNER {name}"
        # Unlike template1, template0 has no extensions that reach other databases.
        self._owner.run_sql(f"CREATE DATABASE {name} TEMPLATE template0 {owner}")
        with contextlib.closing(Backend(login, name, "pg_catalog")) as session:
            # Before PostgreSQL 15, the owner of a database does not own its public schema.
            owns_public = session.run_sql(
                f"REVOKE ALL ON DATABASE {name} FROM PUBLIC; SELECT nspname FROM pg_namespace "
                "WHERE nspname = 'public' AND pg_has_role(nspowner, 'USAGE')"
            )[1]
        self.login, self.database = login, name
        self.schema = "public" if owns_public else name


def _drop(session: Backend, condition: str) -> None:
    for (command,) in session.run_sql(f"{_OBJECTS} AND {condition} ORDER BY step")[0]:
        session.run_sql(str(command))
