"""Where the recipes on messages and outgoing calls lead, and which fixes exclude others."""

import pytest

from lockcourse.checklist.model import deny, recommend
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view

STACK = {"stack_framework": "php", "stack_database": "mysql", "stack_redis": "yes"}


def answers_to(recipe, **choices):
    named = {f"{recipe}.{question}": value for question, value in choices.items()}
    return STACK | {"recipe": recipe} | named


@pytest.mark.parametrize(
    ("doubt", "claim"), [("repeat", "job_claim/per_recipient"), ("hold", "at_most_once")]
)
def test_only_one_script_on_one_machine_sends_its_emails_under_a_file_lock(doubt, claim):
    one_script = answers_to("email_sent_twice", doubt=doubt, sender="one_script")
    assert recommend(one_script).code == "file_lock"
    assert recommend(one_script | {"stack_database": "none"}).code == "file_lock"
    assert recommend(deny(one_script, "ends_with_process")).code != "file_lock"
    for sender in ({}, {"sender": "several"}, {"sender": "unknown"}):
        assert recommend(answers_to("email_sent_twice", doubt=doubt, **sender)).code == claim


@pytest.mark.parametrize(
    ("rule", "lock"), [("one_at_a_time", "redis_lock/take_turns"), ("harmful", "advisory_lock")]
)
def test_only_calls_from_queued_jobs_get_one_worker_instead_of_a_lock(rule, lock):
    queued = recommend(answers_to("parallel_calls_rejected", rule=rule, callers="queued_jobs"))
    assert (queued.fix.title, queued.certain) == ("Use a separate queue with one worker", True)
    for callers in ({}, {"callers": "anything"}, {"callers": "unknown"}):
        answers = answers_to("parallel_calls_rejected", rule=rule, connection="direct", **callers)
        assert recommend(answers).code == lock


def test_messages_about_rolled_back_changes_need_no_outbox():
    answers = answers_to("message_lost_after_commit", receiver="only_rollbacks")
    assert recommend(answers).code == "dispatch_after_commit"


@pytest.mark.parametrize(
    ("recipe", "replaced"),
    [
        # An outbox is written before the commit, so it must not wait for the commit.
        ("message_lost_after_commit", "job_before_commit"),
        # If other code marks the order as paid, its only payment is marked for a refund.
        ("order_paid_twice", "webhook_and_return_page"),
    ],
)
def test_every_fix_replaces_the_one_that_contradicts_it(recipe, replaced):
    assert {replaced in result_view(path)["case"]["replaces"] for path in paths(recipe)} == {True}


@pytest.mark.parametrize(
    "recipe, choice, code",
    [
        ("refunded_twice", {"refunded_twice.duplicate": "approved"}, "idempotency_key"),
        ("payout_sent_twice", {"payout_sent_twice.source": "recorded"}, "pessimistic_locking"),
    ],
)
def test_only_sending_or_only_debiting_needs_no_payout_ledger(recipe, choice, code):
    answers = {
        "recipe": recipe,
        "remote_call_unknown.provider": "key",
        "balance_overdrawn.spending": "purchase",
        "balance_overdrawn.balance": "summed",
    }
    assert recommend(answers | choice).code == code
