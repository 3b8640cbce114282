"""Ask a MySQL or MariaDB server what an account can change outside the scratch databases."""

import contextlib
import re
import secrets
from collections.abc import Iterator

from pymysql.constants import ER

from locklab.stores.mysql.backend import Backend, QueryError
from locklab.stores.mysql.dialect import quoted
from locklab.stores.mysql.server import MariaServer

_GRANT = re.compile(
    r"GRANT (?P<privileges>.+?) ON (?P<scope>.+?) TO (?P<grantee>(?:`[^`]*`|'[^']*'|\S)+)"
)
_SCRATCH_SCOPE = re.compile(r"`labkit\\*_[^`]*`\.")
_READ_ONLY = {
    "BINLOG MONITOR",
    "PROCESS",
    "REPLICATION CLIENT",
    "SELECT",
    "SHOW DATABASES",
    "SHOW VIEW",
    "USAGE",
}
_VIRTUAL_DATABASES = {"information_schema", "performance_schema"}
_WRITES = ("DELETE FROM {}", "UPDATE {} SET a = 1", "INSERT INTO {} VALUES ()")


def excess_privileges(login: MariaServer) -> dict[str, str]:
    """Map each privilege that reaches beyond the scratch databases to the SQL that removes it.

    Raises:
        QueryError: if the server does not list privileges, as with --skip-grant-tables.
    """
    excess: dict[str, str] = {}
    with contextlib.closing(Backend(login)) as session:
        session.run_sql("SET sql_mode = '', sql_quote_show_create = 1")
        for line in _grants(session, is_mariadb="MariaDB" in login.name):
            grant = _GRANT.match(line)  # The rest of the line may contain a password hash.
            if grant is None:
                if "WITH ADMIN OPTION" in line:
                    membership = line.removeprefix("GRANT ").removesuffix(" WITH ADMIN OPTION")
                    excess[line] = f"REVOKE {membership.replace(' TO ', ' FROM ')};"
                continue
            privileges, scope, grantee = grant.groups()
            if _SCRATCH_SCOPE.match(scope) or set(re.split(", ?", privileges)) <= _READ_ONLY:
                privileges = "GRANT OPTION" if "WITH GRANT OPTION" in line else ""
            if privileges:
                revoke = f"REVOKE {privileges} ON {scope} FROM {grantee};"
                excess[f"{privileges} on {scope}"] = revoke
        return excess or _unlisted_privileges(session)


def affects_everyone(removal: str) -> bool:
    """Whether SQL from `excess_privileges` removes a privilege that every account has."""
    return removal.endswith(" FROM PUBLIC;") or removal.startswith("DELETE FROM mysql.db")


def _grants(session: Backend, *, is_mariadb: bool) -> Iterator[str]:
    """The grants of the account and of every role that it can activate."""
    roles = ["ALL"]
    if is_mariadb:  # Only one role can be active at a time.
        granted = session.run_sql(
            "SELECT role_name FROM information_schema.applicable_roles "
            "WHERE grantee = CURRENT_USER()"
        )[0]
        roles = [quoted(role) for (role,) in granted]
    yield from (line for (line,) in session.run_sql("SHOW GRANTS")[0])
    for role in roles:
        session.run_sql(f"SET ROLE {role}")
        yield from (line for (line,) in session.run_sql("SHOW GRANTS")[0])


def _unlisted_privileges(session: Backend) -> dict[str, str]:
    """SHOW GRANTS omits rows of mysql.db that apply through an empty user or a host pattern."""
    return {
        f"write access to {quoted(name)}": (
            f"DELETE FROM mysql.db WHERE User = '' AND {session.literal(name)} LIKE Db; "
            "FLUSH PRIVILEGES;"
        )
        for (name,) in session.run_sql("SHOW DATABASES")[0]
        if name not in _VIRTUAL_DATABASES
        and not name.startswith("labkit_")
        and _can_write(session, name)
    }


def _can_write(session: Backend, database: str) -> bool:
    """The server checks privileges first, so "no such table" means that a write is allowed."""
    missing_table = f"{quoted(database)}.labkit_{secrets.token_hex(6)}"
    for write in _WRITES:
        try:
            session.run_sql("EXPLAIN " + write.format(missing_table))
        except QueryError as error:
            if error.code == ER.NO_SUCH_TABLE:
                return True
    return False
