"""Load the initial database for `locklab explore --sql`.

The sources are SQL files, folders of migrations, or the URL of a database to copy. Workers only
ever use a copy.
"""

from collections.abc import Sequence
from pathlib import Path

from locklab.engine.model.errors import LabkitError
from locklab.sql.detection import detect_dialect
from locklab.stores import mariadb, postgres
from locklab.stores.load_progress import notify
from locklab.stores.mysql import dump as mysql_dump
from locklab.stores.mysql.resource import mariadb_or_mysql, mysql
from locklab.stores.postgresql import dump as postgresql_dump
from locklab.stores.sql_files import FileReader, list_files
from locklab.stores.sql_script import read_scripts

#: The database's name in invariants and traces, as in "db.account 1".
NAME = "db"
DECLARATIONS: dict[str | None, type[mariadb | postgres]] = {
    None: mariadb_or_mysql,
    "mariadb": mariadb,
    "mysql": mysql,
    "postgresql": postgres,
}


def load_database(
    sources: Sequence[str], host: str | None, dialect: str | None
) -> mariadb | postgres:
    """Declare a database with the schema and rows of all sources, in order.

    Args:
        host: a remote host that the user allows copying from. Otherwise, a URL must be local.
        dialect: the database server. By default, it is detected from the sources.

    Raises:
        LabkitError: a source cannot be read.
    """
    if last_url := max(index if "://" in source else 0 for index, source in enumerate(sources)):
        notify("--sql: a URL copies a whole database, so the --sql options before it are ignored.")
        sources = sources[last_url:]
    if "" in sources:
        raise LabkitError("--sql: the file name is empty. Specify a file such as schema.sql.")
    statements: tuple[str, ...] = ()
    if "://" in sources[0]:
        dialect, statements = _copy_database(sources[0], host, dialect)
        sources = sources[1:]
    try:
        reader = FileReader()
        files = [file for source in sources for file in list_files(Path(source).expanduser())]
        scripts = [(str(file), reader.read(file)) for file in files]
        dialect = dialect or detect_dialect([text for _, text in scripts])
        if scripts:
            statements += read_scripts(scripts, dialect or "mariadb", reader, empty=not statements)
    except LabkitError as error:
        raise LabkitError(f"--sql {error}") from error
    return declare(dialect, *statements)


def declare(dialect: str | None, *statements: str) -> mariadb | postgres:
    """Declare a database that keeps the isolation with which its server is configured."""
    database = DECLARATIONS[dialect](*statements)
    database.inherits_isolation = True
    return database


def _copy_database(url: str, host: str | None, dialect: str | None) -> tuple[str, tuple[str, ...]]:
    """Return the dialect of the copy, and the statements that create it."""
    if url.startswith("postgres"):
        return "postgresql", postgresql_dump.dump_database(url, host)
    if dialect is None or dialect == "postgresql":
        dialect = mysql_dump.source_dialect(url, host)
    return dialect, mysql_dump.dump_database(url, host)
