"""Say where a Laravel application has failed during the setup, and what to do about it.

Artisan names only the line that threw, which is usually in the framework. So `setup_failure.php`
records the exception with the application's own line, and what the application was doing.
"""

import json
from pathlib import Path
from typing import NamedTuple

from locklab.engine.model.formatting import shortened

_FILE = "locklab-exceptions.log"
_MAX_MESSAGE = 400
#: MySQL's syntax error, a default value for TEXT or JSON, and an unknown collation or function.
_MYSQL_DIALECT_ERRORS = 1064, 1101, 1273, 1305
#: PostgreSQL's syntax error, and an unknown type, collation or function.
_POSTGRESQL_DIALECT_ERRORS = "42601", "42704", "42883"
_OTHER_DIALECT = (
    "If that SQL is for another database, name it with --dialect mariadb, --dialect mysql or "
    "--dialect postgresql."
)
#: The SQLSTATE for a missing table in MySQL and in PostgreSQL.
_MISSING_TABLE = "42S02", "42P01"
_TABLES_AT_START = (
    "That was while it started. If it needs its tables by then, give a dump with --sql, or "
    'your own migration command, as in --setup "env NAME=VALUE php artisan migrate --seed".'
)
_ADVICE = {
    "start": "That was while it started.",
    "migration": (
        "If the migrations cannot run on an empty database, give a dump with --sql instead."
    ),
    "seeder": (
        "Correct the seeder, or write one with only the data for this check, and name it with "
        '--setup "php artisan db:seed RaceSeeder".'
    ),
}


class _Exception(NamedTuple):
    """`source` is a file and a line, if one is known. `phase` may be a key of `_ADVICE`."""

    name: str
    message: str
    source: str
    phase: str
    sql_state: str
    sql_code: int

    @property
    def advice(self) -> str:
        if self.sql_code in _MYSQL_DIALECT_ERRORS or self.sql_state in _POSTGRESQL_DIALECT_ERRORS:
            return _OTHER_DIALECT
        if self.phase == "start" and self.sql_state in _MISSING_TABLE:
            return _TABLES_AT_START
        return _ADVICE.get(self.phase, "")


def environment(folder: Path) -> dict[str, str]:
    """Return the variable that makes a program record its exception in its private folder."""
    return {"LABKIT_EXCEPTION_FILE": str(folder / _FILE)}


def explained(report: str, folder: Path) -> str:
    """Add the last exception and the advice to a report, if there was an exception."""
    try:
        error = _Exception(**json.loads((folder / _FILE).read_bytes().splitlines()[-1]))
    except OSError, ValueError, IndexError:
        return report
    place = f" at {error.source}" if error.source else ""
    message = shortened(" ".join(error.message.split()), _MAX_MESSAGE)
    thrown = f"The application threw {error.name}{place}: {message}"
    return "\n".join(filter(None, [report, thrown, error.advice]))
