"""A refused request's session and throttle cause no false alarm, and hide no lost update."""

import json

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.model.response import Response
from locklab.engine.model.verdict import Reason
from locklab.engine.report import HOLDS, VIOLATED
from locklab.stores import sqlite
from tests.locklab.engine.invariants.serial.test_leftovers import locked

pytestmark = pytest.mark.slow(portable=True)


def logins(lab):
    lab.redis.mset({"total": 0, "auction": "nobody", "auction:timer": "noon"})
    for key in "session:A", "session:B", "draft:A", "draft:B":
        lab.redis.set(key, json.dumps({"user": "ana", "cart": "tea"}), ex=7200)


def check(worker, invariant=serializable_outcome, setup=logins):
    return explore(worker, setup=setup, check=invariant, pauses=0, first=True)


def with_session(
    key="session:{}", refused=dict, done=dict, before=lambda me: None, refused_ttl=7200
):
    """Load a session, and save what `refused` or `done` makes of it."""

    def worker(me):
        session = json.loads(me.redis.get(name := key.format(me.name)))
        before(me)
        result = locked(me)
        session = done(session) if result == "done" else refused(session)
        me.redis.set(name, json.dumps(session), ex=7200 if result == "done" else refused_ttl)
        return result

    return worker


def flash(session):
    return session | {"errors": "Try again"}


def throttle(me):
    me.redis.set(f"hits-{me.name}:timer", "soon", nx=True, ex=60)
    me.redis.incr(f"hits-{me.name}")


def overwrites_beside_a_timer(me):
    result = locked(me)
    me.redis.set("auction", me.name)
    return result


def refuses_both(me):
    session = me.redis.get(f"session:{me.name}")
    me.redis.incr("lock")
    if is_alone := me.redis.get("lock") == "1":
        me.redis.incrby("total", 10)
    me.redis.decr("lock")
    me.redis.set(f"session:{me.name}", session, ex=7200)
    return "done" if is_alone else "busy"


def test_a_session_may_be_saved_unchanged():
    assert str(check(with_session())).startswith("PASSED: ")


def test_a_session_row_may_be_saved_unchanged():
    def setup(lab):
        logins(lab)
        lab.shared.db = sqlite(
            "CREATE TABLE sessions (id TEXT PRIMARY KEY, payload TEXT)",
            "INSERT INTO sessions VALUES ('A', 'ana'), ('B', 'ana')",
        )

    def worker(me):
        me.shared.db.execute("SELECT payload FROM sessions WHERE id = ?", me.name)
        result = locked(me)
        me.shared.db.execute("UPDATE sessions SET payload = 'ana' WHERE id = ?", me.name)
        return result

    assert str(check(worker, setup=setup)).startswith("PASSED: ")


@pytest.mark.parametrize(
    "worker",
    [
        with_session("draft:{}"),
        with_session("session:A", done=flash),
        with_session("session:A", refused=flash, done=lambda session: session | {"paid": "yes"}),
        with_session(refused=lambda session: flash({"user": "ana"}), done=lambda _: {}),
        with_session(refused=lambda session: session | {"paid": "yes"}),
        with_session(refused=flash, refused_ttl=2),
        overwrites_beside_a_timer,
        refuses_both,
    ],
    ids=[
        *("no session", "stale save", "message over another's data", "cart lost", "no message"),
        *("logged out early", "no counter", "no work"),
    ],
)
def test_other_writes_still_fail(worker):
    assert check(worker).verdict == VIOLATED


def test_a_change_that_is_saved_twice_is_still_a_change():
    def worker(me):
        result = locked(me)
        for _ in range(2):
            me.redis.set(f"session:{me.name}", me.token(), ex=7200)
            me.redis.set(f"session:{me.name}", me.redis.get(f"session:{me.name}"), ex=7200)
        return result

    assert check(worker).verdict != HOLDS


@pytest.mark.parametrize(
    "worker, cause",
    [
        (with_session(refused=flash), "a message in its session"),
        (lambda me: throttle(me) or locked(me), "the throttle middleware"),
        (with_session(refused=flash, before=throttle), "withErrors(), and its count"),
    ],
)
def test_the_middleware_is_named_and_one_round_of_options_is_enough(worker, cause):
    doubt = check(worker).leading_doubt
    assert doubt.reason is Reason.MIDDLEWARE_DATA
    assert cause in doubt.problem
    again = check(worker, serializable_outcome.ignoring(*doubt.retry_with["ignore"]))
    assert again.verdict == HOLDS


def test_a_race_beside_the_middleware_still_fails():
    def worker(me):
        throttle(me)
        total = int(me.redis.get("total"))
        return locked(me, work=lambda me: me.redis.set("total", total + 10))

    assert check(worker).verdict == VIOLATED


def test_an_unchanged_session_does_not_let_a_quota_pass():
    result = check(with_session(before=lambda me: me.redis.incr("quota")))
    assert result.leading_doubt.retry_with == {"ignore": ("quota",)}


@pytest.mark.parametrize(
    "target, has_message, verdict",
    [("/form", True, "undecided"), ("/form", False, VIOLATED), ("/thanks?again", True, VIOLATED)],
)
def test_a_redirect_back_is_not_a_second_success(target, has_message, verdict):
    def worker(me):
        if not me.redis.set("lock", me.token(), nx=True, ex=10):
            if has_message:
                name = f"session:{me.name}"
                me.redis.set(name, json.dumps(flash(json.loads(me.redis.get(name)))), ex=7200)
            return Response(302, location=target)
        is_left = me.redis.get("total") == "0" and me.redis.set("total", 10)
        me.redis.delete("lock")
        return Response(302, location="/thanks") if is_left else Response(422)

    assert check(worker).verdict == verdict
