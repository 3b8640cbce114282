"""What to write instead, when a Python model uses a habit from PDO, a driver or another database.

External programs never get this advice, because it names the members of `me`.
"""

from collections.abc import Mapping

from locklab.sql import MYSQL, SQLITE, Statement, outline
from locklab.sql.tokens import Kind
from locklab.stores.parameters import markers

_NEW_ID = (
    "On MySQL and MariaDB, use execute(...).lastrowid. On PostgreSQL and SQLite, end the INSERT "
    "with RETURNING id, and use execute(...).value."
)
TRANSACTION = 'Call execute("BEGIN"), and later execute("COMMIT") or execute("ROLLBACK").'
ROWS = "Use .rows for a list of tuples, .fetchone() for one tuple, or .value for a single value."

#: Each key lists attribute names, in lower case and without underscores. "" is for all others.
CONNECTION_HABITS = {
    "begin begintransaction starttransaction transaction commit rollback autocommit": TRANSACTION,
    "lastinsertid insertid insertgetid lastrowid": _NEW_ID,
    "fetchone fetchall fetch rowcount affectedrows": (
        "Use the result of execute(), as in execute(sql).fetchone() or execute(sql).rowcount."
    ),
    "close": "Remove the call, because the connection closes when the worker ends.",
    "": (
        "Send each statement with its values in one call, as in "
        'execute("SELECT * FROM item WHERE id = ?", 1).'
    ),
}
RESULT_HABITS = {
    "rowcount affectedrows numrows count": "Use .rowcount, without parentheses.",
    "lastinsertid insertid lastrowid": _NEW_ID,
    "execute bindvalue bindparam": "The statement has already run. Pass its values to execute().",
    "": ROWS,
}

USE_A_PARAMETER = "pass a value as a parameter"
PYTHON_CLOCK = "compute the time in Python, from datetime.now(), and pass it as a parameter"
#: Each key lists functions that a store refuses.
_FUNCTIONS = {
    "uuid uuid_short uuid_v4 uuid_v7 sys_guid randomblob": "pass me.token() as a parameter",
    "connection_id pg_backend_pid": "pass me.name as a parameter",
    "rand random random_normal": (
        "pass random.random() as a parameter, or me.token() for a unique value"
    ),
    "row_count changes total_changes": "use the .rowcount of the earlier statement's result",
    "found_rows": "send a separate SELECT COUNT(*)",
    "last_insert_id": "use the .lastrowid of the earlier statement's result",
    "last_insert_rowid": "end the INSERT with RETURNING id, and use the result's .value",
    "sleep benchmark pg_sleep pg_sleep_for pg_sleep_until": "call me.sleep(seconds) instead",
    "timeofday age current_time localtime": "use now(), as in now()::time or now() - created_at",
    "'now' 'today' 'tomorrow' 'yesterday'": "use now() or CURRENT_DATE",
    "@": "keep the value in a Python variable, and pass it as a parameter",
}
_SQLITE_CLOCKS = {
    *("date", "time", "datetime", "julianday", "unixepoch", "strftime", "timediff"),
    *("current_date", "current_time", "current_timestamp", "now", "curdate"),
}
#: Each key lists words that identify a setting in a SET statement.
_SETTINGS = {
    "time_zone timezone zone": "remove it, because NOW() and datetime.now() both use UTC here",
    "names charset character client_encoding": "remove it, because the connection uses UTF-8",
    "autocommit": 'remove it, and start each transaction with execute("BEGIN")',
}
_MYSQL_DDL = (
    "auto_increment",
    ") engine",
    "unsigned",
    "tinyint",
    "datetime",
    "on update current_timestamp",
)
#: For a foreign key whose table does not exist.
MISSING_PARENT = (
    "Each table that is named after REFERENCES must be created first, so add it or move it up. "
    "If your workers do not use it, delete the foreign key and the comma before it instead."
)


def _look_up(table: Mapping[str, str], name: str) -> str:
    return next((advice for names, advice in table.items() if name in names.split()), "")


def missing_attribute(owner: str, name: str, habits: Mapping[str, str]) -> AttributeError:
    advice = _look_up(habits, name.lower().replace("_", "")) or habits[""]
    return AttributeError(f"{owner} has no attribute {name!r}. {advice}")


def instead_of(function: str) -> str:
    """Return a clause that says how to replace a server's function, or "@" for a variable."""
    return _look_up(_FUNCTIONS, function) or USE_A_PARAMETER


def instead_of_sqlite(function: str) -> str:
    if function in _SQLITE_CLOCKS:
        return f"{PYTHON_CLOCK}, or use postgres(...) or mysql(...), whose clocks are simulated"
    return instead_of(function)


def instead_of_setting(statement: Statement) -> str:
    """Return a clause that says how to replace a SET statement, or "" if it is not a usual one."""
    if statement.verb != "SET":
        return ""
    words = (word.lstrip("@").rpartition(".")[2] for word in statement.words[1:4])
    return next(filter(None, (_look_up(_SETTINGS, word) for word in words)), "")


def for_rejected_statement(statement: Statement) -> str:
    """Name a likely slip in a statement that the database has rejected, or return "".

    Some of these are valid SQL elsewhere, such as a column named `$id`, so the database decides.
    """
    if len(statement.parts) > 1:
        return "The string contains several statements. Call execute() once for each."
    for token in statement.tokens:
        if token.kind is Kind.WORD and token.text[0] == "$":
            return (
                f"Python does not put variables such as {token.text} into a string. Write ? "
                "there, and pass the value: execute(sql, value)."
            )
    if found := markers(statement):
        return (
            f"The placeholder {found[0].text} has no value. Use one style in a statement: "
            'execute("... ? ...", value) or execute("... :name ...", {"name": value}).'
        )
    if statement.dialect == SQLITE and statement.functions & {"now", "curdate"}:
        return f"SQLite has no such clock: {instead_of_sqlite('now')}."
    if statement.dialect.name == "postgres" and "`" in statement.words:
        return "PostgreSQL does not accept MySQL's backticks. Remove them, or use mysql(...)."
    return ""


def for_mysql_table(sql: str) -> str:
    """Advise on a table definition that PostgreSQL has rejected, if it was written for MySQL."""
    statement = outline(sql, MYSQL)
    has_backticks = any(token.kind is Kind.QUOTED_NAME for token in statement.tokens)
    if not has_backticks and not statement.contains(*_MYSQL_DDL):
        return ""
    return (
        "This is MySQL's dialect, so declare the database with mysql(...). Without a MySQL "
        "server, as on the website, rewrite the table for PostgreSQL: remove the backticks, "
        "UNSIGNED, COLLATE, COMMENT, ON UPDATE CURRENT_TIMESTAMP, each plain KEY, and everything "
        "from ENGINE on. Write BIGSERIAL for an AUTO_INCREMENT column, UNIQUE (...) for a UNIQUE "
        "KEY, TIMESTAMP for DATETIME, INT for TINYINT(1) or INT(11), and TEXT for ENUM."
    )
