"""Read and set the AUTO_INCREMENT counters of tables, which are not transactional."""

import contextlib
import re

from locklab.stores.mysql.backend import Backend, QueryError
from locklab.stores.mysql.catalog import Layout
from locklab.stores.mysql.dialect import quoted

#: The line of table options. The server escapes the line breaks in comments and defaults.
_COUNTER = re.compile(r"^\)[^'\n]* ENGINE=\w+ AUTO_INCREMENT=(\d+)", re.MULTILINE)


def read_counter(session: Backend, layout: Layout) -> int:
    """Return the next ID. On MySQL, information_schema takes several times as long to answer."""
    definition = session.run_sql(f"SHOW CREATE TABLE {quoted(layout.name)}")[0][0][1]
    match = _COUNTER.search(str(definition))
    return int(match[1]) if match else 1


def set_counter(session: Backend, layout: Layout, wanted: int) -> None:
    """Set the next ID, on a session with `RESTORE_SQL_MODE` and without foreign key checks.

    ALTER TABLE is slow, so it is the last resort. Most counters already follow from the rows, and
    an INSERT raises the others even if it is rolled back.
    """
    table, actual = quoted(layout.name), read_counter(session, layout)
    if actual < wanted and layout.engine == "InnoDB":
        insert = f"INSERT INTO {table} ({quoted(layout.auto_increment)}) VALUES ({wanted - 1})"
        # A constraint may reject the other columns' defaults.
        with contextlib.suppress(QueryError):
            session.run_sql(f"BEGIN; {insert}")
        session.run_sql("ROLLBACK")
        actual = read_counter(session, layout)
    if actual != wanted:
        session.run_sql(f"ALTER TABLE {table} AUTO_INCREMENT = {wanted}")
