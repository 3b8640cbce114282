"""The scorecard, which checks one lock against several catalogue cases."""

import pytest

from lockcourse import bugs as faults
from lockcourse.bugs.cases.releasing import watch_release_worker
from lockcourse.bugs.scorecard import DEFAULT_CASES, compare, score
from lockcourse.bugs.workers import correct_worker, raw_lock_worker
from locklab import LabkitError
from locklab.locks import COMPARE_AND_DELETE

pytestmark = pytest.mark.slow


def taking(take, release):
    def worker(me):
        token = me.token()
        if not take(me.redis, token):
            return False
        with me.critical_section():
            me.redis.incr("work")
        release(me.redis, token)
        return True

    return worker


def take(redis, token):
    return redis.set("lock", token, nx=True, px=100)


def asking_for_ever(redis, token):
    while not take(redis, token):
        pass
    return True


plain_delete = taking(take, lambda redis, token: redis.delete("lock"))


def test_a_plain_delete_passes_three_of_the_four_default_cases():
    card = score(plain_delete)
    assert [line.case.name for line in card.results] == list(DEFAULT_CASES)
    assert [line.summary for line in card.results] == ["holds", "holds", "holds", "A A t B A"]
    assert str(card).splitlines()[-2:] == [
        "late-delete       fails in 14 of 44 schedules: A A t B A",
        "3 of 4 cases hold. In a normal run, the work is always done and the lock is free "
        "afterwards.",
    ]


def test_each_result_counts_the_schedules_that_meet_its_coverage_condition():
    lines = [line.details for line in score(correct_worker).results]
    assert lines[0].endswith("in 4 of them a second worker found the lock busy")
    assert lines[-1].endswith("in 78 of them a stale holder's release was rejected")


@pytest.mark.parametrize(
    "take_it",
    [
        lambda redis, token: redis.set("lock", token, nx=True, px=100),
        lambda redis, token: redis.set("lock", token, nx=True, get=True, px=100) is None,
        lambda redis, token: redis.setnx("lock", token),
    ],
)
def test_a_failed_acquire_counts_as_contention_for_any_command(take_it):
    card = score(taking(take_it, lambda redis, token: redis.delete("lock")), ["look-then-take"])
    assert "in 4 of them a second worker found the lock busy" in card.results[0].details


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (lambda me: False, "No worker enters the critical section in 1 of 1 schedules"),
        (lambda me: me.redis.sett("lock"), "Your worker raised AttributeError: 'Redis' object"),
        (lambda me: me.redis.execute_command("MONITOR"), "MONITOR"),
        (
            taking(
                lambda redis, token: redis.set("mylock", "taken", nx=True, px=100),
                lambda redis, token: redis.delete("mylock"),
            ),
            'Your lock does not use the key "lock"',
        ),
        (
            taking(asking_for_ever, lambda redis, token: redis.delete("lock")),
            "Some schedules exceed 60 steps. If your worker retries in a loop",
        ),
    ],
)
def test_an_unusable_lock_is_not_scored_and_the_reason_is_given(worker, sentence):
    card = score(worker)
    assert card.results == ()
    assert str(card).startswith("Not scored. ")
    assert sentence in str(card)
    assert ".." not in str(card)


@pytest.mark.parametrize(
    ("release", "remark"),
    [
        (lambda redis, token: None, "However, the lock leaks even in a normal run"),
        (lambda redis, token: redis.get("lock") == 7, "However, the lock leaks"),
        (
            lambda redis, token: redis.eval(COMPARE_AND_DELETE, ["lock", token], 1),
            "it is not released. Your worker raised DataError",
        ),
        (lambda redis, token: redis.delete("lock", tokne), "raised NameError"),  # noqa: F821
        (
            lambda redis, token: redis.delete("lock") and 1 / 0,
            "However, even a normal run fails: Your worker raised ZeroDivisionError",
        ),
    ],
)
def test_a_broken_release_is_reported(release, remark):
    assert remark in score(taking(take, release)).baseline_note


def test_a_release_with_watch_meets_the_coverage_condition():
    card = score(watch_release_worker(), ["late-delete"])
    assert "in 22 of them a stale holder's release was rejected" in card.results[0].details


def test_a_holders_crash_is_counted_for_any_token_format():
    for token in "taken", "2cdd0fa547b417f29b79fa2e34e292d2":
        card = score(raw_lock_worker(token=lambda me, token=token: token), ["take-then-expire"])
        assert "in 14 of them a worker crashed while it held the lock" in card.results[0].details


def test_an_unknown_case_suggests_a_similar_one():
    with pytest.raises(LabkitError, match='(?s)no case "late-delet".*an owner check +late-delete'):
        score(correct_worker, ["late-delet"])


def test_compare_shows_one_row_per_lock():
    table = str(
        compare({"DEL": plain_delete, "compare": correct_worker}, ["look-then-take", "late-delete"])
    )
    assert table.splitlines() == [
        "         look-then-take  late-delete",
        "DEL      holds           A A t B A",
        "compare  holds           holds",
    ]


@pytest.mark.repeat
def test_a_mutant_scores_worse_than_the_correct_worker():
    """The default cases detect each omitted safeguard."""
    for part in {"nx": False}, {"ttl_ms": None}, {"script": "return redis.call('DEL', KEYS[1])"}:
        assert (
            score(raw_lock_worker(**part)).passed_count < score(raw_lock_worker()).passed_count == 4
        )


def test_the_default_cases_exist_and_cover_three_bug_classes():
    assert {faults.named(name).fault for name in DEFAULT_CASES} == {"F01", "F02", "F04"}
