"""Auditing a user's lock: each check, and the error messages for code that cannot be scored."""

import secrets
import xml.etree.ElementTree as ET

import pytest
import redis as redis_py

from lockcompat.audit import audit_lock, stress_test
from lockcourse.bugs import named
from locklab import LabkitError
from locklab.locks import COMPARE_AND_DELETE, COMPARE_AND_RENEW

pytestmark = pytest.mark.slow

#: The checks that even a correct lock of this kind fails.
ALWAYS = {"Can two workers overlap after a pause?", "If acquire times out, does the work get done?"}


def take(redis, px=100):
    token = secrets.token_hex(8)
    return token if redis.set("lock", token, nx=True, px=px) else None


def look_and_take(redis):
    token = secrets.token_hex(8)
    return None if redis.get("lock") else redis.set("lock", token, px=100) and token


def free(redis, token):
    return redis.eval(COMPARE_AND_DELETE, 1, "lock", token)


def renew(redis, token):
    return redis.eval(COMPARE_AND_RENEW, 1, "lock", token, 200)


def broken(card):
    pairs = zip(card.questions, card.scores.results, strict=True)
    return {question for question, line in pairs if not line.holds} - ALWAYS


@pytest.mark.sample(1)
@pytest.mark.parametrize(
    ("functions", "breaks"),
    [
        ((take, free), set()),
        ((take, free, renew), set()),
        ((lambda redis: redis.lock("lock", timeout=0.1, blocking=False),), set()),
        (
            (look_and_take, free),
            {
                "Can two workers acquire it at once?",
                "Can a failed acquire change its expiry?",
                "If acquire times out, can two workers overlap?",
            },
        ),
        (
            (lambda redis: take(redis, px=None), free),
            {
                "Can a crash leave it locked forever?",
                "Can a lost request leave it locked forever?",
                "If release times out, is it eventually freed?",
            },
        ),
        (
            (take, lambda redis, _: redis.delete("lock")),
            {"Can a stale holder release another's lock?"},
        ),
        (
            (take, free, lambda redis, _: redis.pexpire("lock", 200)),
            {"Can a stale holder renew another's lock?"},
        ),
        (
            (take, free, lambda redis, token: redis.set("lock", token, px=200)),
            {
                "Can a stale holder renew another's lock?",
                "Can a renewal recreate an expired lock?",
            },
        ),
    ],
)
def test_each_bug_fails_the_matching_checks(functions, breaks):
    assert broken(audit_lock(*functions)) == breaks


@pytest.mark.parametrize("wording", ["stale holder", "late owner"])
def test_a_result_is_found_by_its_current_or_released_question(wording):
    line = audit_lock(take, lambda redis, _: redis.delete("lock"))[wording]
    assert (line.summary, line.case.name) == ("A A t B A", "late-delete")
    with pytest.raises(KeyError, match="must match exactly one of: Can two workers"):
        audit_lock(take, free)["something else"]


def test_the_badge_states_the_bounds_and_never_claims_safety(tmp_path):
    card = audit_lock(take, free)
    text = card.badge(tmp_path / "lock.svg").read_text("utf-8")
    assert ET.fromstring(text).get("aria-label") == f"lock: {card.summary}"
    assert card.summary == "7 of 9 checks pass · 2 workers · 1 pause"
    assert "safe" not in text


def spins(_):
    while True:
        pass


def asks_for_ever(redis):
    while not redis.set("lock", "mine", nx=True):
        pass


def raises(_):
    raise ValueError("no such thing")


def sets_another_key(redis):
    return redis.set("other", 1, nx=True, px=100)


@pytest.mark.parametrize(
    ("functions", "sentence"),
    [
        ((asks_for_ever, free), "retries in a loop, limit the number of attempts."),
        ((raises, free), "Your worker raised ValueError: no such thing"),
        ((sets_another_key, free), 'Your lock does not use the key "lock"'),
        ((take, lambda redis, _: redis.execute_command("CL.THROTTLE", "x")), "CL.THROTTLE"),
        ((lambda _: 3,), "Your function returns int, which has no acquire()"),
    ],
)
def test_an_unusable_lock_is_not_scored_and_the_reason_is_given(functions, sentence):
    card = audit_lock(*functions)
    assert str(card).startswith("Not scored.")
    assert sentence in str(card)
    assert card.summary == "not scored"


def test_a_lock_with_its_own_client_is_not_scored(closed_port):
    card = audit_lock(lambda _: take(redis_py.Redis("127.0.0.1", closed_port)), free)
    assert str(card).startswith("Not scored.")
    assert f"opens its own connection to 127.0.0.1:{closed_port}" in str(card)
    assert card.summary == "not scored"


def test_a_busy_loop_is_aborted(monkeypatch):
    monkeypatch.setattr("locklab.engine.runtime.process.BUSY_LOOP_LIMIT_S", 0.3)
    assert "without sending a command" in str(audit_lock(spins, free))


@pytest.mark.parametrize("functions", [(3, free), (take, raises), (free, free), (take, free, 3)])
def test_wrong_signatures_are_rejected_with_a_usage_message(functions):
    with pytest.raises(
        LabkitError, match=r"cannot be called with \d arguments. audit_lock\(acquire"
    ):
        audit_lock(*functions)


def test_a_stress_test_misses_a_bug_that_exploration_finds():
    case = named("check-then-delete")
    assert stress_test(case.buggy, check=case.check) == "10,000 random runs: none failed."
    assert case.explore(case.buggy).violating == case.violation_counts[0] > 0


def test_a_stress_test_finds_a_race_that_needs_no_pause():
    case = named("look-then-take")
    assert stress_test(case.buggy, check=case.check, runs=1_000) == stress_test(
        case.buggy, check=case.check, runs=1_000
    )
    assert "none" not in stress_test(case.buggy, check=case.check, runs=1_000)
