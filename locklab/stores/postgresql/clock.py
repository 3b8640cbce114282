"""Make PostgreSQL's date and time functions follow virtual time.

PostgreSQL has no setting that overrides its clock. Calls such as now() are therefore redirected to
functions of the same name in the scratch schema, which read the time from session settings.

Known gap: clock_timestamp() returns the statement's start time, even after a lock wait.
"""

from locklab.engine.model.timestamps import start_s
from locklab.sql import Statement

#: Function -> (return type, setting). "begun" is the transaction's start, "now" the statement's.
_FUNCTIONS = {
    "now": ("timestamptz", "begun"),
    "transaction_timestamp": ("timestamptz", "begun"),
    "current_timestamp": ("timestamptz", "begun"),
    "localtimestamp": ("timestamp", "begun"),
    "current_date": ("date", "begun"),
    "statement_timestamp": ("timestamptz", "now"),
    "clock_timestamp": ("timestamptz", "now"),  # a statement takes no virtual time
}
#: Creates the replacement functions in the current schema.
CREATE_CLOCK_FUNCTIONS = "; ".join(
    f'CREATE FUNCTION "{name}"() RETURNS {sql_type} STABLE LANGUAGE sql AS '
    f"'SELECT to_timestamp(current_setting(''labkit.{setting}'')::float)::{sql_type}'"
    for name, (sql_type, setting) in _FUNCTIONS.items()
)


def set_clock(begun_ms: int, now_ms: int) -> str:
    """Return SQL that sets the transaction and statement start times, given in virtual ms.

    >>> set_clock(0, 10_001)
    'SET labkit.begun = 1767225600.000; SET labkit.now = 1767225610.001'
    """
    return "; ".join(
        f"SET labkit.{name} = {start_s() + ms / 1000:.3f}"
        for name, ms in (("begun", begun_ms), ("now", now_ms))
    )


def with_clock(statement: Statement, schema: str) -> str:
    """Return the SQL with its clock calls redirected to the replacements in `schema`.

    >>> from locklab.sql import POSTGRESQL, parse
    >>> sql = "SELECT 'now()', now() - INTERVAL '1 s', CURRENT_DATE"
    >>> with_clock(parse(sql, POSTGRESQL), "public")
    'SELECT \\'now()\\', public."now"() - INTERVAL \\'1 s\\', public."current_date"()'
    """
    edits = []
    for index, name in statement.clock_calls.items():
        qualified = statement.words[index - 1] == "."
        if name not in _FUNCTIONS or (
            qualified and statement.tokens[index - 2].name != "pg_catalog"
        ):
            continue
        stop = index + 3 if statement.starts_with("( )", at=index + 1) else index + 1
        call = f'{schema}."{name}"()'
        if statement.starts_with("(", at=stop) and statement.starts_with(")", at=stop + 2):
            call = f"CAST({call} AS {_FUNCTIONS[name][0]}({statement.words[stop + 1]}))"
            stop += 3
        if not statement.starts_with("(", at=stop):
            edits.append((index - 2 if qualified else index, stop, call))
    return statement.rewrite(edits)
