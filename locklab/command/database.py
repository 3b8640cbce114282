"""Load the initial database for `locklab explore --sql`.

The source is an SQL file, or the URL of a database to copy. Workers only ever use a copy.
"""

from __future__ import annotations

import codecs
from pathlib import Path

from locklab.engine.model.errors import LabkitError
from locklab.stores import mariadb, postgres
from locklab.stores.mysql import dump as mysql
from locklab.stores.postgresql import dump as postgresql
from locklab.stores.sql_script import extract_statements

#: The database's name in invariants and traces, as in "db.account 1".
NAME = "db"
#: Text in the header of pg_dump's output.
_PG_DUMP = "PostgreSQL database dump"


def load_database(source: str, host: str | None, dialect: str | None) -> mariadb | postgres:
    """Declare a database with the schema and rows of an SQL file or a database URL.

    Args:
        host: a remote host that the user allows copying from. Otherwise, the URL must be local.
        dialect: the file's SQL dialect. Defaults to PostgreSQL for pg_dump output, and to MariaDB
            for other files.

    Raises:
        LabkitError: the source cannot be read.
    """
    scheme, separator, _ = source.partition("://")
    if separator and scheme.startswith("postgres"):
        return postgres(*postgresql.dump_database(source, host))
    if separator:
        return mariadb(*mysql.dump_database(source, host))
    text = _read_sql_file(source)
    dialect = dialect or ("postgresql" if _PG_DUMP in text[:200] else "mariadb")
    statements = extract_statements(text, f"--sql {source}", dialect)
    return (postgres if dialect == "postgresql" else mariadb)(*statements)


def _read_sql_file(file: str) -> str:
    path = Path(file).expanduser()
    try:
        data = path.read_bytes()
    except OSError as error:
        raise LabkitError(
            f"--sql {file}: {error.strerror}. Specify a file with CREATE TABLE and INSERT "
            "statements, such as schema.sql."
        ) from error
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # PowerShell's output
    try:
        return data.decode("utf-16" if is_utf16 else "utf-8-sig")
    except UnicodeDecodeError as error:
        raise LabkitError(
            f"--sql {file}: byte {error.start + 1} is not valid UTF-8. Save the file as UTF-8."
        ) from None
