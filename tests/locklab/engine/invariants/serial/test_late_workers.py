"""A worker that is merely late does no damage, but a pause must still expose real bugs."""

import pytest

from locklab import explore, serializable_outcome
from locklab.web.responses.response import Response

HOLDS = "holds within bounds"
OK, TOO_MANY = Response(200), Response(429)


def search(worker, setup=None):
    return explore(worker, setup=setup, check=serializable_outcome, first=True)


def limited(then):
    """Admit one request a minute, and let it do something more."""

    def request(me):
        if not me.redis.set("limit", 1, nx=True, ex=60):
            return TOO_MANY
        me.redis.incr("admitted")
        then(me)
        return OK

    return request


def count_hit(me):
    me.redis.incr(f"hits:{me.name}")
    me.redis.expire(f"hits:{me.name}", 60)


def count_hit_and_lose_the_ttl(me):
    me.redis.set(f"hits:{me.name}", 0, nx=True, ex=60)
    me.redis.incr(f"hits:{me.name}")


def lose_a_field(me):
    with me.redis.pipeline() as transaction:
        transaction.hset(f"upload:{me.name}", "owner", me.name)
        transaction.expire(f"upload:{me.name}", 30).execute()
    me.redis.hset(f"upload:{me.name}", "state", "done")


def lose_an_update(me):
    me.redis.set("total", int(me.redis.get("total") or 0) + 2)
    me.redis.setex(f"receipt:{me.name}", 60, "paid")


@pytest.mark.parametrize(
    ("then", "expected"),
    [
        (lambda me: me.redis.setex(f"receipt:{me.name}", 60, "paid"), HOLDS),
        pytest.param(
            lambda me: me.redis.set(f"cooldown:{me.name}", 1, nx=True, ex=60),
            HOLDS,
            marks=pytest.mark.slow,
        ),
        pytest.param(count_hit, HOLDS, marks=pytest.mark.slow),
        (count_hit_and_lose_the_ttl, "violated"),
        (lose_a_field, "violated"),
        pytest.param(lose_an_update, "violated", marks=pytest.mark.slow),
    ],
    ids=["receipt", "cooldown", "counter", "lost TTL", "lost field", "expired lease"],
)
def test_a_key_may_be_written_late(then, expected):
    assert search(limited(then)).verdict == expected


@pytest.mark.slow
def test_the_report_compares_with_a_run_in_which_the_limit_has_expired_too():
    trace = search(limited(lose_an_update)).counterexample.trace
    endings = [turn.ended for step in trace.serial_runs["A", "B"] for turn in step.turns]
    assert [ended.value for ended in endings if ended] == [OK, OK]


def log_in(lab):
    lab.redis.set("session:1", "ana", ex=600)


@pytest.mark.slow
@pytest.mark.parametrize(
    "refusal", [Response(419), Response(302, location="/login")], ids=["419", "redirect"]
)
@pytest.mark.parametrize("resets", [False, True])
def test_a_session_may_expire_during_a_pause(refusal, resets):
    def request(me):
        if me.redis.get("session:1") != "ana":
            if resets:
                me.redis.set("session:1", "guest", ex=600)
            return refusal
        me.redis.incr("orders")
        me.redis.set("session:1", "ana", ex=600)
        return OK

    result = search(request, log_in)
    assert (result.verdict, result.excused) == (HOLDS, ())


def test_a_late_request_that_starts_a_new_session_must_not_lose_it():
    def request(me):
        if me.redis.get("session:1") is None:
            me.redis.set("session:1", f"new cart of {me.name}", ex=600)
            return Response(201)
        me.redis.set("session:1", "ana", ex=600)
        return OK

    assert search(request, log_in).verdict != HOLDS


@pytest.mark.parametrize(("cancels", "expected"), [(False, "undecided"), (True, "violated")])
def test_an_expiry_does_not_excuse_a_refusal_that_the_other_request_contradicts(cancels, expected):
    def pay(me):
        status, hold = me.redis.mget("status", "hold")
        if status == "paid":
            return OK
        if not hold:
            if cancels:
                me.redis.set("status", "cancelled")
            return Response(410)
        me.redis.set("status", "paid")
        return OK

    assert search(pay, lambda lab: lab.redis.set("hold", 1, ex=60)).verdict == expected
