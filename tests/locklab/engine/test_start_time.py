"""The time at which the virtual clock starts."""

import datetime
import time

import pytest

from locklab import LabkitError, explore, process, replay, serializable, serializable_outcome
from locklab.engine.model.start_time import choose_start
from locklab.engine.model.timestamps import DAY_S, EPOCH_S, start_s
from locklab.engine.model.verdict import Reason, Verdict
from locklab.stores.rows import Table, row_contents
from tests.locklab.programs import python_program

SEEDED = 1_900_000_000  # 2030-03-17 17:46:40


@pytest.mark.parametrize(
    ("row", "start"),
    [
        ({"created_at": "2030-03-17 17:46:40", "expires_at": SEEDED + 30}, SEEDED + 1),
        ({"createdAt": SEEDED * 1000, "available_at": SEEDED + 90}, SEEDED + 91),
        ({"created_at": SEEDED, "valid_until": SEEDED + 9, "due": SEEDED + 90}, SEEDED + 1),
        ({"created_at": SEEDED, "departs_at": SEEDED + 9 * DAY_S}, SEEDED + 1),
        ({"payload": f'{{"pushedAt":{SEEDED},"retryUntil":{SEEDED + 60}}}'}, SEEDED + 1),
        ({"expires_at": SEEDED, "phone": SEEDED, "due": "9999-12-31 00:00:00"}, EPOCH_S),
        ({"expires_at": SEEDED, "departs_at": SEEDED + DAY_S}, EPOCH_S),
        ({"validade": SEEDED, "departs_at": SEEDED + DAY_S}, EPOCH_S),
        ({"created_at": "2019-05-01 10:00:00"}, EPOCH_S),
    ],
)
def test_the_start_follows_the_history_and_precedes_the_expiries(row, start):
    table = Table("jobs", tuple(row), (), ((1, *row.values()),))
    assert choose_start(dict(row_contents(table))) == start


def test_all_clocks_use_an_explicit_start():
    def worker(me):
        now = datetime.datetime.now(datetime.UTC).timestamp()
        me.redis.sadd("times", *{int(time.time()), int(now), me.redis.time()[0]})

    trace = replay(worker, "A A", workers="A", start="2030-03-17T18:46:40+01:00")
    assert trace.steps[-1].command == f"SADD times {SEEDED}"
    assert 'start="2030-03-17T17:46:40Z"' in trace.call
    assert start_s() == EPOCH_S


@pytest.mark.parametrize("start", ["tomorrow", "", 5, 1.5, "2099-01-01"])
def test_an_invalid_start_is_rejected(start):
    with pytest.raises(LabkitError, match="give an ISO 8601 date"):
        replay(lambda me: None, "", start=start)


@pytest.mark.parametrize(("key", "claim"), [("created_at", "no pauses"), ("expires_at", "1 pause")])
def test_a_pause_is_claimed_only_if_there_was_a_deadline_to_reach(key, claim):
    result = explore(
        lambda me: me.redis.incr("n") < time.time(),
        setup=lambda lab: lab.redis.set(key, EPOCH_S + DAY_S),
        check=lambda lab: None,
    )
    assert result.start_time_s == EPOCH_S
    assert f"2 workers, {claim}," in str(result)


@pytest.mark.slow
@pytest.mark.parametrize("due", ["2030-03-17 17:46:40", "2030-03-17", "2026-03-17 17:46:40"])
def test_work_that_is_not_due_yet_is_found_whatever_its_name(due):
    def worker(me):
        me.redis.incr("runs")
        if me.redis.get("vencimento") < str(datetime.datetime.now(datetime.UTC)):
            me.redis.set("paid", int(me.redis.get("paid") or 0) + 1)

    options = {"setup": lambda lab: lab.redis.set("vencimento", due), "check": serializable}
    options["pauses"] = 0  # a pause reaches the nearest of these dates
    advice = explore(worker, **options).cause.retry_with
    assert explore(worker, **options, **advice).counterexample
    too_early = explore(worker, **options, start=EPOCH_S)
    assert not too_early.undecided
    assert "not due" in too_early.blind_spots.warnings[0]


BIDDER = r"""
import time
def ask(*words):
    redis.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words))
    return int(redis.recv(100).split()[-1].strip(b":+OK") or 0)
if time.time() < ask(b"GET", b"closed_at"):
    OPEN
else:
    ask(b"INCR", b"bids")
"""


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize(
    ("while_open", "has_race"),
    [
        ("ask(b'SET', b'bids', b'%d' % (ask(b'GET', b'bids') + 1))", True),
        ("ask(b'UNWATCH'); ask(b'INCR', b'bids')", False),
    ],
)
def test_a_name_that_moves_the_start_past_a_deadline_cannot_hide_a_race(while_open, has_race):
    worker = process(python_program.command(BIDDER.replace("OPEN", while_open)))
    options = {
        "setup": lambda lab: lab.redis.mset({"closed_at": SEEDED, "bids": 1}),
        "check": serializable_outcome,
        "pauses": 0,
    }
    result = explore(worker, **options)
    if has_race:
        assert result.cause.reason is Reason.START_TOO_LATE
        assert explore(worker, **options, **result.cause.retry_with).counterexample
    else:
        assert result.verdict is Verdict.HOLDS
