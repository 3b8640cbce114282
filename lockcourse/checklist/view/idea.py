"""The idea of a long listing: the few lines of SQL in its pattern's commands.txt.

Those are the statements of code.py. A framework's listing can work differently, and the SQL would
then describe another fix, so it is shown only if both have the same tables, columns and row locks.
The page gets this module's decisions with its data.
"""

import re
from functools import cache

from lockcourse.checklist.code.rendering import Code, render_for_reader

#: A listing with at most this many lines is about as quick to read as its SQL.
SHORT_LISTING = 24
#: What decides these is a key in an HTTP request, which no SQL statement shows.
_DECIDED_OUTSIDE_SQL = ("idempotency_key", "idempotency_key/derived_key")
_ROW_LOCK = re.compile(r"FOR (NO KEY )?UPDATE|lockForUpdate|select_for_update|PESSIMISTIC_WRITE")
_COMMENT_LINE = re.compile(r"^\s*(//|#(?!\[)|/?\*).*", re.M)
#: In SQL: a comment, a string, a parameter, a function, an alias, or an index's name.
_NO_TABLE_OR_COLUMN = re.compile(r"--.*|'[^']*'|:\w+|\w+\(|AS \w+|excluded\.|\w+ ON \w+ \(")


@cache
def idea(pattern: str, language: str, database: str, variant: str) -> str:
    """The SQL to show above this listing, or "" if it needs none or the SQL would mislead."""
    if not database or pattern in _DECIDED_OUTSIDE_SQL:
        return ""
    sql = render_for_reader(pattern, "python", database, variant).commands
    code = render_for_reader(pattern, language, database, variant)
    shown = code.schema_excerpt, code.imports, code.excerpt, code.classes_excerpt
    is_long = sum(len(source.splitlines()) for source in shown) > SHORT_LISTING
    return sql if is_long and "redis>" not in sql and _agree(sql, code, language) else ""


def _agree(sql: str, code: Code, language: str) -> bool:
    statements = _NO_TABLE_OR_COLUMN.sub(" ", sql)
    source = _COMMENT_LINE.sub("", f"{code.source}\n{code.classes}")
    names = set(re.findall(r"\b[a-z][a-z_]+\b", statements))
    if language == "laravel":
        names.discard("deleted_at")  # SoftDeletes adds it to each query.
    # An ORM writes `room_types` as RoomType, and `room_type_id` as room_type.
    stems = (re.sub(r"(_id|ies|es|s)$|_", "", name) for name in names)
    letters = f"{code.schema_excerpt}\n{source}".lower().replace("_", "")
    has_same_locks = bool(_ROW_LOCK.search(statements)) == bool(_ROW_LOCK.search(source))
    return has_same_locks and all(stem in letters for stem in stems)
