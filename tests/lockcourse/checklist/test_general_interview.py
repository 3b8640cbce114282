"""Cases that the general interview must tell apart, for users who choose no recipe."""

import pytest

from lockcourse.checklist.model import UNKNOWN, deny, next_questions, recommend
from tests.lockcourse.checklist.views import result_view

STACK = {"stack_framework": "laravel", "stack_database": "mysql", "stack_redis": "yes"}
STAMPEDE = STACK | {"problem": "recompute", "writes": "redis", "double_run": "wasteful"}


def test_a_stampede_asks_whether_the_old_value_may_be_served():
    assert "stale_ok" in [fact.id for fact in next_questions(STAMPEDE)]


@pytest.mark.parametrize(
    "stale_ok, code",
    [("yes", "single_flight/serve_stale"), ("no", "single_flight"), ("unknown", "single_flight")],
)
def test_requests_wait_for_a_rebuild_only_if_they_need_the_new_value(stale_ok, code):
    assert recommend(STAMPEDE | {"stale_ok": stale_ok}).code == code


@pytest.mark.parametrize("writes", ["database", "redis", "store"])
@pytest.mark.parametrize("assumption", ["writers_cooperate", "different_fields"])
def test_session_locking_remains_when_the_values_cannot_be_separated(writes, assumption):
    answers = STACK | {"problem": "lost_update", "change_kind": "session", "writes": writes}
    assert recommend(deny(answers, assumption)).code == "advisory_lock/session"


def code_for(**answers):
    return recommend(STACK | answers).code


@pytest.mark.parametrize(
    "double_run, duration, expected",
    [
        ("wasteful", "bounded", "redis_lock"),
        ("wasteful", "long", "renewed_redis_lock"),
        ("wrong", "bounded", "advisory_lock"),
    ],
)
def test_conflicting_jobs_get_a_redis_lock_if_an_overlap_only_wastes_work(
    double_run, duration, expected
):
    facts = {"problem": "job_conflict", "if_busy": "skip"}
    assert code_for(**facts, double_run=double_run, duration=duration) == expected


@pytest.mark.parametrize(
    "facts",
    [
        {"problem": "lost_update", "change_kind": "edit"},
        {"problem": "out_of_order", "updates_needed": "forward"},
    ],
)
def test_an_overwritten_status_gets_a_guarded_transition(facts):
    assert code_for(**facts, overwritten_status="yes") == "state_transition/forward_only"
    assert not code_for(**facts, overwritten_status="unknown").startswith("state_transition")


@pytest.mark.parametrize(
    "best_effort, expected", [("yes", "redis_time_slot"), ("unknown", "once_per_time_slot")]
)
def test_a_scheduled_message_gets_the_redis_slot_if_a_rare_repeat_is_acceptable(
    best_effort, expected
):
    facts = {"problem": "job_overlap", "trigger": "schedulers", "rerun_harm": "yes"}
    assert code_for(**facts, writes="external", best_effort_run=best_effort) == expected


REPEATED_EMAILS = {
    "writes": "database_and_external",
    "has_id": "yes",
    "receiver_dedupes": "message",
    "duplicated": "call",
    "in_doubt": "repeat",
}
OVERLAPPING_RUNS = {"problem": "job_overlap", "trigger": "schedule", "rerun_harm": "yes"}


@pytest.mark.parametrize("problem", [{"problem": "duplicate"}, OVERLAPPING_RUNS])
def test_the_job_claim_is_per_item_and_not_per_run(problem):
    view = result_view(REPEATED_EMAILS | problem)
    assert view["result"]["pattern"] == "job_claim"
    assert "Claim each item with its own key" in view["lead"]["summary"]


COUPON = STACK | {
    "family": "limit",
    "problem": "oversell",
    "writes": "database",
    "needs_hold": "no",
    "single_row": "yes",
    "retried": "yes",
}


def test_the_limit_per_customer_is_asked():
    assert "per_customer_limit" in [fact.id for fact in next_questions(COUPON)]


@pytest.mark.parametrize("answer", ["yes", UNKNOWN])
def test_both_limits_get_code_that_enforces_both(answer):
    result = recommend(COUPON | {"per_customer_limit": answer})
    assert (result.code, result.companions) == ("conditional_update/coupon_limits", ())


def test_a_total_alone_gets_the_plain_update():
    result = recommend(COUPON | {"per_customer_limit": "no"})
    assert (result.code, result.certain) == ("conditional_update", True)
