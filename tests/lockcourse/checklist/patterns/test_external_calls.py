"""Error paths of the patterns that talk to another system. Each check runs as one worker."""

import pytest

from lockcourse.checklist.code.folders import code_ids
from tests.lockcourse.checklist.patterns.harness.catalogue import in_laravel_and_another, stacks
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError


def time_out(*arguments):
    raise CodeError("RuntimeException", "timed out")


def ignore(*arguments):
    return None


def error_of(function, *arguments):
    try:
        function(*arguments)
    except CodeError as error:
        return error.message
    raise AssertionError("The call did not raise an error")


def roll_back(worker, work):
    assert error_of(worker.transaction, lambda: time_out(work())) == "timed out"


def failed_message_is_kept_and_blocks_no_other(worker, call):
    is_a_job = worker.lab.language == "laravel"
    assert is_a_job or "same transaction" in error_of(call, "add_to_outbox", "alone")
    roll_back(worker, lambda: call("add_to_outbox", "rolled back"))
    worker.transaction(lambda: [call("add_to_outbox", payload) for payload in "ab"])
    sent = []

    def send(*message):
        sent.append(message)
        if len(sent) == 1:
            time_out()
        return True

    if not is_a_job:
        refusal = error_of(worker.transaction, lambda: call("relay_outbox", send))
        assert "inside a" in refusal or "durable" in refusal
    call("relay_outbox", send)
    assert sorted(payload for _, payload in sent) == ["a", "b"]
    worker.lab.advance(60)
    call("relay_outbox", send)
    assert sent[2:] == sent[:1]

    def send_while_another_relay_fails(*message):
        call("relay_outbox", time_out)
        return send(*message)

    worker.transaction(lambda: [call("add_to_outbox", payload) for payload in "cd"])
    call("relay_outbox", send_while_another_relay_fails)
    assert len(sent) == 4, "The relay sent a message that another had claimed since its read."


def unfinished_call_resumes_until_its_key_expires(worker, call):
    def send(key, request):
        return "paid"

    assert error_of(call, "call_once", "a", "50", time_out, ignore) == "timed out"
    assert error_of(call, "call_once", "A", "60", send, time_out) == "timed out"
    assert "as a string" in error_of(call, "call_once", "a", "50", ignore, ignore)
    assert "different request" in error_of(call, "call_once", "a", "60", send, ignore)
    assert not call("unfinished_calls")  # they could still be in flight
    worker.lab.advance(301)
    assert dict(call("unfinished_calls")) == {"a": "50", "A": "60"}
    assert not call("expired_calls")
    assert call("call_once", "a", "50", send, ignore)["first"]
    worker.lab.advance(86400)
    assert not call("unfinished_calls")
    assert dict(call("expired_calls")) == {"A": "60"}
    assert "expired" in error_of(call, "call_once", "A", "60", time_out, ignore)
    assert call("call_once", "a", "50", time_out, time_out) == {"result": "paid", "first": False}


def request_joins_the_callers_transaction(worker, call):
    roll_back(worker, lambda: call("record_request", "a", "50"))
    worker.transaction(lambda: [call("record_request", key, "50") for key in "bbB"])
    assert sorted(call("pending_requests")) == ["B", "b"]
    assert "before sending" in error_of(call, "send_or_reconcile", "a", object(), ignore)
    assert sorted(call("resume_requests", "other-", object(), ignore)) == ["B", "b"]


def timed_out_delivery_is_listed_and_not_resent(worker, call):
    roll_back(worker, lambda: call("record_delivery", "a", "hello"))
    worker.transaction(lambda: [call("record_delivery", key, "hello") for key in "bbB"])
    assert error_of(call, "send_at_most_once", "b", time_out) == "timed out"
    assert not call("stalled_deliveries")
    worker.lab.advance(600)
    assert call("send_at_most_once", "b", time_out) == "unconfirmed"
    assert dict(call("stalled_deliveries")) == {"b": "sending", "B": "pending"}

    call("record_delivery", "c", "hello")
    worker.lab.advance(600)
    prefix = [] if worker.lab.language in ("laravel", "django") else [""]
    stuck = call("resume_deliveries", *prefix, time_out)
    assert stuck == ["b"], "A person must get no pending row."
    sent = []
    call("resume_deliveries", *prefix, lambda payload: not sent.append(payload))
    assert sent == ["hello"], "A run during an outage must use up only one pending row."
    assert not prefix or call("resume_deliveries", "other-", time_out) == ["b"]
    if worker.lab.language == "django":
        assert "as a string" in error_of(call, "record_delivery", "d", {"order": 1})


def failed_deletion_blocks_no_other(worker, call):
    worker.sql("INSERT INTO assets VALUES (1, 'retired', 0), (2, 'retired', 1)")
    arguments = "purge_assets", lambda asset: asset == 2 or time_out()
    if worker.lab.language == "laravel":  # It reports the error instead of throwing it.
        call(*arguments)
    else:
        assert error_of(call, *arguments) == "timed out"
    rows = worker.lab.sql("SELECT status FROM assets ORDER BY id")
    assert [status for (status,) in rows] == ["retrying", "deleted"]


def constantly_changing_state_is_requeued(worker, call):
    def change(*arguments):
        call("set_desired_state", "a", "on")
        return True

    worker.transaction(change)
    if worker.lab.language == "laravel":
        worker.call("dispatch_job", "PushState", "a")
        worker.call("work_queue", change)
        assert worker.lab.sql("SELECT attempts FROM outbox") == [(1,)]
    else:
        assert call("push_state", "a", change) == "requeue"


def failed_fetch_keeps_the_state(worker, call):
    assert call("fetch_latest", "a", lambda key: "active")
    assert "as a string" in error_of(call, "fetch_latest", "a", ignore)
    assert worker.lab.value("SELECT state FROM remote_objects") == "active"


def only_higher_versions_apply(worker, call):
    versions = [0, 0, 10, 9, 2**60, 2**60 + 1]
    applied = [call("apply_if_newer", "a", "sent", version) for version in versions]
    assert applied == [True, False, True, False, True, True]
    assert "negative" in error_of(call, "apply_if_newer", "b", "sent", -1)


def refresh_token_is_kept_unless_replaced(worker, call):
    expiry = "NULL" if worker.lab.language == "django" else 0
    worker.sql(f"INSERT INTO oauth_tokens VALUES (1, 'old', 'refresh', {expiry})")
    assert error_of(call, "get_access_token", 1, time_out) == "timed out"
    assert call("get_access_token", 1, lambda token: {"access_token": "new"}) == "new"
    assert worker.lab.value("SELECT refresh_token FROM oauth_tokens") == "refresh"


def payment_without_a_pending_order_is_not_dropped(worker, call):
    assert "not found" in error_of(call, "record_payment", "a", 1, 50)
    worker.sql("INSERT INTO orders VALUES (1, 'cancelled', NULL)")
    assert call("record_payment", "a", 1, 50) == "to_refund"


CHECKS = {
    "transactional_outbox": failed_message_is_kept_and_blocks_no_other,
    "idempotency_key": unfinished_call_resumes_until_its_key_expires,
    "reconciliation": request_joins_the_callers_transaction,
    "at_most_once": timed_out_delivery_is_listed_and_not_resent,
    "deferred_deletion": failed_deletion_blocks_no_other,
    "state_sync": constantly_changing_state_is_requeued,
    "fetch_latest": failed_fetch_keeps_the_state,
    "versioned_update": only_higher_versions_apply,
    "locked_refresh": refresh_token_is_kept_unless_replaced,
    "surplus_payment": payment_without_a_pending_order_is_not_dropped,
}


@pytest.mark.parametrize(
    "pattern, check, language, database",
    [
        pytest.param(pattern, CHECKS[pattern], *stack, marks=in_laravel_and_another(*stack))
        for pattern in code_ids()
        if pattern in CHECKS
        for stack in stacks(pattern)
    ],
)
def test_error_path(pattern, check, language, database):
    def work(worker):
        check(worker, lambda function, *arguments: worker.call(function, worker.db, *arguments))

    case = Case(check.__name__, work, lambda lab: "", workers="A", wrap_in_transaction=False)
    with Lab(pattern, case, language, database) as lab:
        lab.run()
