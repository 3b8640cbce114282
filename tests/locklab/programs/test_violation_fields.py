"""A report depends on the fields of a violation, and not on its sentence."""

import copy
import pickle
from dataclasses import replace

import pytest

from locklab import (
    correct_lock,
    no_lost_update,
    one_effect_per_key,
    only_the_owner_releases,
    replay,
    serializable_outcome,
)
from locklab.command.invariants import parse_invariant
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.doubtful import _as_violation
from locklab.engine.invariants.locks.findings import Finding
from locklab.engine.invariants.locks.work import Activity, Work
from locklab.engine.model.verdict import Reason
from locklab.engine.model.violations import Violation
from locklab.stores import sqlite
from tests.locklab.programs.test_diagnosis import count

LARAVEL_KEY = "laravel-database-laravel-cache-5c785c036466adea360111aa28563bfd556b5fba"


def shop(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE item (id INTEGER PRIMARY KEY, sold INT)",
        "INSERT INTO item VALUES (1, 0)",
        "CREATE TABLE tag (name TEXT PRIMARY KEY)",
    )


def sell(me):
    [(sold,)] = me.shared.db.execute("SELECT sold FROM item WHERE id = 1").rows
    me.shared.db.execute("UPDATE item SET sold = ? WHERE id = 1", sold + 1)


def tag(me):
    if not me.shared.db.execute("SELECT name FROM tag WHERE name = 'php'").rows:
        me.shared.db.execute("INSERT INTO tag VALUES ('php')")


def charge(me):
    me.redis.get("order")
    me.event("effect", key="charge")


def leased(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        me.redis.incr("n")
        me.redis.delete("lock")


RACES = "A B A B A B A B"
FAILURES = {
    "key": (count, RACES, serializable_outcome, "lost update"),
    "monitor": (count, RACES, no_lost_update.on("n"), "lost update"),
    "final value": (count, RACES, parse_invariant("final:n=2"), "lost update"),
    "row": (sell, "A B A B", serializable_outcome, "lost update"),
    "query": (sell, "A B A B", parse_invariant("SELECT 1 FROM item WHERE sold < 2"), "lost update"),
    "duplicate key": (tag, "A B A B", serializable_outcome, "check-then-act"),
    "repeat": (charge, "A B", one_effect_per_key, "repeated run"),
    "release": (leased, "A t B A A", only_the_owner_releases, "expired lease"),
    "mistake": (leased, "A t B A A", correct_lock, ""),
}


@pytest.mark.parametrize(
    ("worker", "schedule", "check", "anomaly"), FAILURES.values(), ids=FAILURES
)
def test_the_diagnosis_needs_no_sentence(worker, schedule, check, anomaly):
    trace = replay(worker, schedule, setup=shop, check=check, partial=True)
    blank = replace(trace, broken=trace.violation.reworded("?"), rule="?")
    assert diagnose(trace).anomaly == anomaly
    assert diagnose(blank) == diagnose(trace)


@pytest.mark.parametrize(("message", "anomaly"), [("n is too low", "lost update"), ("wrong", "")])
def test_the_users_own_message_says_which_key_is_damaged(message, anomaly):
    assert diagnose(replay(count, RACES, check=lambda lab: message)).anomaly == anomaly


def test_a_word_in_our_own_sentence_is_not_a_key():
    violation = replay(count, RACES, check=serializable_outcome).violation
    assert "at a time" in violation and not violation.concerns_key("time")


def test_a_long_key_keeps_its_diagnosis_and_has_one_name():
    trace = replay(lambda me: count(me, LARAVEL_KEY), RACES, check=serializable_outcome)
    name = "laravel-database-laravel-cache-5c785c..."
    assert diagnose(trace).anomaly == "lost update"
    assert trace.redacted().broken.startswith(f"{name} is 1")


def test_a_doubt_about_work_knows_its_key():
    work = Work.of(Activity.WRITE, "SETEX rates")._replace(key="rates")
    doubt = Finding(Reason.UNGUARDED_WORK, "A", "lock", work=work).as_doubt()
    violation = _as_violation(doubt)
    assert violation.concerns_key("rates") and violation.concerns_key("lock")


@pytest.mark.parametrize("clone", [copy.deepcopy, lambda each: pickle.loads(pickle.dumps(each))])
def test_a_copy_is_a_string_with_the_same_fields(clone):
    violation = replay(tag, "A B A B", setup=shop, check=serializable_outcome).broken
    other = clone(violation)
    assert isinstance(other, Violation) and other == str(violation)
    assert vars(other) == vars(violation)
    assert (other.workers, other.sql_error) == (("B",), "a duplicate key")
