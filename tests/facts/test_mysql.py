"""Check the claims in docs/facts.toml that concern MySQL itself, not MariaDB."""

import pymysql
import pytest

from locklab.stores.mysql.server import mysql_server

pytestmark = [pytest.mark.server, pytest.mark.needs("mysql")]


@pytest.fixture
def cursors():
    """Two sessions in an empty database."""
    with mysql_server().connect() as one, mysql_server().connect() as other:
        one.cursor().execute("CREATE DATABASE labkit_facts")
        one.select_db("labkit_facts")
        other.select_db("labkit_facts")
        yield one.cursor(), other.cursor()
        one.rollback()
        other.rollback()
        one.cursor().execute("DROP DATABASE labkit_facts")


def test_mysql_lock_names_are_server_wide_and_at_most_64_characters(cursors):
    one, other = cursors
    other.execute("USE information_schema")
    for cursor, acquired in ((one, 1), (other, 0)):
        cursor.execute("SELECT GET_LOCK(REPEAT('a', 64), 0)")
        assert cursor.fetchone() == (acquired,)
    with pytest.raises(pymysql.Error, match="4163"):
        one.execute("SELECT GET_LOCK(REPEAT('a', 65), 0)")


@pytest.mark.parametrize(("column", "second_gets"), [("id", 1), ("priority", 0)])
def test_skip_locked_locks_every_row_if_the_order_has_no_index(column, second_gets, cursors):
    one, other = cursors
    one.execute("CREATE TABLE jobs (id INT PRIMARY KEY, priority INT)")
    one.execute("INSERT INTO jobs VALUES (1, 1), (2, 2), (3, 3)")
    for cursor, count in ((one, 1), (other, second_gets)):
        cursor.execute("BEGIN")
        claim = f"SELECT id FROM jobs ORDER BY {column} LIMIT 1 FOR UPDATE SKIP LOCKED"
        assert cursor.execute(claim) == count
