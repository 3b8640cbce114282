"""Check the claims in docs/facts.toml about databases and their clients."""

import inspect
import re
import sqlite3
from contextlib import closing, nullcontext

import httpx
import pytest
import redis
import requests

pytestmark = pytest.mark.server


def rows(cursor, sql):
    cursor.execute(sql)
    return cursor.fetchall()


@pytest.mark.needs("mariadb")
def test_mariadb_keys_are_case_insensitive_by_default(real):
    there = real(
        "MariaDB", "CREATE TABLE t (k VARCHAR(20) PRIMARY KEY)", "INSERT INTO t VALUES ('order A7')"
    )
    with pytest.raises(Exception, match="Duplicate"):
        there.execute("INSERT INTO t VALUES ('order a7')")


@pytest.mark.needs("mariadb")
def test_mariadb_reports_no_affected_rows_for_a_no_op_update(real):
    there = real("MariaDB", "CREATE TABLE t (n INTEGER)", "INSERT INTO t VALUES (1)")
    assert there.execute("UPDATE t SET n = 1").rowcount == 0
    assert there.execute("UPDATE t SET n = 2").rowcount == 1


@pytest.mark.needs("mariadb")
def test_a_mariadb_lock_timeout_leaves_the_transaction_open(real):
    there = real(
        "MariaDB",
        "CREATE TABLE t (id INTEGER PRIMARY KEY, n INTEGER)",
        "INSERT INTO t VALUES (1, 0), (2, 0)",
    )
    one, other = there.connect().cursor(), there.connect().cursor()
    one.execute("BEGIN")
    one.execute("UPDATE t SET n = 1 WHERE id = 1")
    other.execute("SET innodb_lock_wait_timeout = 1")  # seconds
    other.execute("BEGIN")
    other.execute("UPDATE t SET n = 2 WHERE id = 2")
    with pytest.raises(Exception, match="1205"):
        other.execute("UPDATE t SET n = 2 WHERE id = 1")
    other.execute("COMMIT")
    assert rows(other, "SELECT n FROM t ORDER BY id") == ((0,), (2,)), "half of it is there"


LOCKS = {
    "MariaDB": ("SELECT GET_LOCK('a', 0)", "SELECT IS_FREE_LOCK('a')", [0]),
    "PostgreSQL": (
        "SELECT pg_advisory_lock(7), pg_advisory_xact_lock(8)",
        "SELECT pg_try_advisory_lock(7) UNION ALL SELECT pg_try_advisory_lock(8)",
        [False, True],
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("database", LOCKS)
def test_named_locks_outlive_a_rollback(database, real):
    there, (take, free, left) = real(database), LOCKS[database]
    holder, other = there.connect().cursor(), there.connect().cursor()
    holder.execute("BEGIN")
    holder.execute(take)
    holder.execute("ROLLBACK")
    assert [row[0] for row in rows(other, free)] == left


DEFAULTS = {
    "MariaDB": ("SELECT @@global.idle_transaction_timeout, @@global.max_statement_time", (0, 0)),
    "PostgreSQL": (
        "SELECT sum(boot_val::integer) FROM pg_settings WHERE name IN ('lock_timeout',"
        " 'statement_timeout', 'idle_in_transaction_session_timeout')",
        (0,),
    ),
}


@pytest.mark.parametrize("database", DEFAULTS)
def test_timeouts_are_off_by_default(database, real):
    question, right = DEFAULTS[database]
    assert real(database).execute(question).fetchone() == right


def test_postgresql_for_update_does_not_lock_a_missing_row(real):
    there = real("PostgreSQL", "CREATE TABLE t (id INTEGER PRIMARY KEY)")
    one, other = there.connect().cursor(), there.connect().cursor()
    one.execute("BEGIN")
    assert rows(one, "SELECT * FROM t WHERE id = 7 FOR UPDATE") == []
    other.execute("SET lock_timeout = 1000")
    other.execute("INSERT INTO t VALUES (7)")
    one.execute("ROLLBACK")


@pytest.mark.parametrize("database", ["MariaDB", "PostgreSQL", "SQLite"])
def test_a_unique_key_allows_several_nulls(database, real):
    there = real(database, "CREATE TABLE t (k INTEGER UNIQUE)", "INSERT INTO t VALUES (NULL)")
    assert there.execute("INSERT INTO t VALUES (NULL)").rowcount == 1


def test_a_redis_py_lock_has_no_ttl_or_wait_limit_by_default():
    defaults = inspect.signature(redis.Redis.lock).parameters
    assert defaults["timeout"].default is defaults["blocking_timeout"].default is None


def test_httpx_and_requests_timeouts_share_no_specific_base_class():
    both = [{*error.__mro__} for error in (httpx.ReadTimeout, requests.ReadTimeout)]
    assert both[0] & both[1] == {Exception, BaseException, object}
    assert not issubclass(httpx.ReadTimeout, OSError)


LEVELS = {
    "MariaDB": ("SELECT @@global.tx_isolation", "REPEATABLE-READ"),
    "PostgreSQL": ("SHOW default_transaction_isolation", "read committed"),
}


@pytest.mark.parametrize("database", LEVELS)
def test_the_default_isolation_level_is_not_serializable(database, real):
    question, right = LEVELS[database]
    assert real(database).execute(question).fetchone() == (right,)


LATE = ("UPDATE t SET n = 2 WHERE id = 1", "SELECT n FROM t WHERE id = 1 FOR UPDATE")


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("late", LATE)
@pytest.mark.parametrize("strict", [False, True])
def test_mariadb_snapshot_isolation_rolls_back_on_a_changed_row(strict, late, real):
    """`innodb_snapshot_isolation` is on by default since MariaDB 11.6.2."""
    there = real(
        "MariaDB",
        "CREATE TABLE t (id INTEGER PRIMARY KEY, n INTEGER)",
        "INSERT INTO t VALUES (1, 0), (2, 0)",
    )
    one, other = there.connect().cursor(), there.connect().cursor()
    one.execute(f"SET innodb_snapshot_isolation = {strict:d}")
    one.execute("BEGIN")
    assert rows(one, "SELECT n FROM t WHERE id = 1") == ((0,),)
    one.execute("UPDATE t SET n = 7 WHERE id = 2")
    other.execute("UPDATE t SET n = 1 WHERE id = 1")
    other.execute("COMMIT")
    with pytest.raises(Exception, match="1020") if strict else nullcontext():
        one.execute(late)
    one.execute("COMMIT")
    assert rows(other, "SELECT n FROM t WHERE id = 2") == ((0 if strict else 7,),)


def test_postgresql_sequences_cache_no_values_by_default(real):
    there = real("PostgreSQL", "CREATE SEQUENCE fence")
    asked = there.execute("SELECT cache_size FROM pg_sequences WHERE sequencename = 'fence'")
    assert asked.fetchone() == (1,)


def test_sqlite_has_no_for_update(real):
    there = real("SQLite", "CREATE TABLE t (n INTEGER)")
    with pytest.raises(sqlite3.OperationalError, match="syntax error"):
        there.execute("SELECT n FROM t FOR UPDATE")


def test_sqlite3_begins_a_transaction_before_a_write_but_not_a_read():
    with closing(sqlite3.connect(":memory:")) as db:
        db.execute("CREATE TABLE t (n INTEGER)")
        db.execute("SELECT n FROM t")
        assert not db.in_transaction
        with db:
            db.execute("INSERT INTO t VALUES (1)")
            assert db.in_transaction
        assert not db.in_transaction, "the end of `with` commits"


@pytest.mark.needs("mariadb")
def test_a_duplicate_key_is_error_1062_in_mariadb(real):
    there = real("MariaDB", "CREATE TABLE t (k INTEGER PRIMARY KEY)", "INSERT INTO t VALUES (1)")
    with pytest.raises(Exception, match="1062"):
        there.execute("INSERT INTO t VALUES (1)")
    assert there.execute("INSERT IGNORE INTO t VALUES (NULL)").rowcount == 1, "it hides errors"


@pytest.mark.parametrize(("mode", "error"), [("delete", "BUSY"), ("wal", "BUSY_SNAPSHOT")])
def test_sqlite_ignores_the_busy_timeout_when_upgrading_a_read_lock(mode, error, tmp_path):
    """If SQLite honoured the 600 s busy timeout, this test would time out."""
    one, other = (
        sqlite3.connect(tmp_path / "bank", timeout=600, isolation_level=None) for _ in "12"
    )
    with closing(one), closing(other):
        one.execute(f"PRAGMA journal_mode = {mode}")
        one.execute("CREATE TABLE t (n INTEGER)")
        one.execute("BEGIN")
        one.execute("SELECT n FROM t").fetchall()
        other.execute("BEGIN IMMEDIATE")
        other.execute("INSERT INTO t VALUES (1)")
        if mode == "wal":  # in WAL mode, readers do not block writers
            other.execute("COMMIT")
        with pytest.raises(sqlite3.OperationalError) as refused:
            one.execute("INSERT INTO t VALUES (2)")
    assert refused.value.sqlite_errorname == f"SQLITE_{error}"


@pytest.mark.needs("mariadb")
def test_two_mariadb_sessions_can_lock_the_same_missing_row(real):
    there = real("MariaDB", "CREATE TABLE t (id INTEGER PRIMARY KEY)", "INSERT INTO t VALUES (9)")
    one, other = there.connect().cursor(), there.connect().cursor()
    for cursor in (one, other):
        cursor.execute("SET innodb_lock_wait_timeout = 1")
        cursor.execute("BEGIN")
        assert rows(cursor, "SELECT * FROM t WHERE id = 7 FOR UPDATE") == ()
    with pytest.raises(Exception, match="1205"):
        one.execute("INSERT INTO t VALUES (7)")


SECOND = {
    "MariaDB": (
        "SET innodb_lock_wait_timeout = 1",
        "INSERT INTO t VALUES (7) ON DUPLICATE KEY UPDATE k = k",
        "1205",
    ),
    "PostgreSQL": (
        "SET lock_timeout = 300",
        "INSERT INTO t VALUES (7) ON CONFLICT DO NOTHING",
        "lock timeout",
    ),
}


@pytest.mark.parametrize("database", SECOND)
def test_a_second_insert_of_a_key_waits_for_the_first_transaction(database, real):
    there, (patience, insert, replies) = (
        real(database, "CREATE TABLE t (k INTEGER PRIMARY KEY)"),
        SECOND[database],
    )
    one, other = there.connect().cursor(), there.connect().cursor()
    one.execute("BEGIN")
    one.execute("INSERT INTO t VALUES (7)")
    other.execute(patience)
    with pytest.raises(Exception, match=replies):
        other.execute(insert)


def test_postgresql_now_is_constant_within_a_transaction(real):
    cursor = real("PostgreSQL").connect().cursor()
    cursor.execute("BEGIN")
    ((began,),) = rows(cursor, "SELECT now()")
    assert rows(cursor, "SELECT now(), clock_timestamp() > now()") == [(began, True)]


def test_postgresql_logs_statements_with_their_duration(real):
    connection, output = real("PostgreSQL").connect(), []
    connection.add_notice_handler(lambda notice: output.append(notice.message_primary))
    cursor = connection.cursor()
    cursor.execute("SET client_min_messages = log")
    cursor.execute("SET log_min_duration_statement = 0")
    cursor.execute("SELECT 7")
    assert re.fullmatch(r"duration: [\d.]+ ms  statement: SELECT 7", output[-1])
