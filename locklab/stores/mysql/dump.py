"""Dump the user's MySQL or MariaDB database as SQL statements, in a read-only transaction."""

import contextlib
import os
from collections.abc import Iterator, Sequence
from typing import Any

import pymysql
from pymysql.converters import encoders

from locklab.engine.model.errors import LabkitError
from locklab.sql import MYSQL, outline
from locklab.stores.dump_limits import check_row_count, require_allowed_host, require_database_name
from locklab.stores.mysql.dialect import quoted
from locklab.stores.mysql.dump_code import Query, dump_stored_code
from locklab.stores.mysql.server import MariaServer, parse_server_url

_LIST_TABLES = "SHOW FULL TABLES WHERE Table_type = 'BASE TABLE'"


def dump_database(url: str, host: str | None) -> tuple[str, ...]:
    """Return the statements that recreate a database's tables and rows.

    Args:
        url: such as mysql://me@localhost/shop_test. The password defaults to MYSQL_PWD.
        host: the remote host that `--sql-host` allows, if any.

    Raises:
        LabkitError: if the database is unreadable, too large or on a host that is not allowed.
    """
    try:
        with contextlib.closing(_open_snapshot(_source(url, host))) as connection:
            return tuple(_dump_statements(connection))
    except pymysql.Error as error:
        raise LabkitError(f"--sql: the database cannot be copied ({error.args[-1]}).") from error


def source_dialect(url: str, host: str | None) -> str:
    """Ask the server whether it is "mysql" or "mariadb", because both use mysql:// URLs."""
    return _source(url, host).identify()[0].lower()


def _source(url: str, host: str | None) -> MariaServer:
    server = parse_server_url(url, "--sql", {"charset", "serverVersion", "unix_socket"})
    require_database_name(server.address["database"], "mysql://me@localhost/shop_test")
    if "unix_socket" not in server.address:
        require_allowed_host(server.address["host"], host)
    if not server.address["password"]:
        server.address["password"] = os.environ.get("MYSQL_PWD", "")
    return server


def _open_snapshot(server: MariaServer) -> Any:
    connection = server.connect(conv=encoders)
    with connection.cursor() as cursor:
        cursor.execute("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        cursor.execute("SET time_zone = '+00:00'")
        cursor.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")
    return connection


def _dump_statements(connection: Any) -> Iterator[str]:
    def query(sql: str) -> Sequence[Any]:
        with connection.cursor() as cursor:
            cursor.execute(sql)
            rows: Sequence[Any] = cursor.fetchall()
            return rows

    names = [quoted(name) for name, _ in query(_LIST_TABLES)]
    if not names:
        raise LabkitError(
            "--sql: this database has no table. Run your migrations and seeders first."
        )
    counts = " + ".join(f"(SELECT count(*) FROM {name})" for name in names)
    check_row_count(int(query(f"SELECT {counts}")[0][0]))
    yield "SET foreign_key_checks = 0, sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+00:00'"
    yield from _dump_sequences(query)
    database = query("SELECT DATABASE()")[0][0].lower()
    for name in names:
        definition = outline(str(query(f"SHOW CREATE TABLE {name}")[0][1]), MYSQL)
        yield definition.rewrite(  # A default names its sequence as nextval(`database`.`name`).
            (call + 2, call + 4, "")
            for call in definition.calls
            if definition.starts_with('nextval ( "" .', at=call)
            and definition.tokens[call + 2].name == database
        )
        writable = {  # The server would round a FLOAT to six digits, so read it as a DOUBLE.
            quoted(column[0]): " + 0e0" if str(column[1]).split()[0] == "float" else ""
            for column in query(f"SHOW COLUMNS FROM {name}")
            if " GENERATED" not in str(column[5])
        }
        expressions = ", ".join(column + cast for column, cast in writable.items())
        if rows := query(f"SELECT {expressions} FROM {name}"):
            values = ", ".join("(" + ", ".join(map(_literal, row)) + ")" for row in rows)
            yield f"INSERT INTO {name} ({', '.join(writable)}) VALUES {values}"
    yield from dump_stored_code(query)


def _dump_sequences(query: Query) -> Iterator[str]:
    """Copy MariaDB's sequences. They skip their cached values, as after a server restart."""
    for row in query("SHOW FULL TABLES WHERE Table_type = 'SEQUENCE'"):
        name = quoted(row[0])
        yield str(query(f"SHOW CREATE SEQUENCE {name}")[0][1])
        value = int(query(f"SELECT next_not_cached_value FROM {name}")[0][0])
        yield f"ALTER SEQUENCE {name} RESTART WITH {value}"


def _literal(value: Any) -> str:
    """Format a value as an SQL literal. Binary data uses hexadecimal, which needs no escaping."""
    if value is None:
        return "NULL"
    if isinstance(value, str):
        return "'" + value.replace("\\", "\\\\").replace("'", "''") + "'"
    return f"x'{bytes(value).hex()}'"
