"""Work is neither lost nor repeated when a run stops early, or when callers name it differently."""

import json

import pytest

from tests.lockcourse.checklist.patterns.harness.catalogue import stack_parameters
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError
from tests.lockcourse.checklist.patterns.test_queues_and_leases import each_stack, run

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "language, database",
    [
        one
        for one in stack_parameters("job_claim/per_recipient")
        if one.values[0] in ("python", "php")  # The frameworks leave the sending to a worker.
    ],
)
def test_every_recipient_is_committed_before_the_first_send(language, database):
    def steps(call, worker):
        unsent = []

        def send(occasion, recipient):
            unsent.append(len(worker.lab.sql("SELECT 1 FROM mailings WHERE sent_at IS NULL")))
            return True

        call("send_to_each", "reminder", [1, 2, 3, 1], send)
        assert unsent == [3, 2, 1]
        if language == "python":
            assert [call("claim_message", "new", 1) for _ in range(2)] == [True, False]

    run("job_claim/per_recipient", steps, language, database)


@pytest.mark.needs("current-php", "redis")
def test_symfony_records_in_a_transaction_but_sends_only_outside():
    def steps(call, worker):
        def send():
            call("send_mailings", lambda _, address: not sent.append(address), "reminder:")

        sent = []
        worker.sql("INSERT INTO users VALUES (2, 'ben@example.test')")  # User 1 was deleted.
        worker.transaction(lambda: [call("queue_reminder", "reminder:1", one) for one in (1, 2)])
        with pytest.raises(CodeError, match="inside a transaction"):
            worker.transaction(send)
        assert not sent
        send()
        assert sent == ["ben@example.test"]

    run("job_claim/per_recipient", steps, "symfony", "sqlite")


@each_stack("advisory_lock/debounce")
def test_refresh_worker_leaves_other_kinds_pending(language, database):
    def steps(call, worker):
        for name in ("reindex:1", "sync:1"):
            call("request_refresh", name)
        done = []
        if language == "laravel":  # Its listing has one branch for each kind.
            call("run_pending_refreshes", lambda name: not done.append(name))
            assert done == ["reindex:1"]
            assert worker.sql("SELECT SUM(completed) = 1 FROM refreshes")[0][0]
            return
        call("run_pending_refreshes", lambda name: not done.append(name), "sync:")
        assert done == ["sync:1"]
        call("run_pending_refreshes", lambda name: not done.append(name))
        assert done == ["sync:1", "reindex:1"]

    run("advisory_lock/debounce", steps, language, database)


@each_stack("locked_file_update")
def test_stored_operation_id_matches_in_another_type(language, database):
    def steps(call, worker):
        path = worker.lab.folder / "account.json"
        path.write_text(json.dumps({"balance": 0, "operations": [42, "7", ["refund", 1]]}))
        for known in ["42", 42, 7, ("refund", 1)] if language == "python" else ["42", "7"]:
            assert not worker.call("add_credit", path, known, 10)
        assert worker.call("add_credit", path, "042", 10)

    run("locked_file_update", steps, language, database)
