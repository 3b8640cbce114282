"""Connections to real, empty databases for tests."""

import sqlite3
from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple

from locklab.stores.mysql.server import mariadb_server
from locklab.stores.postgresql.server import database_server

SCHEMA = "scratch_tests"


class Database(NamedTuple):
    """A real database: its address for PDO, a way to ask it, and connections of Python's client."""

    dsn: str
    execute: Callable[..., Any]
    connect: Callable[[], Any]


def sqlite_database(path):
    """SQLite: its address for PDO, and what connects to it."""
    return f"sqlite:{path}", partial(sqlite3.connect, path, isolation_level=None)


def postgresql_database():
    """PostgreSQL, with an empty schema."""
    import psycopg

    url, dsn = address(database_server().url)
    connect = partial(psycopg.connect, url, autocommit=True)
    with connect() as connection:
        connection.execute(f"DROP SCHEMA IF EXISTS {SCHEMA} CASCADE")
        connection.execute(f"CREATE SCHEMA {SCHEMA}")
    return dsn, connect


def mariadb_database():
    """MariaDB or MySQL, with an empty database and the usual time-outs."""
    server, name = mariadb_server(), f"labkit_{SCHEMA}"
    with server.connect() as connection, connection.cursor() as cursor:
        cursor.execute(f"DROP DATABASE IF EXISTS {name}")
        cursor.execute(f"CREATE DATABASE {name}")
    known = ("host", "port", "unix_socket", "user", "password")
    pdo = ";".join(f"{key}={server.address[key]}" for key in known if key in server.address)
    usual = "SET innodb_lock_wait_timeout = 50, lock_wait_timeout = 86400"
    connect = partial(server.connect, database=name, init_command=usual)
    return f"mysql:{pdo};dbname={name};charset=utf8mb4", connect


def address(url):
    """The address of a PostgreSQL server for psycopg and for PDO, with a schema of our own."""
    from psycopg.conninfo import conninfo_to_dict, make_conninfo

    parts = {"dbname": "postgres", **conninfo_to_dict(url), "options": f"-csearch_path={SCHEMA}"}
    known = ("host", "port", "dbname", "user", "password", "options")
    pdo = ";".join(f"{key}={parts[key]}" for key in known if key in parts)
    return make_conninfo(**parts), f"pgsql:{pdo}"
