"""Which statements are atomic in PostgreSQL, and which need separate read and write steps."""

from functools import partial

import pytest

from locklab import explore, replay
from locklab.sql import MYSQL, POSTGRESQL, parse
from locklab.stores import postgres, sqlite
from locklab.stores.atomicity import needs_read_step

KEYS = {
    "account": [frozenset({"id"})],
    "seat": [frozenset({"hall", "nr"}), frozenset({"code"})],
    "log": [],
}


def parsed(sql):
    mysql = any(word in sql for word in ("IGNORE", "REPLACE", "DUPLICATE"))
    statement = parse(sql, MYSQL if mysql else POSTGRESQL)
    assert statement.access.problem is None
    return statement


@pytest.mark.parametrize(
    "sql",
    [
        "UPDATE account SET balance = balance - 30 WHERE id = 1 AND balance >= 30",
        'UPDATE "account" SET "balance" = ? WHERE ("account"."id" = ?)',
        "UPDATE account SET owner = 'select' WHERE id = ? AND owner IS NOT DISTINCT FROM ?",
        "DELETE FROM seat WHERE nr = 1 AND hall = 'a' AND owner IS NULL",
        "UPDATE seat SET owner = ? WHERE code = 'x' RETURNING nr",
        "INSERT INTO log VALUES (1), (2)",
        "INSERT INTO account VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET balance = 5",
        "UPDATE account SET balance = 0 WHERE id = (SELECT id FROM account ORDER BY id LIMIT 1 "
        "FOR UPDATE SKIP LOCKED) RETURNING id",
        "UPDATE small SET n = n - 1 WHERE n > 0",
        "UPDATE account SET balance = balance + 1",
        "UPDATE IGNORE `account` SET balance = 1 WHERE `id` = 1",
        "INSERT IGNORE INTO account VALUES (1, 0)",
        "REPLACE account VALUES (1, 0)",
        "INSERT INTO account VALUES (1, 0) ON DUPLICATE KEY UPDATE balance = balance + 1",
        "SELECT * FROM account",
        "WITH a AS (SELECT 1) SELECT * FROM a",
    ],
)
def test_atomic_statements_take_one_step(sql):
    assert not needs_read_step(parsed(sql), KEYS | {"small": []}, {"small"})


@pytest.mark.parametrize(
    "sql",
    [
        "INSERT INTO log SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM log)",
        "INSERT INTO log VALUES ((SELECT count(*) FROM account))",
        "UPDATE account SET balance = 0 WHERE id = 1 AND (SELECT sum(balance) FROM account) > 9",
        "UPDATE account SET balance = seat.price FROM seat WHERE account.id = 1",
        "DELETE FROM account USING seat WHERE account.id = 1 AND seat.nr = account.id",
        "DELETE FROM account WHERE balance = 10",
        "UPDATE account SET balance = 0 WHERE id = 1 LIMIT 1",
        "UPDATE account, seat SET balance = 0 WHERE id = 1",
        "UPDATE account SET balance = 0 WHERE id = 1 OR balance = 10",
        "UPDATE account SET balance = 0 WHERE NOT (id = 1)",
        "UPDATE seat SET owner = NULL WHERE nr = 1",
        "UPDATE a_view SET balance = 0 WHERE id = 1",
        "WITH gone AS (DELETE FROM log RETURNING *) SELECT * FROM gone",
        "MERGE INTO account USING seat ON account.id = seat.nr WHEN MATCHED THEN DELETE",
    ],
)
def test_statements_that_read_other_rows_take_two_steps(sql):
    assert needs_read_step(parsed(sql), KEYS, set())


MINE = "SELECT 1 FROM locks WHERE name = 'invoice'"


def setup(lab, engine=postgres, key=""):
    lab.shared.db = engine(f"CREATE TABLE locks (name text{key})", "CREATE TABLE sent (who text)")


def sending(insert):
    def send(me):
        if me.shared.db.execute(insert).rowcount:
            me.shared.db.execute("INSERT INTO sent VALUES (?)", me.name)

    return send


def sent_once(lab):
    times = lab.shared.db.execute("SELECT count(*) FROM sent").value
    return None if times == 1 else f"sent {times} times"


TAKE = f"INSERT INTO locks SELECT 'invoice' WHERE NOT EXISTS ({MINE})"


def test_insert_where_not_exists_races_but_a_unique_key_does_not():
    found = explore(sending(TAKE), setup=setup, check=sent_once, pauses=0)
    assert found.verdict == "violated"
    step = found.counterexample.trace.steps[0]
    assert (step.command, step.reply) == (TAKE, "(has read, and not yet written)")
    unique = partial(setup, key=" UNIQUE")
    take = "INSERT INTO locks VALUES ('invoice') ON CONFLICT DO NOTHING"
    found = explore(sending(take), setup=unique, check=sent_once, pauses=0)
    assert found.verdict == "holds within bounds"


def test_insert_where_not_exists_is_atomic_in_sqlite():
    found = explore(sending(TAKE), setup=partial(setup, engine=sqlite), check=sent_once, pauses=0)
    assert found.verdict == "holds within bounds"


@pytest.mark.parametrize(("schedule", "sent"), [("A A! B B", 0), ("A A~ B B", 0), ("A! B B B", 1)])
def test_a_started_statement_completes_after_its_client_disconnects(schedule, sent):
    def count(lab):
        return str(lab.shared.db.execute("SELECT count(*) FROM sent").value)

    trace = replay(sending(TAKE), schedule, setup=setup, check=count, partial=True)
    assert trace.broken == str(sent)


RICH = "(SELECT sum(balance) FROM account) >= ?"


@pytest.mark.parametrize(
    ("begin", "select", "found"),
    [
        # The subquery is not re-evaluated, so a balance of 30 passes a check for at least 70.
        (
            "BEGIN",
            f"SELECT balance FROM account WHERE id = 1 AND {RICH} FOR UPDATE",
            {100, None, 30},
        ),
        (
            "BEGIN",
            "SELECT balance FROM account WHERE id = 1 AND balance >= ? FOR UPDATE",
            {100, None},
        ),
        (
            "BEGIN ISOLATION LEVEL REPEATABLE READ",
            "SELECT balance FROM account WHERE id = 1 AND balance >= ? FOR UPDATE",
            {100, None, "40001"},
        ),
    ],
)
def test_a_select_may_read_before_it_locks(begin, select, found):
    seen = set()

    def look(me):
        me.shared.db.execute(begin)
        try:
            return me.shared.db.execute(select, 70).value
        except me.shared.db.OperationalError as error:
            return error.sqlstate

    def take(me):
        me.shared.db.execute("UPDATE account SET balance = balance - 70 WHERE id = 1")

    def accounts(lab):
        lab.shared.db = postgres(
            "CREATE TABLE account (id int PRIMARY KEY, balance int)",
            "INSERT INTO account VALUES (1, 100)",
        )

    def note(lab):
        seen.add(lab.returned["A"])

    explore({"A": look, "B": take}, setup=accounts, check=note, pauses=0)
    assert seen == found


@pytest.mark.parametrize(
    ("before", "after", "verdict"),
    [([], [], "undecided"), (["BEGIN"], ["COMMIT"], "undecided"), (["BEGIN"], ["ROLLBACK"], "")],
)
def test_a_locking_select_with_a_subquery_is_undecided_in_autocommit(before, after, verdict):
    """As in a transaction, it could return 30 despite requiring 70, but this is not explored."""
    select = "SELECT balance FROM account WHERE id = 1 AND (SELECT sum(balance) FROM account) >= 70"

    def look(me):
        me.shared.db.execute(f"{select} FOR UPDATE")
        me.redis.set("looked", "yes")

    def take(me):
        for sql in (*before, "UPDATE account SET balance = balance - 70 WHERE id = 1", *after):
            me.shared.db.execute(sql)

    def accounts(lab):
        lab.shared.db = postgres(
            "CREATE TABLE account (id int PRIMARY KEY, balance int)",
            "INSERT INTO account VALUES (1, 100)",
        )

    found = explore({"A": look, "B": take}, setup=accounts, check=lambda lab: None, pauses=0)
    assert found.verdict == (verdict or "holds within bounds")
    assert ("reads first and then locks" in found.undecided) == bool(verdict)
