"""The length of a TTL is compared if a worker reads it and then writes the key."""

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.model.verdict import Verdict

pytestmark = pytest.mark.slow

READ = "return redis.call('ttl', KEYS[1])"
EXTEND = "return redis.call('expire', KEYS[1], redis.call('ttl', KEYS[1]) + 3600)"


def setup_pass(lab):
    lab.redis.set("pass", "premium", ex=7_200)


def search(action, pauses=0, check=serializable_outcome):
    def worker(me):
        me.redis.incrby("hours_sold", 2)
        return action(me)

    return explore(worker, check=check, setup=setup_pass, pauses=pauses)


def extend(me):
    me.redis.expire("pass", me.redis.ttl("pass") + 3600)


def extend_after_a_script(me):
    me.redis.expire("pass", me.redis.eval(READ, 1, "pass") + 3600)


def extend_by_milliseconds(me):
    me.redis.set("pass", "premium", px=me.redis.pttl("pass") + 5)


def extend_the_expiry_time(me):
    me.redis.expireat("pass", me.redis.expiretime("pass") + 60)


def extend_in_a_script(me):
    me.redis.eval(EXTEND, 1, "pass")


def extend_under_a_lock(me):
    for _ in range(3):
        if me.redis.set("lock", me.name, nx=True):
            extend(me)
            me.redis.delete("lock")
            return
        me.sleep(1)
    raise TimeoutError


def limit_the_rate(me):
    count = me.redis.incr("hits")
    if (ttl := me.redis.ttl("hits")) == -1:
        me.redis.expire("hits", 60)
    if count > 1:
        print("Retry-After:", ttl)


def renew_a_lock(me):
    if not me.redis.set(f"lock:{me.name}", me.token(), nx=True, px=500):
        raise TimeoutError
    me.redis.pexpire(f"lock:{me.name}", me.redis.pttl(f"lock:{me.name}") + 500)
    me.redis.delete(f"lock:{me.name}")


def renew_before_a_refusal(me):
    """The serial run without the refused worker has not renewed the key."""
    if me.name == "B" and me.redis.ttl("pass") < 9_000:
        me.redis.expire("pass", 9_000)
    if not me.redis.set("lock", me.name, nx=True):
        raise TimeoutError
    me.redis.incrby("work", 2)
    me.redis.delete("lock")


@pytest.mark.parametrize(
    "action", [extend, extend_after_a_script, extend_by_milliseconds, extend_the_expiry_time]
)
def test_a_lost_extension_is_a_violation(action):
    assert search(action).verdict == Verdict.VIOLATED


def test_a_worker_whose_extension_is_lost_is_not_left_out_of_the_serial_run():
    def worker(me):
        me.redis.incr("hours_sold")
        extend(me)

    result = explore(worker, check=serializable_outcome, setup=setup_pass, pauses=0)
    assert result.counterexample.reason == (
        "pass has a TTL until second 10800 at the end, but would have a TTL until second 14400 if "
        "the workers ran one at a time"
    )


def test_an_ignored_key_is_not_compared():
    assert search(extend, check=serializable_outcome.ignoring("pass")).verdict == Verdict.HOLDS


@pytest.mark.parametrize("action", [extend_in_a_script, limit_the_rate, renew_a_lock])
def test_correct_uses_of_a_ttl_hold(action):
    assert search(action, 1).verdict == Verdict.HOLDS


def test_an_extension_under_a_lock_holds_although_the_ttl_is_rounded():
    def setup(lab):
        lab.redis.set("pass", "premium", px=7_200_500)

    def worker(me):
        extend_under_a_lock(me)
        me.redis.incrby("hours_sold", 2)

    assert (
        explore(worker, check=serializable_outcome, setup=setup, pauses=0).verdict == Verdict.HOLDS
    )


def test_a_refused_worker_may_have_renewed_a_ttl():
    options = {"check": serializable_outcome, "setup": setup_pass, "pauses": 0}
    assert explore(renew_before_a_refusal, **options).cause.retry_with == {
        "accept": ("leftover:pass",)
    }
    result = explore(renew_before_a_refusal, **options, accept="leftover:pass")
    assert result.verdict == Verdict.HOLDS
