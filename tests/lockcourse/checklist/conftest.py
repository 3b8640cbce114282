"""Shared fixtures for the checklist's tests."""

from contextlib import suppress
from functools import cache

import pytest

from lockcourse.checklist.code.rendering import render_for_reader
from locklab.servers import running
from tests.lockcourse.checklist.brokers import aws
from tests.lockcourse.checklist.running import (
    Database,
    mariadb_database,
    postgresql_database,
    sqlite_database,
)

_render_once = cache(render_for_reader)


@pytest.fixture
def cached_listings(monkeypatch):
    """Render each listing once, for tests of many results. Rendering takes half of their time."""

    def render(*listing, **options):
        # Constants and earlier listings cannot be hashed.
        is_plain = not options and all(isinstance(part, str) for part in listing)
        return _render_once(*listing) if is_plain else render_for_reader(*listing, **options)

    monkeypatch.setattr("lockcourse.checklist.view.result.render_for_reader", render)


@pytest.fixture(scope="session")
def amazon():
    """The URL of the S3 and SQS emulator."""
    with aws() as address:
        yield address


@pytest.fixture(scope="module")
def one_redis():
    with running() as server:
        yield server


@pytest.fixture
def redis_server(one_redis):
    """An empty, real Redis server."""
    one_redis.client().flushdb()
    return one_redis


@pytest.fixture
def real(tmp_path):
    """Create a real database from SQL statements: `real("MariaDB", "CREATE TABLE ...")`."""
    made = []

    def make(name, *statements):
        dsn, connect = {
            "SQLite": lambda: sqlite_database(tmp_path / f"{len(made)}.sqlite"),
            "PostgreSQL": postgresql_database,
            "MariaDB": mariadb_database,
        }[name]()

        def connected(**more):
            made.append(connect(**more))
            return made[-1]

        def execute(sql):
            cursor = asked.cursor()
            cursor.execute(sql)
            return cursor

        asked = connected()
        for statement in statements:
            execute(statement)
        return Database(dsn, execute, connected)

    yield make
    for connection in made:
        with suppress(Exception):  # a test may have closed it
            connection.close()
