"""Private database servers for an application's installer and its plain runs."""

import os
import subprocess
from pathlib import Path

import psycopg

from locklab.stores.mysql.server import mariadb_server
from locklab.stores.postgresql.server import database_server

NAME = "application"

# The benchmarks drop databases, so they must never use a server of the user's.
for variable in ("LABKIT_MYSQL_URL", "LABKIT_POSTGRES_URL", "LABKIT_MYSQLD"):
    os.environ.pop(variable, None)


class MariaDB:
    """An empty database. `save` writes it to the dump file, and `reset` returns to that."""

    def __init__(self, dump: Path) -> None:
        server = mariadb_server()
        self._dump, self._cursor, self._statements = dump, server.connect(sql_mode="").cursor(), []
        socket = server.address["unix_socket"]
        self.environment = {"DB_SOCKET": socket, "DB_DATABASE": NAME, "DB_PASSWORD": ""}
        self.reset()

    def save(self) -> None:
        self._statements = ["SET foreign_key_checks = 0"]
        for (table,) in self._execute("SHOW TABLES"):
            self._statements.append(self._execute(f"SHOW CREATE TABLE `{table}`")[0][1])
            if rows := self._execute(f"SELECT * FROM `{table}`"):
                insert = f"INSERT INTO `{table}` VALUES {', '.join(['%s'] * len(rows))}"
                self._statements.append(self._cursor.mogrify(insert, rows))
        self._dump.write_text("".join(f"{text};\n" for text in self._statements), "utf-8")

    def reset(self) -> None:
        self._execute("SET foreign_key_checks = 0")  # or a referenced table cannot be dropped
        for statement in (f"CREATE OR REPLACE DATABASE {NAME}", f"USE {NAME}", *self._statements):
            self._execute(statement)

    def _execute(self, statement: str) -> tuple[tuple, ...]:
        self._cursor.execute(statement)
        return self._cursor.fetchall()


class PostgreSQL:
    """The same interface for PostgreSQL, which resets from a template database."""

    def __init__(self, dump: Path) -> None:
        self._dump, self._server = dump, database_server()
        login = psycopg.conninfo.conninfo_to_dict(self._server.url, dbname=NAME)
        login["database"] = login.pop("dbname")
        self.environment = {f"PG{name.upper()}": str(value) for name, value in login.items()}
        self._execute(f"CREATE DATABASE {NAME}")

    def save(self) -> None:
        pid = Path(self._server.log.parent, "data", "postmaster.pid").read_text().split()[0]
        pg_dump = Path("/proc", pid, "exe").resolve().with_name("pg_dump")  # the same version
        subprocess.run([pg_dump, "-f", self._dump], env=os.environ | self.environment, check=True)
        self._execute(f"CREATE DATABASE saved TEMPLATE {NAME}")

    def reset(self) -> None:
        self._execute(f"DROP DATABASE {NAME}")
        self._execute(f"CREATE DATABASE {NAME} TEMPLATE saved")

    def _execute(self, statement: str) -> None:
        with psycopg.connect(self._server.url, autocommit=True) as connection:
            connection.execute(statement)
