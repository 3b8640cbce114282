"""Dump the user's PostgreSQL database as SQL statements with `pg_dump`, which only reads."""

import os
import shutil
import subprocess
from urllib.parse import parse_qs, unquote, urlsplit

from locklab.engine.model.errors import LabkitError
from locklab.stores.dump_limits import check_row_count, require_allowed_host, require_database_name
from locklab.stores.sql_script import extract_statements

_PG_DUMP_COMMAND = ["pg_dump", "--inserts", "--no-owner", "--no-privileges", "--no-comments"]
#: Other PG* variables are removed, because they could redirect libpq to another host.
_ALLOWED_VARIABLES = {"PGPASSWORD", "PGPASSFILE"}


def dump_database(url: str, host: str | None) -> tuple[str, ...]:
    """Return the statements that recreate a database's tables and rows.

    Args:
        url: such as postgresql://me@localhost/shop_test. The password defaults to PGPASSWORD.
        host: the remote host that `--sql-host` allows, if any.

    Raises:
        LabkitError: if the database is unreadable, too large or on a host that is not allowed.
    """
    try:
        parts = urlsplit(url)
        port = parts.port or 5432
    except ValueError:
        raise LabkitError(
            "--sql is not a valid URL. Use the form postgresql://me@localhost/shop_test."
        ) from None
    socket = parse_qs(parts.query).get("host", [""])[0]
    source_host = socket if socket.startswith("/") else parts.hostname or "localhost"
    if source_host != socket:
        require_allowed_host(source_host, host)
    database = unquote(parts.path.strip("/"))
    require_database_name(database, "postgresql://me@localhost/shop_test")
    # pg_dump accepts a list for --host and a connection string for --dbname.
    if "," in socket or "=" in database or "://" in database:
        raise LabkitError(
            "--sql: the URL must have one host and a plain database name, as in "
            "postgresql://me@localhost/shop_test."
        )
    if not shutil.which("pg_dump"):
        raise LabkitError(
            "--sql: copying a PostgreSQL database requires pg_dump (on Debian and Ubuntu: "
            "sudo apt-get install postgresql-client)."
        )
    environment = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith("PG") or name in _ALLOWED_VARIABLES
    }
    if parts.password:
        environment["PGPASSWORD"] = unquote(parts.password)
    address = ["--host", source_host, "--port", str(port), "--dbname", database]
    user = ["--username", unquote(parts.username)] if parts.username else []
    process = subprocess.run(
        [*_PG_DUMP_COMMAND, "--no-password", *address, *user],
        env=environment,
        capture_output=True,
        text=True,
        stdin=subprocess.DEVNULL,
    )
    if process.returncode:
        errors = process.stderr.strip().splitlines()
        raise LabkitError(
            f"--sql: the database cannot be copied ({errors[0] if errors else 'pg_dump'})."
        )
    statements = extract_statements(process.stdout, "--sql", "postgresql")
    check_row_count(sum(sql.startswith("INSERT INTO") for sql in statements))
    return statements
