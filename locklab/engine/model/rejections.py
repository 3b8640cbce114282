"""Recognize the errors with which a server rejects a command as unknown or malformed.

Such an error suggests that the program was written for another server or schema. Errors that belong
to normal operation, such as a duplicate key, a deadlock or NOSCRIPT, are not rejections.
"""

import re
from typing import NamedTuple

from locklab.engine.model.sql_errors import SqlError
from locklab.sql import Statement

_REDIS_ERRORS = re.compile(
    r"ERR (syntax error|unknown .*command|unsupported option|wrong number (of|or type of) arg"
    r"|number of keys can't|function not found|.* are not compatible"
    r"|(user_\w+:\d+: )?script attempted to"
    r"|.* not allowed from script|[\w ]* shebang|invalid stream ID|invalid condition"
    # Errors of the Lua compiler and interpreter, but not those that a script raises on purpose.
    r"|error compiling function"
    r"|(error running script .*|user_function:\d+: )(error loading code|attempt to |bad argument))"
    r"|.*command arguments must be strings",
    re.IGNORECASE,
)
#: Syntax error or access rule violation, feature not supported, invalid catalog or schema name.
_SQLSTATE_CLASSES = ("42", "0A", "3D", "3F")
#: "Already exists" is in class 42, but is the normal result of losing a race to create an object.
_DUPLICATE_OBJECT_STATES = {"42S01", "42S21", "42P06", "42P07", "42701", "42710"}
#: MySQL and MariaDB errors whose SQLSTATE is in another class, mostly the generic HY000.
_MYSQL_ERRORS = {
    "1052",  # ER_NON_UNIQ_ERROR
    "1054",  # ER_BAD_FIELD_ERROR, whose SQLSTATE we miss if a warning comes first
    "1093",  # ER_UPDATE_TABLE_USED
    "1111",  # ER_INVALID_GROUP_FUNC_USE
    "1136",  # ER_WRONG_VALUE_COUNT_ON_ROW
    "1191",  # ER_FT_MATCHING_KEY_NOT_FOUND
    "1193",  # ER_UNKNOWN_SYSTEM_VARIABLE
    "1210",  # ER_WRONG_ARGUMENTS
    "1221",  # ER_WRONG_USAGE
    "1222",  # ER_WRONG_NUMBER_OF_COLUMNS_IN_SELECT
    "1241",  # ER_OPERAND_COLUMNS
    "1267",  # ER_CANT_AGGREGATE_2COLLATIONS
    "1273",  # ER_UNKNOWN_COLLATION
    "1298",  # ER_UNKNOWN_TIME_ZONE
    "1364",  # ER_NO_DEFAULT_FOR_FIELD
    "4161",  # ER_UNKNOWN_DATA_TYPE (MariaDB)
}
#: SQLite uses one code for these errors and many others, so only the message identifies them.
_SQLITE_ERRORS = re.compile(
    r"syntax error|no such (table|column|function|collation)|has no column|unrecognized token"
    r"|incomplete input|wrong number of arguments|ambiguous column|values were supplied"
)
#: Variables that only some servers have. Reading one is a way to detect the server's features.
_PROBED_VARIABLES = {
    *("tx_isolation", "transaction_isolation", "tx_read_only", "transaction_read_only"),
    *("query_cache_size", "query_cache_type", "aurora_version", "wsrep_on"),
}


class Rejection(NamedTuple):
    """A rejected command and the server's error message, both formatted for display."""

    command: str
    error: str
    is_sql: bool = False


def is_redis_rejection(error: str) -> bool:
    return _REDIS_ERRORS.match(error) is not None


def sql_rejection(statement: Statement, reply: bytes) -> Rejection | None:
    """Return the rejection in a database's RESP-encoded reply, if it is one."""
    if reply[:1] != b"-" or _is_feature_probe(statement):
        return None
    error = SqlError.from_reply(reply)
    number, state, message = error.number, error.sqlstate, error.message
    if (
        number in _MYSQL_ERRORS
        or (state.startswith(_SQLSTATE_CLASSES) and state not in _DUPLICATE_OBJECT_STATES)
        or (error.code == "SQLITE_ERROR" and _SQLITE_ERRORS.search(message))
    ):
        # After a deadlock, MySQL reports the lost savepoint with the code of an unknown function.
        if number == "1305" and statement.verb in ("ROLLBACK", "RELEASE"):
            return None
        return Rejection(statement.display(), f"{message} (error {number or state})", is_sql=True)
    return None


def _is_feature_probe(statement: Statement) -> bool:
    names = {variable.lstrip("@").rpartition(".")[2] for variable in statement.variables}
    return statement.verb == "SELECT" and not statement.sources and bool(names & _PROBED_VARIABLES)
