"""A timeline marks the step that does the damage, and only if the trace justifies it."""

import re

import pytest

from locklab import LabkitError, mutual_exclusion, replay
from locklab.drawing.timeline import timeline
from locklab.stores import sqlite
from tests.labkit.traces import TRACES, account, money_is_right, take_then_expire, withdraw

READ = "SELECT credit FROM customers WHERE id = 1"
WRITE = "UPDATE customers SET credit = 70 WHERE id = 1"


def marked(trace, **settings):
    """The number of the marked step and its label, or None."""
    svg = timeline(trace, **settings).svg
    step = re.search(r'class="step code end said">(\d+)<', svg)
    label = re.search(r'class="damage"/><text[^>]*class="strong said">([^<]+)<', svg)
    assert bool(step) == bool(label) == ('class="frame"' in svg)
    return step and (int(step[1]), label[1].replace("&#x27;", "'"))


def violated(lab):
    return "the data is wrong"


def run_sql(schedule, first, second):
    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE customers (id INT PRIMARY KEY, credit INT, visits INT)",
            "INSERT INTO customers VALUES (1, 100, 0), (2, 100, 0)",
        )

    def running(statements):
        def worker(me):
            for statement in statements:
                me.shared.db.execute(statement)

        return worker

    workers = {"A": running(first), "B": running(second)}
    return replay(workers, schedule, setup=setup, check=violated)


def test_a_write_after_a_stale_read_is_marked_and_explained():
    trace = replay(withdraw, "A B B A", setup=account, check=money_is_right)
    assert marked(trace) == (4, "overwrites B's write")
    text = " ".join(re.findall(r'class="reason start">([^<]+)', timeline(trace).svg))
    assert text.endswith("A read balance in step 1, before B&#x27;s change took effect in step 3.")
    assert "A runs SET balance 70 (this step overwrites B&#x27;s write).<" in timeline(trace).svg


def test_a_trace_that_violates_nothing_has_no_mark():
    assert marked(replay(withdraw, "A B B A", setup=account)) is None


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("expiry", (5, "deletes B's lock")),
        ("overlap", (4, "violates the invariant")),
        ("late request", (4, "takes effect a second time")),
    ],
)
def test_the_label_says_what_the_step_does(name, expected):
    assert marked(TRACES[name]()) == expected


def test_a_violation_is_marked_while_the_workers_are_still_working():
    def work(me):
        me.redis.incr("started")
        with me.critical_section():
            me.work(1)

    trace = replay(work, "A B", check=mutual_exclusion)
    assert marked(trace) == (2, "violates the invariant")
    assert ">working<" in timeline(trace).svg


@pytest.mark.parametrize(
    ("schedule", "before", "value", "expected"),
    [
        ("A B A A B B", None, "report", (5, "repeats A's work")),
        ("A B B A A B", None, "report", (4, "repeats B's work")),
        ("A B A A B B", None, "1", (6, "overwrites A's write")),
        ("A B A A B B", None, "item of {}", (6, "overwrites A's write")),
        ("A B A A B B", "credit=100", "credit=70", (6, "overwrites A's write")),
    ],
)
def test_repeated_work_is_told_from_a_lost_update(schedule, before, value, expected):
    def setup(lab):
        if before:
            lab.redis.set("result", before)

    def build(me):
        me.redis.get("result")
        me.redis.incr("builds")
        me.redis.set("result", value.format(me.name))

    assert marked(replay(build, schedule, setup=setup, check=violated)) == expected


def test_only_the_renewal_of_another_workers_lock_is_marked():
    def renew(me):
        me.redis.set("lock", me.name, nx=True, ex=10)
        me.redis.expire("lock", 20)

    assert marked(replay(renew, "A t B A B", check=violated)) == (4, "renews B's lock")
    assert marked(replay(renew, "A A t B B", check=violated)) is None


def test_a_crash_between_two_writes_is_marked():
    trace = replay(take_then_expire, "A A! B", check=violated)
    assert marked(trace) == (2, "crashes halfway")


@pytest.mark.parametrize(
    ("schedule", "first", "second", "expected"),
    [
        ("A B A", [READ, WRITE], [WRITE], (3, "overwrites B's write")),
        ("B A A", [READ, WRITE], [WRITE], None),
        ("A B A A", [READ, READ, WRITE], [WRITE], None),
        ("A B A", [READ, WRITE.replace("70", "credit - 30")], [WRITE], None),
        ("A B A", [READ, f"{WRITE} AND credit = 100"], [WRITE], None),
        ("A B A", [READ, WRITE], [WRITE.replace("credit", "visits")], None),
        ("A B A", [READ, WRITE], [WRITE.replace("id = 1", "id = 2")], None),
        ("A B A A A", [READ, "BEGIN", WRITE, "ROLLBACK"], [WRITE], None),
        (
            "A B A",
            ["SELECT COUNT(*) FROM customers", "INSERT INTO customers VALUES (3, 0, 0)"],
            ["INSERT INTO customers VALUES (4, 0, 0)"],
            (3, "acts on a stale read"),
        ),
    ],
)
def test_sql_is_blamed_only_if_it_commits_over_a_change_that_it_missed(
    schedule, first, second, expected
):
    assert marked(run_sql(schedule, first, second)) == expected


def test_the_caller_can_choose_the_step_and_its_label():
    trace = replay(withdraw, "A B B A", setup=account, check=money_is_right)
    assert marked(trace, damage=2) == (2, "does the damage")
    assert marked(trace, damage=4) == (4, "overwrites B's write")
    assert marked(trace, damage=(2, "reads too early")) == (2, "reads too early")
    assert marked(trace, damage=0) is None
    with pytest.raises(LabkitError, match="damage=5: this trace has 4 steps"):
        timeline(trace, damage=5)
