"""Decide whether loaded data depends on the time of loading.

The start time is chosen from the initial data, so the schema is first loaded at the default time.
It has to be loaded again only if it stored that time. When in doubt, it is.
"""

import datetime
from collections.abc import Iterable

from locklab.sql import MYSQL, Statement, outline
from locklab.stores.mysql.committed import Committed

#: The UTC offsets that a dump's session can have, in seconds.
_ZONE_OFFSETS_S = range(-14 * 3_600, 14 * 3_600 + 1, 900)
#: How a time appears in columns of various types, apart from fractional seconds.
_FORMATS = "%Y-%m-%d %H:%M:%S", "%Y-%m-%d", "%H:%M:%S", "%Y%m%d%H%M%S", "%Y"


def depends_on_load_time(statements: Iterable[str], data: Committed, loaded_at_s: int) -> bool:
    spellings = {
        datetime.datetime.fromtimestamp(loaded_at_s + offset, datetime.UTC).strftime(pattern)
        for offset in _ZONE_OFFSETS_S
        for pattern in _FORMATS
    }
    used_default = any(
        str(row[position + 1]).partition(".")[0] in spellings
        for layout, table in zip(data.layouts, data.tables, strict=True)
        for position in layout.timestamped
        for row in table.rows
    )
    return (
        used_default
        or any(layout.is_versioned for layout in data.layouts)
        or any(_reads_clock(outline(sql, MYSQL)) for sql in statements)
    )


def _reads_clock(statement: Statement) -> bool:
    """Whether it uses the clock other than in DEFAULT or ON UPDATE CURRENT_TIMESTAMP."""
    return any(
        name not in ("now", "current_timestamp")
        or statement.words[index - 1] not in ("default", "update")
        or statement.contains("interval", "+")
        for index, name in statement.clock_calls.items()
    )
