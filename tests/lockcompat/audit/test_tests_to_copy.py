"""The tests that readers copy pass for a good lock, and each of them fails for a broken one."""

import pytest

from lockcompat.audit import tests_to_copy as copied
from locklab.locks import CompareAndDelete, ConstantValue, FencedLease, LookThenTake, TakeThenExpire

pytestmark = pytest.mark.slow(portable=True)

TESTS = {name: test for name, test in vars(copied).items() if name.startswith("test_")}


def failing(monkeypatch, job, names=TESTS):
    monkeypatch.setattr(copied, "job", job)
    found = set()
    for name in names:
        try:
            TESTS[name]()
        except AssertionError as error:
            output = str(error)  # has a replay call or a vacuity warning
            assert "replay(" in output or "The invariant was not exercised: " in output
            found.add(name.removeprefix("test_"))
    return found


def with_lock(make, write="UPDATE page SET text = ?, fence = fence + 0 WHERE id = 1"):
    def job(me):
        lock = make(me)
        got = lock.acquire()
        if not hasattr(got, "grant"):
            return "busy"
        me.redis.setnx("fence", 0)
        with me.critical_section():
            me.shared.db.execute(write, me.name)
        lock.release(got.grant)
        return "done"

    return job


def goes_in_without_an_answer(me):
    lock = FencedLease(me.redis, "lock", counter="fence", ttl_ms=100, token=me.token)
    got = lock.acquire()
    if type(got).__name__ == "Busy":
        return "busy"
    with me.critical_section():
        me.redis.setnx("fence", 0)
    return "done"


def checks_no_number(me):
    lock = FencedLease(me.redis, "lock", counter="fence", ttl_ms=100, token=me.token)
    got = lock.acquire()
    if not hasattr(got, "grant"):
        return "busy"
    with me.critical_section():
        me.shared.db.execute("UPDATE page SET text = ?, fence = ?", me.name, got.grant.fence)
    lock.release(got.grant)
    return "done"


def test_the_bundled_lock_passes_every_test():
    assert len(TESTS) == 6
    for test in TESTS.values():
        test()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("job", "fails"),
    [
        (with_lock(lambda me: LookThenTake(me.redis, "lock")), "mutual_exclusion_without_faults"),
        (
            with_lock(lambda me: TakeThenExpire(me.redis, "lock", ttl_ms=100)),
            "lock_expires_after_a_crash",
        ),
        (
            with_lock(lambda me: ConstantValue(me.redis, "lock", ttl_ms=100)),
            "stale_holder_cannot_release",
        ),
        (goes_in_without_an_answer, "mutual_exclusion_with_lost_messages"),
        (goes_in_without_an_answer, "mutual_exclusion_during_an_outage"),
        (checks_no_number, "stale_write_is_rejected"),
    ],
)
def test_each_test_catches_its_bug(monkeypatch, job, fails):
    assert fails in failing(monkeypatch, job, [f"test_{fails}"])


def test_a_correct_lock_without_fencing_tokens_passes(monkeypatch):
    job = with_lock(lambda me: CompareAndDelete(me.redis, "lock", ttl_ms=100, token=me.token))
    assert failing(monkeypatch, job) == set()
