"""Grade a function that uses SQL, in either language, and explain the database's part in it."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lockcourse.exercises.databases import Database
from lockcourse.exercises.marking import Mark
from lockcourse.exercises.php import PhpSource, is_php
from lockcourse.exercises.row_counts import with_row_count_hint

#: A Python function, the path of a .php file, or PHP source.
Answer = Callable[..., Any] | PhpSource

_PHP_ROW_COUNT = re.compile(r"rowCount|(=|\(|return)\s*\$\w+->exec\(", re.IGNORECASE)


def with_hints(mark: Mark, answer: Answer, database: Database) -> Mark:
    """Say so if a failure may come from a difference between the databases."""
    hinted = database.with_hint(mark)
    if hinted is mark and mark.trace is not None and _reads_row_count(answer):
        return with_row_count_hint(mark, database)
    return hinted


def _reads_row_count(answer: Answer) -> bool:
    if not is_php(answer):
        code = getattr(answer, "__code__", None)
        return code is None or "rowcount" in code.co_names
    try:
        source = Path(answer).expanduser().read_text("utf-8", "replace")
    except OSError, ValueError:  # it is PHP source, not a path
        source = str(answer)
    return bool(_PHP_ROW_COUNT.search(source))
