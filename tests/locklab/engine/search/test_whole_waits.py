"""A holder can be slower than the timeout of a worker that waits for its lock."""

import pytest

from locklab import explore, process, replay, serializable
from locklab.engine.search import whole_waits


def stocked(lab):
    lab.redis.set("stock", 5)


def seller(gives_up, *, goes_on=False, stale_after=None, poll_s=0.5):
    """`gives_up` receives the number of attempts so far, and the seconds that they took."""

    def sell(me):
        before, started, attempts = me.redis.get("stock"), me.now(), 1
        while not (is_ours := me.redis.set("lock", me.name, nx=True)):
            if gives_up(attempts, me.now() - started):
                break
            me.sleep(poll_s)
            attempts += 1
        if not (is_ours or goes_on):
            return "busy"
        stock = before if stale_after and attempts > stale_after else me.redis.get("stock")
        me.redis.set("stock", int(stock) - 1)
        if is_ours:
            me.redis.delete("lock")
        return "sold"

    return sell


def after_ten_seconds(attempts, seconds):
    return seconds >= 10


def after_twenty_attempts(attempts, seconds):
    return attempts == 20


def every_sale_counts(lab):
    sales = list(lab.returned.values()).count("sold")
    return None if int(lab.redis.get("stock")) == 5 - sales else "a sale is lost"


BUGS = {
    "works after its timeout": seller(after_ten_seconds, goes_on=True),
    "works after its last attempt": seller(after_twenty_attempts, goes_on=True),
    "uses an old value after a long wait": seller(after_twenty_attempts, stale_after=17),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_bug_at_the_end_of_a_wait_fails(name):
    result = explore(BUGS[name], setup=stocked, check=every_sale_counts, counting_s=0)
    assert result.verdict == "violated"
    assert str(result.bounds).startswith("2 workers, 1 long pause")
    schedule = result.counterexample.schedule
    assert replay(BUGS[name], schedule, setup=stocked, check=every_sale_counts).broken


@pytest.mark.slow
@pytest.mark.parametrize("goes_on", [True, False])
def test_a_waiter_with_too_many_attempts_oversleeps_its_timeout(monkeypatch, goes_on):
    monkeypatch.setattr(whole_waits, "_SLEEPS_MAX", 20)
    worker = seller(after_ten_seconds, goes_on=goes_on, poll_s=0.01)
    result = explore(worker, setup=stocked, check=every_sale_counts)
    assert result.verdict == ("violated" if goes_on else "holds within bounds")
    if goes_on:
        assert "deadline=" in result.counterexample.trace.call


def after_a_timeout(record):
    sell = seller(after_ten_seconds, poll_s=1)

    def worker(me):
        if (outcome := sell(me)) == "busy":
            record(me)
        return outcome

    return worker


@pytest.mark.slow
def test_a_waiter_that_counts_its_timeout_is_undecided_until_the_counter_is_ignored():
    worker = after_a_timeout(lambda me: me.redis.incr("timeouts"))
    result = explore(worker, setup=stocked, check=serializable)
    assert [doubt.reason for doubt in result.doubts] == ["refusal_recorded"]
    assert result.doubts[0].retry_with == {"ignore": ("timeouts",)}
    accepted = explore(worker, setup=stocked, check=serializable.ignoring("timeouts"))
    assert accepted.verdict == "holds within bounds"


@pytest.mark.slow
@pytest.mark.parametrize(
    "record",
    [
        lambda me: me.redis.incrby("stock", 10),
        lambda me: me.redis.set("paid", "yes"),
        lambda me: (me.redis.incr("timeouts"), me.redis.set("paid", "yes")),
    ],
    ids=["the data of the work", "no counter", "more than a counter"],
)
def test_a_waiter_that_writes_anything_else_after_its_timeout_fails(record):
    worker = after_a_timeout(record)
    assert explore(worker, setup=stocked, check=serializable).verdict == "violated"


def test_without_pauses_no_holder_is_slow():
    worker = BUGS["works after its timeout"]
    result = explore(worker, setup=stocked, check=every_sale_counts, pauses=0)
    assert result.verdict == "holds within bounds"


@pytest.mark.needs("php", "virtual-time")
def test_a_program_that_works_after_its_timeout_fails(tmp_path):
    (tmp_path / "sell.php").write_text("""<?php
        $redis = new Redis();
        $redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
        $end = microtime(true) + 10;
        while (!$redis->set('lock', 1, ['nx']) && microtime(true) < $end) usleep(250_000);
        $redis->set('stock', $redis->get('stock') - 1);
        $redis->del('lock');""")
    worker = process(["php", str(tmp_path / "sell.php")])
    result = explore(worker, setup=stocked, check=serializable)
    assert result.verdict == "violated"
    assert result.program_runs < 40  # It is found before the search with pauses.


def test_a_refused_worker_that_raises_a_counter_of_the_work_is_not_taken_for_a_metric():
    def sell(me):
        if not me.redis.set("lock", me.name, nx=True):
            me.redis.incr("sold")
            return "busy"
        if me.redis.incr("sold") > 1 and not me.redis.exists("served"):
            me.redis.incrby("sold", 10)
        me.redis.set("served", 1)
        me.redis.delete("lock")
        return "sold"

    assert explore(sell, check=serializable).verdict == "violated"
