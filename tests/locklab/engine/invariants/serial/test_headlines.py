"""A violation's sentence shows how the two sides differ, even if their values read alike."""

import pytest

from locklab import replay, serializable, serializable_outcome
from locklab.stores import sqlite
from locklab.web.responses.response import Response

pytestmark = pytest.mark.slow


def tables(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE users (id INT PRIMARY KEY, token TEXT, copy TEXT)",
        "INSERT INTO users VALUES (1, '', '')",
    )


def test_two_keys_that_should_have_the_same_token():
    def worker(me):
        token = me.token()
        me.redis.set("first", token)
        me.redis.set("second", token)

    broken = replay(worker, "A B B A", check=serializable).broken
    assert "first is B-" in broken and "second is A-" in broken
    assert "but the two would match" in broken
    assert broken.concerns_key("first") and broken.concerns_key("second")


def test_two_columns_that_should_have_the_same_token():
    def worker(me):
        token = me.token()
        for column in ("token", "copy"):
            me.shared.db.execute(f"UPDATE users SET {column} = ?", token)

    broken = replay(worker, "A B B A", setup=tables, check=serializable).broken
    assert "token B-" in broken and "copy A-" in broken and "would match" in broken


def test_a_column_that_reads_alike_is_left_out_if_another_one_differs():
    def worker(me):
        token = me.token()
        me.redis.set("token", token)
        me.shared.db.execute(
            "UPDATE users SET token = ?, copy = ?", token, me.redis.get("token") == token
        )

    broken = replay(worker, "A B A B B A", setup=tables, check=serializable).broken
    assert "contains copy 0 at the end, but would contain copy 1" in broken


def test_two_keys_that_should_have_different_tokens():
    def worker(me):
        me.redis.set("next", me.token())
        me.redis.set(f"seat:{me.name}", me.redis.get("next"))

    broken = replay(worker, "B A A A B B", check=serializable).broken
    assert "seat:A is A-" in broken and "but the two would differ" in broken


@pytest.mark.parametrize("is_effect", [False, True])
def test_an_outcome_whose_token_is_no_longer_the_stored_one(is_effect):
    def worker(me):
        token = me.token()
        me.redis.set("token", token)
        me.redis.set("owner", me.name)
        return me.event("effect", key=f"{me.name} sends {token}") if is_effect else token

    broken = replay(worker, "A B B A", check=serializable_outcome).broken
    assert "would refer to other data" in broken


def test_the_damage_is_named_although_a_logged_out_user_would_leave_the_same_data():
    def log_in(lab):
        for name in "AB":
            lab.redis.set(f"session:{name}", 1, ex=7200)

    def worker(me):
        if not me.redis.get(f"session:{me.name}"):
            return Response(401)
        if not me.redis.set("lock", 1, nx=True, ex=86400):
            return Response(409)
        me.redis.set("n", int(me.redis.get("n") or 0) + 1)
        me.redis.delete("lock")
        return Response(200)

    schedule = "A B B B t t A A A A B B"
    broken = replay(worker, schedule, setup=log_in, check=serializable_outcome).broken
    assert broken.startswith("n is 1 at the end, but would be 2")


def helpdesk(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE tickets (id INTEGER PRIMARY KEY, number INT, author TEXT)",
        "CREATE TABLE alerts (id INTEGER PRIMARY KEY, ticket INT, number INT, author TEXT)",
        "CREATE TABLE jobs (id INTEGER PRIMARY KEY, ticket INT, number INT, author TEXT)",
    )


@pytest.mark.parametrize(
    ("table", "values", "is_read"),
    [("alerts", "min(id), 0", True), ("alerts", "0, number", False), ("jobs", "0, number", True)],
    ids=["a reference", "data that nobody reads", "a queue"],
)
def test_the_business_data_is_named_before_what_follows_from_it(table, values, is_read):
    def worker(me):
        sql = me.shared.db.execute
        number = 100 + sql("SELECT count(*) FROM tickets").value
        sql("INSERT INTO tickets (number, author) VALUES (?, ?)", (number, me.name))
        row = sql(f"SELECT {values} FROM tickets WHERE number = ?", number).rows[0]
        sql(f"INSERT INTO {table} (ticket, number, author) VALUES (?, ?, ?)", (*row, me.name))
        sql(f"SELECT 1 FROM {table if is_read else 'tickets'} LIMIT 1")

    broken = replay(worker, "A B B B B B A A A A", setup=helpdesk, check=serializable).broken
    assert "db.tickets contains number 100 at the end, but would contain number 101" in broken


def test_a_session_is_named_only_if_nothing_else_differs():
    def worker(me, keys):
        for key, value in zip(keys, me.redis.mget(keys), strict=True):
            me.redis.set(key, int(value or 0) + 1, ex=60)

    both = replay(lambda me: worker(me, ["session:a", "stock"]), "A B B B A A", check=serializable)
    assert both.broken.startswith("stock is 1")
    alone = replay(lambda me: worker(me, ["session:a"]), "A B B A", check=serializable)
    assert alone.broken.startswith("session:a is 1")
