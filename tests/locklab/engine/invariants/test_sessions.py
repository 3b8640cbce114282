"""Only a request's session is treated as bookkeeping. For other workers, it is ordinary data."""

import time

import pytest

from locklab import assert_holds, explore, serializable_outcome
from locklab.stores import sqlite
from locklab.web.responses.response import Response


def one_session(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE sessions (id TEXT PRIMARY KEY, payload TEXT)",
        "INSERT INTO sessions VALUES ('s', '')",
    )


def test_a_lost_update_in_a_session_is_a_violation():
    def add_to_cart(me):
        cart = me.shared.db.execute("SELECT payload FROM sessions WHERE id = 's'").value
        me.shared.db.execute("UPDATE sessions SET payload = ? WHERE id = 's'", cart + me.name)

    result = explore(add_to_cart, setup=one_session, check=serializable_outcome)
    assert result.verdict == "violated"


def test_an_atomic_update_of_a_session_holds():
    def add_to_cart(me):
        me.shared.db.execute("UPDATE sessions SET payload = payload || ? WHERE id = 's'", me.name)

    assert_holds(add_to_cart, setup=one_session, check=serializable_outcome)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("update", "expected"),
    [
        (lambda old, me: old + me.name, "holds within bounds"),
        (lambda old, me: f"previous page {me.name} at {time.time():.0f}", "undecided"),
    ],
    ids=["cart", "routine"],
)
def test_a_session_is_evidence_of_work_only_if_the_requests_build_on_each_other(update, expected):
    def request(me):
        if not me.redis.set("lock", me.name, nx=True):
            return Response(409)
        me.redis.set("session:1", update(me.redis.get("session:1") or "", me), ex=600)
        me.redis.delete("lock")
        return Response(200)

    def log_in(lab):
        lab.redis.set("session:1", "cart ", ex=600)

    assert explore(request, setup=log_in, check=serializable_outcome).verdict == expected
