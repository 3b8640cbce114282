"""Limits on the files and databases that `--sql` accepts.

A database is only read. It must be small, and local unless `--sql-host` names its host.
"""

from locklab.engine.model.errors import LabkitError

#: The rows of a database that is copied from a URL. Files are limited only by their size.
MAX_ROWS = 10_000
#: The total size of the SQL files after decompression.
MAX_BYTES = 50_000_000
_LOCAL_HOSTS = {"localhost", "127.0.0.1", "::1"}


def require_allowed_host(host: str, allowed_host: str | None) -> None:
    """Reject a remote host unless the user named it with `--sql-host`."""
    if host not in {*_LOCAL_HOSTS, allowed_host}:
        raise LabkitError(
            f"--sql: {host} is a remote host. If this is your test database, "
            f"allow it with --sql-host {host}"
        )


def require_database_name(name: str | None, example: str) -> None:
    """Reject a URL that has no database name."""
    if not name:
        raise LabkitError(
            f"--sql: the URL has no database name. Add it after the last slash, as in {example}."
        )


def check_row_count(rows: int) -> None:
    """Reject a database that is too large to restore for every schedule."""
    if rows > MAX_ROWS:
        raise LabkitError(
            f"--sql: this database has {rows:,} rows, but at most {MAX_ROWS:,} can be copied "
            "from a URL. Use a test database that contains only your seed data."
        )


def check_size(size: int, file: str) -> None:
    """Reject files whose total size in bytes has exceeded the limit at `file`."""
    if size > MAX_BYTES:
        raise LabkitError(
            f"{file}: the SQL exceeds the limit of {MAX_BYTES // 10**6} MB (all files together, "
            "uncompressed). Dump only the schema (mysqldump --no-data or pg_dump --schema-only), "
            "and pass the rows that your program needs with a second --sql."
        )
