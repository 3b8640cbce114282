"""The cost of a rare overlap, and where the work runs, decide which lock a job gets."""

import re

import pytest

from lockcourse.checklist.model import recommend
from lockcourse.checklist.model.schema import UNKNOWN

STACK = {"stack_framework": "symfony", "stack_database": "mysql", "stack_redis": "yes"}
REDIS_LOCKS = ("redis_lock", "renewed_redis_lock")
#: For each recipe, the question that asks what an overlap costs.
COST = {
    "cron_overlaps_itself": "harm",
    "daemon_runs_twice": "standby",
    "lock_expires_mid_job": "harm",
    "lock_stays_after_crash": "setting",
    "same_job_twice_at_once": "harm",
}
ASK_THE_LENGTH = ("cron_overlaps_itself", "lock_stays_after_crash", "same_job_twice_at_once")


def result_of(recipe, choices, **stack):
    answers = {f"{recipe}.{question}": choice for question, choice in choices.items()}
    return recommend(STACK | stack | {"recipe": recipe} | answers)


@pytest.mark.parametrize("recipe", COST)
def test_a_tolerable_overlap_gets_a_renewed_redis_lock_without_a_database(recipe):
    choices = {COST[recipe]: "tolerable"}
    if recipe in ASK_THE_LENGTH:
        choices["length"] = "unbounded"
    result = result_of(recipe, choices, stack_database="none")
    assert result.code == result.fix.code == "renewed_redis_lock"


@pytest.mark.parametrize("recipe", COST)
def test_a_tolerable_overlap_gets_a_database_lock_without_redis(recipe):
    result = result_of(recipe, {COST[recipe]: "tolerable"}, stack_redis="no")
    assert result.code == result.fix.code == "advisory_lock"


@pytest.mark.parametrize("recipe", ASK_THE_LENGTH)
def test_a_run_with_a_known_maximum_needs_no_renewal(recipe):
    result = result_of(recipe, {COST[recipe]: "tolerable", "length": "bounded"})
    assert result.code == result.fix.code == "redis_lock"


@pytest.mark.parametrize("recipe", COST)
def test_an_unknown_cost_never_gets_a_redis_lock(recipe):
    assert result_of(recipe, {COST[recipe]: UNKNOWN}).code not in REDIS_LOCKS


@pytest.mark.parametrize(
    ("recipe", "choices"),
    [
        ("busy_while_working", {"overlap": "damage", "connection": "one_machine"}),
        ("cron_overlaps_itself", {"harm": "load", "machines": "one"}),
        ("lock_expires_mid_job", {"harm": "database", "servers": "one"}),
        ("same_job_twice_at_once", {"harm": "damage", "connection": "one_machine"}),
    ],
)
def test_work_on_one_machine_gets_a_file_lock(recipe, choices):
    result = result_of(recipe, choices, stack_database="none", stack_redis="no")
    assert result.code == result.fix.code == "file_lock"


@pytest.mark.parametrize(
    ("recipe", "harm", "code"),
    [
        ("cron_overlaps_itself", "load", "redis_lock"),
        ("lock_expires_mid_job", "database", "fenced_lease"),
    ],
)
def test_a_record_that_does_not_say_where_the_work_runs_keeps_its_lock(recipe, harm, code):
    assert result_of(recipe, {"harm": harm}).code == code


def test_a_release_by_a_skipped_worker_gets_its_own_advice():
    assert result_of("lock_has_no_effect", {"lock": "released"}).fix.title.startswith("Release")


def test_a_debounced_job_needs_a_counter_only_if_no_run_may_be_lost():
    assert result_of("job_queued_many_times", {"job": "best_effort"}).fix.title.startswith("Drop")
    for choice in ("latest_state", UNKNOWN):
        assert result_of("job_queued_many_times", {"job": choice}).code == "advisory_lock/debounce"


@pytest.mark.parametrize(
    ("recipe", "choices"),
    [
        ("same_job_twice_at_once", {}),
        ("requests_must_take_turns", {"work": "any_order"}),
        ("parallel_calls_rejected", {"rule": "one_at_a_time", "callers": "many_jobs"}),
    ],
)
def test_queued_jobs_that_must_take_turns_are_requeued(recipe, choices):
    """Three job classes share one session per client, and an interrupted job can run again."""
    jobs = {"harm": "job_fails", "length": "bounded", "second_run": "requeue"}
    answers = {f"same_job_twice_at_once.{question}": choice for question, choice in jobs.items()}
    result = result_of(recipe, choices, stack_framework="laravel", **answers)
    source = result.fix.snippet_for(result.facts).source
    assert all(call in source for call in ("WithoutOverlapping(", "->shared()", "$job->release("))
    timeout, expiry = re.findall(r"(?:\$timeout = |lock\(\$key, )(\d+)", source)
    assert int(expiry) > int(timeout)


def test_a_web_request_that_must_take_its_turn_waits():
    answers = {"requests_must_take_turns.overlap": "minor"}
    result = result_of("same_job_twice_at_once", {"harm": "minor"}, **answers)
    assert result.code == "redis_lock/take_turns"
