"""Scratch databases on real servers, which can report whether a session is waiting for a lock."""

import re
import secrets
import sqlite3
import threading
import time

import psycopg
from psycopg.conninfo import conninfo_to_dict

from locklab.stores.mysql.installation import MYSQL
from locklab.stores.mysql.lock_waits import lists_only_real_waits
from locklab.stores.mysql.server import mariadb_server, mysql_server
from locklab.stores.postgresql.server import database_server

INNODB_TRX_CACHE_SECONDS = 0.11


def statements(schema):
    parts = re.split(r";[ \t]*$", re.sub(r"-- .*", "", schema), flags=re.M)
    return [part.strip() for part in parts if part.strip()]


def query(connection, statement):
    cursor = connection.cursor()
    cursor.execute(statement)
    return [tuple(row) for row in cursor.fetchall()] if cursor.description else []


class Database:
    #: The statement that each worker's connection starts with.
    session_setup = None

    def __init__(self):
        self._admin_lock = threading.Lock()  # Workers and the scheduler share the connection.

    def sql(self, statement):
        with self._admin_lock:
            return query(self.admin, statement)

    def load(self, schema):
        self.drop_tables()
        for statement in [*statements(schema), "CREATE TABLE caller_data (id INT)"]:
            self.sql(statement)
        self.tables = re.findall(r"(?i)CREATE TABLE (?:IF NOT EXISTS )?\W?(\w+)", schema)

    def empty(self):
        for table in reversed(self.tables):
            self.sql(f"DELETE FROM {table}")


class SQLite(Database):
    session_query = "SELECT 0"

    def __init__(self, folder):
        super().__init__()
        self.path = folder / "db.sqlite"
        self.pdo = [f"sqlite:{self.path}", None, None]
        self.admin = self.connect()
        self.sql("PRAGMA journal_mode = WAL")

    def connect(self):
        db = sqlite3.connect(self.path, timeout=0, isolation_level=None, check_same_thread=False)
        db.execute("PRAGMA synchronous = OFF")
        return db

    def drop_tables(self):
        for kind, name in self.sql("SELECT type, name FROM sqlite_master"):
            if not name.startswith("sqlite_"):
                self.sql(f"DROP {kind} IF EXISTS {name}")

    def is_waiting(self, session):
        return False  # SQLite reports SQLITE_BUSY instead

    def is_connected(self, session):
        return False

    def close(self):
        self.admin.close()


class PostgreSQL(Database):
    session_query = "SELECT pg_backend_pid()"

    def __init__(self):
        super().__init__()
        self.name = f"pattern_{secrets.token_hex(6)}"
        options = f"-c search_path={self.name} -c deadlock_timeout=20ms"
        self.settings = conninfo_to_dict(database_server().url, options=options)
        dsn = ";".join(f"{key}='{value}'" for key, value in self.settings.items())
        self.pdo = [f"pgsql:{dsn}", None, None]
        self.admin = self.connect()

    def connect(self):
        return psycopg.connect(**self.settings, autocommit=True, prepare_threshold=None)

    def drop_tables(self):
        self.sql(f"DROP SCHEMA IF EXISTS {self.name} CASCADE; CREATE SCHEMA {self.name}")

    def is_waiting(self, session):
        return bool(self.sql(f"SELECT pg_blocking_pids({session})")[0][0])

    def is_connected(self, session):
        activity = f"SELECT pid FROM pg_stat_get_activity({session})"
        return bool(self.sql(f"{activity} UNION SELECT pid FROM pg_locks WHERE pid = {session}"))

    def close(self):
        self.sql(f"DROP SCHEMA IF EXISTS {self.name} CASCADE")
        self.admin.close()


class MySQL(Database):
    session_query = "SELECT CONNECTION_ID()"

    def __init__(self, server):
        super().__init__()
        self.server = server
        self.name = f"pattern_{secrets.token_hex(6)}"
        address = server.address
        keys = [key for key in ("unix_socket", "host", "port") if key in address]
        place = ";".join(f"{key}={address[key]}" for key in keys)
        dsn = f"mysql:{place};dbname={self.name};charset=utf8mb4"
        self.pdo = [dsn, address["user"], address.get("password")]
        if server.product != MYSQL:  # The default since MariaDB 11.6.2.
            self.session_setup = "SET innodb_snapshot_isolation = ON"
        self.admin = server.connect()
        self.sql("SET innodb_lock_wait_timeout = 30, lock_wait_timeout = 30")

    def connect(self):
        return self.server.connect(database=self.name, init_command=self.session_setup)

    def drop_tables(self):
        for verb in ("DROP DATABASE IF EXISTS", "CREATE DATABASE", "USE"):
            self.sql(f"{verb} {self.name}")

    def is_waiting(self, session):
        # INNODB_TRX is cached for 100 ms, but the status report is always current.
        status = self.sql("SHOW ENGINE INNODB STATUS")[0][2]
        transactions = status.split("---TRANSACTION")[1:]
        reported = [text for text in transactions if f"thread id {session}," in text]
        if any("LOCK WAIT" in text for text in reported):
            return lists_only_real_waits(status, self.sql)
        for row in self.sql("SHOW FULL PROCESSLIST"):
            if row[0] == session and re.search("User lock|metadata lock", row[6] or ""):
                # The state lags behind the grant, so ask who holds a named lock.
                name = re.search(r"GET_LOCK\(('[^']*'),", row[7] or "")
                holder = self.sql(f"SELECT IS_USED_LOCK({name[1]})")[0][0] if name else 0
                return holder not in (None, session)
            if row[0] == session and not reported and re.match("(?i)SELECT", row[7] or ""):
                return self._is_waiting_to_read(session)
        return False

    def _is_waiting_to_read(self, session):
        """MySQL 8.4's status report omits a transaction that has only read so far.

        INNODB_TRX lists it, but is refreshed only if it has not been queried for 100 ms.
        """
        time.sleep(INNODB_TRX_CACHE_SECONDS)
        return (session, "LOCK WAIT") in self.sql(
            "SELECT trx_mysql_thread_id, trx_state FROM information_schema.INNODB_TRX"
        )

    def is_connected(self, session):
        """MySQL hides a closed connection from its process list before it releases the locks."""
        sessions = "SHOW PROCESSLIST"
        if self.server.product == MYSQL:
            sessions = "SELECT processlist_id FROM performance_schema.threads"
        return any(row[0] == session for row in self.sql(sessions))

    def close(self):
        self.sql(f"DROP DATABASE IF EXISTS {self.name}")
        self.admin.close()


def open_database(name, folder):
    if name == "sqlite":
        return SQLite(folder)
    if name == "postgresql":
        return PostgreSQL()
    return MySQL(mysql_server() if name == "mysql" else mariadb_server())
