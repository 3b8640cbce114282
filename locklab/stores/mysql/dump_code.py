"""Dump the routines, views, triggers and events of the user's database.

Known gap: an account that lacks the TRIGGER privilege sees no triggers, so none are copied.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import pymysql

from locklab.sql import MYSQL, outline
from locklab.sql.statement import literal
from locklab.stores.load_progress import notify
from locklab.stores.mysql.dialect import quoted
from locklab.stores.single_database import without_qualifiers

Query = Callable[[str], Sequence[Any]]
_ROUTINES = "SELECT routine_name FROM information_schema.routines WHERE routine_schema = DATABASE()"
#: For each kind: the query that lists the names, and the column of SHOW CREATE with the SQL.
_KINDS = {
    "FUNCTION": (f"{_ROUTINES} AND routine_type = 'FUNCTION'", 2),
    "PROCEDURE": (f"{_ROUTINES} AND routine_type = 'PROCEDURE'", 2),
    "VIEW": ("SHOW FULL TABLES WHERE Table_type = 'VIEW'", 1),
    "TRIGGER": ("SHOW TRIGGERS", 2),
    "EVENT": (
        "SELECT event_name FROM information_schema.events WHERE event_schema = DATABASE()",
        3,
    ),
}
_TRIGGER_GRANTEES = """
SELECT grantee FROM information_schema.user_privileges WHERE privilege_type = 'TRIGGER' UNION \
SELECT grantee FROM information_schema.schema_privileges WHERE privilege_type = 'TRIGGER' \
AND DATABASE() LIKE table_schema
""".strip()


def dump_stored_code(query: Query) -> Iterator[str]:
    """Yield the definitions. They must follow the rows, so that no trigger fires again."""
    database = query("SELECT DATABASE()")[0][0].lower()
    _report_hidden_triggers(query)
    for kind, (listing, column) in _KINDS.items():
        try:
            rows = [query(f"SHOW CREATE {kind} {quoted(row[0])}")[0] for row in query(listing)]
        except pymysql.Error as error:
            if kind == "TRIGGER":  # Workers would not notice its absence.
                raise
            notify(f"--sql: {kind.lower()}s were not copied ({error.args[-1]}).")
            continue
        for row in _dependencies_first(rows) if kind == "VIEW" else rows:
            if row[column]:
                yield f"SET sql_mode = {literal('' if kind == 'VIEW' else _quoting(row[1]))}"
                yield without_qualifiers(outline(row[column], MYSQL), [database])
            else:
                notify(f"--sql: the {kind.lower()} {row[0]} was not copied (access denied).")


def _report_hidden_triggers(query: Query) -> None:
    """Without the TRIGGER privilege, the server lists no triggers and reports no error."""
    ((current_user, database),) = query("SELECT CURRENT_USER(), DATABASE()")
    user, _, host = current_user.rpartition("@")
    account = f"{literal(user)}@{literal(host)}"
    if (account,) not in query(_TRIGGER_GRANTEES):
        notify(
            "--sql: this account may be unable to see triggers. Hidden triggers are not copied, "
            "so the verdict ignores their effects. If the database has any, run as an "
            f"administrator: GRANT TRIGGER ON {quoted(database)}.* TO {account};"
        )


def _quoting(sql_mode: str) -> str:
    """Keep the modes that parsing needs. The other server may not know the rest."""
    modes = ("ANSI_QUOTES", "NO_BACKSLASH_ESCAPES", "IGNORE_SPACE")
    return ",".join(mode for mode in modes if mode in sql_mode)


def _dependencies_first(views: Sequence[Any]) -> Iterator[Any]:
    remaining = {view[0].lower(): view for view in views}

    def visit(name: str) -> Iterator[Any]:
        if view := remaining.pop(name, None):
            for other in sorted(outline(view[1], MYSQL).names):
                yield from visit(other)
            yield view

    for name in list(remaining):
        yield from visit(name)
