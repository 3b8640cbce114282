"""A refused request's session and throttle cause no false alarm, and hide no lost update."""

import base64
import json
import re

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.model.verdict import Reason
from locklab.engine.report import HOLDS, VIOLATED
from locklab.stores import sqlite
from locklab.web.responses.response import Response
from tests.locklab.engine.invariants.serial.test_leftovers import locked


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
            me.redis.set("session:A", "seen", ex=7200)
        return result

    assert check(worker).verdict == VIOLATED


def add(me):
    me.redis.incrby("total", 10)


def read_and_write(me):
    me.redis.set("total", int(me.redis.get("total")) + 10)


def add_and_mark(me):
    me.redis.set("recently-added", "yes", ex=1)
    add(me)


@pytest.mark.parametrize(
    "work, verdict",
    [
        (add, HOLDS),
        pytest.param(add_and_mark, HOLDS, marks=pytest.mark.slow),
        (read_and_write, VIOLATED),
    ],
)
def test_an_unchanged_session_passes_after_a_pause_unless_the_lease_matters(work, verdict):
    def worker(me):
        result = locked(me, work=work)
        me.redis.set(f"session:{me.name}", "ana")
        return result

    def setup(lab):
        lab.redis.mset({"total": 0, "session:A": "ana", "session:B": "ana"})

    result = explore(worker, setup=setup, check=serializable_outcome, pauses=1, first=True)
    assert result.verdict == verdict


def saves_after_waiting(key="session:{}", ttl=7200):
    """Wait for the lock, so that every refusal comes after time has passed."""

    def worker(me):
        value = me.redis.get(name := key.format(me.name))
        if (result := locked(me)) == "busy":
            me.sleep(2)
        me.redis.set(name, value, ex=7200 if result == "done" else ttl)
        return result

    return worker


@pytest.mark.parametrize(
    "worker, verdict",
    [
        (saves_after_waiting(), HOLDS),
        (saves_after_waiting(ttl=7201), VIOLATED),
        (saves_after_waiting(ttl=60), VIOLATED),
        (saves_after_waiting("draft:{}"), VIOLATED),
    ],
    ids=["restarted", "time is granted", "cut short", "heartbeat or lease of another name"],
)
def test_a_later_save_may_only_restart_the_ttl_of_a_session(worker, verdict):
    assert check(worker).verdict == verdict


@pytest.mark.parametrize(
    "work", [add, lambda me: me.event("effect", key="charge")], ids=["data", "effect"]
)
def test_a_session_does_not_excuse_that_all_workers_wait_in_vain(work):
    def worker(me):
        session = me.redis.get(f"session:{me.name}")
        me.redis.incr("lock")
        if is_alone := me.redis.get("lock") == "1":
            work(me)
        else:
            me.sleep(2)
        me.redis.decr("lock")
        me.redis.set(f"session:{me.name}", session, ex=7200)
        return "done" if is_alone else "busy"

    assert check(worker).verdict == VIOLATED


def test_a_doubt_names_the_keys_of_an_encoded_session():
    def encoded(session):
        return base64.b64encode(json.dumps(session).encode()).decode()

    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE sessions (id TEXT PRIMARY KEY, payload TEXT)",
            f"INSERT INTO sessions VALUES ('ana', '{encoded({'cart': {'tea': 1}})}')",
        )

    def worker(me):
        [[payload]] = me.shared.db.execute("SELECT payload FROM sessions")
        cart = json.loads(base64.b64decode(payload))["cart"] | {me.name: 1}
        me.shared.db.execute("UPDATE sessions SET payload = ?", encoded({"cart": cart}))
        return Response(200)

    problem = check(worker, setup=setup).leading_doubt.problem
    assert re.search(r'row ana of db.sessions lacks "cart.[AB]"\.', problem)


@pytest.mark.parametrize(
    "worker, cause",
    [
        (with_session(refused=flash), "a message in its session"),
        (lambda me: throttle(me) or locked(me), "the throttle middleware"),
        pytest.param(
            with_session(refused=flash, before=throttle),
            "withErrors(), and its count",
            marks=pytest.mark.slow,
        ),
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


@pytest.mark.parametrize(
    "output, is_marked, verdict",
    [("log", False, "undecided"), ("compare", False, "undecided"), ("compare", True, VIOLATED)],
)
def test_a_redirect_without_a_conflict_never_passes(output, is_marked, verdict):
    """Without a conflict, /form may be a second way to succeed. A mark would excuse the worker."""

    def worker(me):
        if me.redis.get("total") == "1":
            return Response(403, output=output)
        if me.redis.eval(claim, 1, "total") != "won":
            me.redis.set(f"session:{me.name}", "again", ex=7200)
            return Response(302, location="/form", output=output)
        if is_marked:
            me.redis.set("total", 1)
        return Response(302, location="/thanks", output=output)

    claim = (
        "if redis.call('get', KEYS[1]) ~= '0' then return 'lost' end "
        f"redis.call('set', KEYS[1], '{'claimed' if is_marked else 1}') return 'won'"
    )
    assert check(worker, serializable_outcome.ignoring("session:*")).verdict == verdict
