"""The graders of released notebook 09 accept correct answers and explain wrong ones."""

import secrets

import pytest
import redis

from labkit.contention.services import SYSTEMS
from labkit.exercises import nb09
from locklab import assert_holds, freed_after_crash, mutual_exclusion, only_the_owner_releases
from locklab.locks import COMPARE_AND_DELETE

pytestmark = [pytest.mark.slow, pytest.mark.sample(1)]


def test_the_correct_diagnosis_passes():
    assert nb09.diagnose(SYSTEMS).solved
    assert nb09.diagnose(dict(SYSTEMS)).solved


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        ({"A": "healthy"}, "the hold time is unchanged, so the work has not become slower"),
        (
            {"A": "more work inside the lock"},
            "the hold time is unchanged, so the work has not become slower",
        ),
        ({"C": "more traffic"}, "attempts time out instead of finding the lock busy"),
        ({"E": "no idea"}, "'no idea' is not one of \"healthy\""),
    ],
)
def test_feedback_on_a_wrong_cause_names_the_deciding_signal(change, sentence):
    mark = nb09.diagnose({**SYSTEMS, **change})
    assert not mark.solved
    assert sentence in mark.sentence


def two_rules(worker):
    assert_holds(
        worker, check=[mutual_exclusion, freed_after_crash.on("lock")], pauses=0, faults="!"
    )
    assert_holds(worker, check=only_the_owner_releases.on("lock"), pauses=1)


def three_asserts(worker):
    assert_holds(worker, check=mutual_exclusion, pauses=0)
    assert_holds(worker, check=freed_after_crash.on("lock"), faults="!", pauses=1)
    assert_holds(worker, check=only_the_owner_releases, pauses=2)


@pytest.mark.parametrize("test", [two_rules, three_asserts])
def test_correct_tests_pass(test):
    mark = nb09.write_the_test(test)
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("test", "sentence"),
    [
        (lambda worker: None, "It passes for a lock that is broken: GET followed by SET"),
        (
            lambda worker: assert_holds(worker, check=mutual_exclusion, pauses=0),
            "It passes for a lock that is broken: the lock has no TTL",
        ),
        (
            lambda worker: assert_holds(worker, check=mutual_exclusion, pauses=1),
            "It fails for a lock that is right",
        ),
        (lambda: None, "Your test raised TypeError"),
    ],
)
def test_wrong_tests_get_specific_feedback(test, sentence):
    mark = nb09.write_the_test(test)
    assert not mark.solved
    assert sentence in mark.sentence


def free(r, token):
    r.eval(COMPARE_AND_DELETE, 1, "lock", token)


def asks_with_get(r):
    token = secrets.token_hex(8)
    for _ in range(3):
        try:
            return token if r.set("lock", token, nx=True, get=True, px=100) in (None, token) else ""
        except redis.TimeoutError:
            pass


def looks_afterwards(r):
    token = secrets.token_hex(8)
    for _ in range(3):
        try:
            r.set("lock", token, nx=True, px=100)
            return token if r.get("lock") == token else None
        except redis.TimeoutError:
            pass


def takes_or_keeps(r):
    """However often this arrives, it does the same."""
    script = """local owner = redis.call('GET', KEYS[1])
    if owner and owner ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[1], ARGV[1], 'PX', 100) return 1"""
    token = secrets.token_hex(8)
    for _ in range(3):
        try:
            return token if r.eval(script, 1, "lock", token) else None
        except redis.TimeoutError:
            pass


@pytest.mark.parametrize("acquire", [asks_with_get, looks_afterwards, takes_or_keeps])
def test_an_acquire_that_recognizes_its_token_survives_timeouts(acquire):
    mark = nb09.survive_silence(acquire, free)
    assert mark.solved, mark


def once(r):
    token = secrets.token_hex(8)
    return token if r.set("lock", token, nx=True, px=100) else None


def asks_again_without_get(r):
    token = secrets.token_hex(8)
    for _ in range(2):
        try:
            return token if r.set("lock", token, nx=True, px=100) else None
        except redis.TimeoutError:
            pass


def goes_in_anyway(r):
    try:
        return once(r)
    except redis.TimeoutError:
        return "anyway"


@pytest.mark.parametrize(
    ("acquire", "sentence"),
    [
        (once, 'does the work get done? Look at "A? B"'),
        (asks_again_without_get, "does the work get done? Look at"),
        (goes_in_anyway, "Look at"),
        (lambda r: None, "No worker enters the critical section"),
    ],
)
def test_wrong_timeout_handling_gets_specific_feedback(acquire, sentence):
    mark = nb09.survive_silence(acquire, free)
    assert not mark.solved
    assert sentence in mark.sentence


def test_a_retried_release_must_not_delete_the_next_holders_lock():
    def to_be_sure(r, token):
        try:
            free(r, token)
        except redis.TimeoutError:
            r.delete("lock")

    mark = nb09.survive_silence(asks_with_get, to_be_sure)
    assert "deletes a lock that is not yours" in mark.sentence
