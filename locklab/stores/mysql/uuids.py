"""Make UUID() reproducible, in statements and in column defaults.

UUID() cannot be seeded, but RAND() can. Each call is therefore replaced with an expression that
formats a hash of RAND() as a UUID. The values are distinct for each row, but not ordered by time.

Known gap: if SQL generates two UUIDs, the search does not try both ways in which they could sort,
and a program cannot read a creation time from one.
"""

import random
from collections.abc import Collection

from locklab.sql import Statement, outline

_SEEDED_UUID = (
    "INSERT(INSERT(INSERT(INSERT(LEFT(SHA2(RAND(), 256), 32), "
    "21, 0, '-'), 17, 1, '-8'), 13, 1, '-4'), 9, 0, '-')"
)
#: Lists the tables in which a default has been replaced.
TABLES_WITH_UUID_DEFAULT = """
SELECT DISTINCT LOWER(table_name) FROM information_schema.columns
WHERE table_schema = DATABASE() AND column_default LIKE '%sha2(rand()%'
"""


def with_seeded_uuids(statement: Statement) -> Statement:
    """Replace the calls of UUID(), except in views and stored programs, which run unseeded."""
    calls = statement.calls_without_arguments("uuid")
    if not calls or (statement.verb in ("CREATE", "ALTER") and "table" not in statement.words[:4]):
        return statement
    text = statement.rewrite((index, index + 3, _SEEDED_UUID) for index in calls)
    return outline(text, statement.dialect)


def seed_statement(seed: str) -> str:
    """Return the SQL that determines a session's next UUIDs."""
    first, second = random.Random(seed).sample(range(1 << 30), 2)
    return f"SET rand_seed1 = {first}, rand_seed2 = {second}"


def may_use_default(statement: Statement, tables: Collection[str]) -> bool:
    """Whether a statement may evaluate a column default of one of these tables."""
    uses_defaults = statement.verb in ("INSERT", "REPLACE") or statement.contains("default")
    return uses_defaults and not statement.names.isdisjoint(tables)
