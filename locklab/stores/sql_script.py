"""Extract the schema and seed data from SQL files, such as `mysqldump` or `pg_dump` output.

No client program runs the files. Includes are resolved here, and shell escapes are rejected.

Known gap: the checked database may lack parts of the user's. `mysqldump` omits stored routines and
scheduled events without `--routines --events`, and the loader skips some statements.
"""

from collections.abc import Iterable, Iterator
from pathlib import Path

from locklab.engine.model.errors import LabkitError
from locklab.sql import MYSQL, POSTGRESQL, Statement
from locklab.sql.script import Scanner, ScriptError, ScriptStatement
from locklab.sql.tokens import Dialect
from locklab.stores.load_progress import notify, with_progress
from locklab.stores.postgresql.script import relevant_statements
from locklab.stores.single_database import for_scratch_database
from locklab.stores.sql_files import FileReader

DIALECTS = {"mariadb": MYSQL, "mysql": MYSQL, "postgresql": POSTGRESQL}
#: Statements about accounts and replication, which do not affect a scratch database.
_SKIPPED_IN_MYSQL = (
    *("flush", "lock tables", "lock table", "unlock tables", "grant", "revoke"),
    *("set @@global.gtid_purged", "set @@session.sql_log_bin", "set global gtid_slave_pos"),
    *("change master", "change replication", "set password", "set default role"),
    *("create user", "create or replace user", "alter user", "drop user", "rename user"),
    *("create role", "drop role"),
)
_RELATIVE_INCLUDES = {r"\ir", r"\include_relative"}
_INCLUDES = {"mysql": {"source", r"\."}, "postgres": {r"\i", r"\include", *_RELATIVE_INCLUDES}}
#: Client commands that send nothing to the server. SQL that uses a psql variable fails there.
_IGNORED_COMMANDS = {
    *(r"\restrict", r"\unrestrict", r"\echo", r"\qecho", r"\warn", r"\timing", r"\pset", r"\x"),
    *(r"\set", r"\unset", r"\w"),
}
_MAX_INCLUDE_DEPTH = 16
#: PostgreSQL's encoding names that Python does not know. SQL_ASCII means "unspecified".
_CODECS = {"sql_ascii": "utf8", "unicode": "utf8", "koi8r": "koi8_r", "koi8u": "koi8_u"}


def extract_statements(
    text: str, name: str, dialect: str = "mariadb"
) -> tuple[ScriptStatement, ...]:
    """Like `read_scripts`, for one script.

    >>> extract_statements("CREATE TABLE t (a INT); -- a; b\\nINSERT INTO t VALUES (1)", "t.sql")
    ('CREATE TABLE t (a INT)', 'INSERT INTO t VALUES (1)')
    """
    return read_scripts([(name, text)], dialect, FileReader())


def read_scripts(
    scripts: list[tuple[str, str]],
    dialect: str,
    reader: FileReader,
    *,
    empty: bool = True,
    may_skip_all: bool = False,
) -> tuple[ScriptStatement, ...]:
    """Return the statements that create and populate the database.

    Args:
        scripts: the name and text of each file.
        reader: reads included files.
        empty: whether the database is empty before the first script.
        may_skip_all: whether to accept scripts in which every statement is skipped.

    Raises:
        LabkitError: if the scripts are empty or malformed, or fill several databases.
    """
    statements: list[ScriptStatement] = []
    for name, text in scripts:
        script = _expand(text, (name,), DIALECTS[dialect], reader)
        script = _transcode(script) if dialect == "postgresql" else script
        statements += (sql for sql in with_progress(script, "Reading") if not _is_skipped(sql.head))
    result = for_scratch_database(statements)
    if dialect == "postgresql":
        result = tuple(relevant_statements(result, empty=empty))
    if result or (statements and may_skip_all):
        return result
    raise LabkitError(
        f"{scripts[0][0]} contains no SQL statements. Add your CREATE TABLE statements."
    )


def _expand(
    text: str, files: tuple[str, ...], dialect: Dialect, reader: FileReader
) -> Iterator[ScriptStatement]:
    """Resolve client commands. `files` is the chain of includes that leads to the text."""
    try:
        for piece in Scanner(text, dialect):
            sql = ScriptStatement(piece.text)
            sql.script, sql.file, sql.line = files[0], files[-1], piece.line
            sql.dialect, sql.copy_data = piece.dialect or dialect, piece.copy_data
            yield from _client_command(sql, files, reader) if piece.is_command else [sql]
    except ScriptError as error:
        raise LabkitError(f"{files[-1]}, {error}") from None


def _client_command(
    sql: ScriptStatement, files: tuple[str, ...], reader: FileReader
) -> Iterator[ScriptStatement]:
    command = sql.split()[0].lower()
    argument = sql[len(command) :].strip().strip("'\"")
    if command in _INCLUDES[sql.dialect.name]:
        path = _find_include(
            Path(argument).expanduser(), sql, relative=command in _RELATIVE_INCLUDES
        )
        yield from _include(path, sql, files, reader)
    elif command in (r"\c", r"\connect") and sql.dialect == POSTGRESQL and argument:
        name = argument.rpartition("dbname=")[2].partition(" ")[0].strip("'\"")
        if name != "-":
            yield sql.with_text(f'USE "{name}"')
    elif command == r"\encoding":
        yield sql.with_text(f"SET client_encoding = '{argument}'")
    elif command.startswith((r"\!", "system")) or "`" in argument:
        raise LabkitError(f"{sql.location}: shell commands are never executed. Remove the line.")
    elif command not in _IGNORED_COMMANDS or " \\" in argument:
        raise LabkitError(
            f'{sql.location}: the client command "{sql}" is not supported. Replace it with SQL, '
            "or load the file yourself and pass a dump of the result."
        )


def _find_include(path: Path, sql: ScriptStatement, *, relative: bool) -> Path:
    """An absolute path may be valid only elsewhere, such as inside a container."""
    folder = Path(sql.file).parent
    sibling = folder / path.name
    if path.is_absolute() and not path.exists() and sibling.is_file() and sibling != Path(sql.file):
        notify(f"{sql.location}: {path} does not exist, so {sibling} is included instead.")
        return sibling
    return folder / path if relative or not path.exists() else path


def _include(
    path: Path, sql: ScriptStatement, files: tuple[str, ...], reader: FileReader
) -> Iterator[ScriptStatement]:
    if len(files) > _MAX_INCLUDE_DEPTH:
        raise LabkitError(f"{sql.location}: includes are nested too deeply. Check for a cycle.")
    try:
        text = reader.read(path)
    except LabkitError as error:
        raise LabkitError(f"{sql.location}: cannot include {error}") from error
    yield from _expand(text, (*files, str(path)), sql.dialect, reader)


def _transcode(statements: Iterable[ScriptStatement]) -> Iterator[ScriptStatement]:
    """Apply PostgreSQL's client_encoding. MySQL receives the original bytes instead."""
    encoding = "utf8"

    def decode(text: str) -> str:
        codec = _CODECS.get(encoding, encoding.replace("win", "cp"))
        return text.encode("utf8", "surrogateescape").decode(codec)

    for sql in statements:
        if sql.head.starts_with("set client_encoding", "set names"):
            encoding = sql.head.tokens[-1].text.strip("'\"").lower()
            continue
        try:
            decoded = sql.with_text(decode(sql))
            decoded.copy_data = sql.copy_data and decode(sql.copy_data)
        except UnicodeDecodeError, LookupError:
            raise LabkitError(
                f"{sql.location}: the text cannot be read as {encoding.upper()}. Save the file as "
                "UTF-8, or declare its encoding, as in SET client_encoding = 'LATIN1'."
            ) from None
        yield decoded


def _is_skipped(statement: Statement) -> bool:
    if statement.contains(";"):  # After DELIMITER, the text may contain further statements.
        return False
    in_mysql = statement.dialect.name == "mysql"
    return not statement.tokens or (in_mysql and statement.starts_with(*_SKIPPED_IN_MYSQL))
