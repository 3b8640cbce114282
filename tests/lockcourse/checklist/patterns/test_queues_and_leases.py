"""Sequential behaviour of the queue, lock and lease patterns that their scenarios do not reach."""

import json
from contextlib import nullcontext, suppress
from datetime import datetime
from functools import partial
from types import SimpleNamespace

import pytest

from tests.lockcourse.checklist.patterns.harness.catalogue import requirements, stack_parameters
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import Schedule


def each_stack(pattern):
    return pytest.mark.parametrize("language, database", stack_parameters(pattern))


def run(pattern, steps, language, database, edit=("", ""), **options):
    """Run `steps(call, worker)` as one worker. `call` supplies the connection."""

    def work(worker):
        client = worker.redis if options.get("variant") == "redis" else worker.db
        steps(lambda name, *arguments: worker.call(name, client, *arguments), worker)

    case = Case("steps", work, lambda lab: "", workers="A", **options)
    with Lab(pattern, case, language, database, edit) as lab:
        lab.run()


def fail(*arguments):
    raise CodeError("RuntimeException", "The work failed.")


def reported(language):
    """Laravel's scheduled functions report a failure. The others raise it when they end."""
    return nullcontext() if language == "laravel" else pytest.raises(CodeError, match="a failure")


@each_stack("skip_locked")
def test_failing_task_is_kept_and_does_not_block_the_queue(language, database):
    def steps(call, worker):
        worker.sql("INSERT INTO tasks (payload) VALUES ('a'), ('b')")
        with pytest.raises(CodeError, match="work failed"):
            call("process_next_task", fail)
        processed = []
        for expected in (["b"], ["b", "a"]):
            while call("process_next_task", processed.append):
                pass
            assert processed == expected
            worker.lab.advance(60)

    run("skip_locked", steps, language, database)


@each_stack("job_claim")
def test_failing_job_is_retried_five_times_and_then_listed(language, database):
    def steps(call, worker):
        with pytest.raises(CodeError, match="work failed"):
            call("run_claimed", "a", lambda: 1, fail)
        assert call("run_claimed", "A", lambda: 1, lambda result: None) == "done"
        assert call("abandoned_claims") == []
        worker.sql("UPDATE job_claims SET expires_at = 0")
        for _ in range(4):
            assert (call("abandoned_claims"), call("failed_claims")) == (["a"], [])
            with pytest.raises(CodeError, match="work failed"):
                call("run_claimed", "a", fail, fail)
            worker.sql("UPDATE job_claims SET expires_at = 0")
        assert (call("abandoned_claims"), call("failed_claims")) == ([], ["a"])

    run("job_claim", steps, language, database)


@each_stack("per_key_queue")
def test_queue_keeps_order_despite_gaps_duplicates_and_failures(language, database):
    def steps(call, worker):
        call("enqueue_job", "numbered", "n2", "", 2)
        assert not call("run_next_job", "numbered", fail)
        worker.transaction(lambda: call("enqueue_job", "numbered", "n1", "", 1))
        for operation_id in ("x", "X", "x"):
            call("enqueue_job", "plain", operation_id, "")
        processed = []

        def process(failing, payload, name):
            if name == failing:
                return False
            processed.append(name)
            return True

        with reported(language):
            call("run_pending_jobs", partial(process, "n1"))
        call("run_pending_jobs", partial(process, None))
        assert processed == ["x", "X"]
        worker.sql("UPDATE queued_jobs SET retry_at = 0, failures = failures * 7")
        call("run_pending_jobs", partial(process, None))
        assert processed == ["x", "X"], "A job overtook one that has used all its attempts."
        worker.sql("UPDATE queued_jobs SET failures = 0")
        call("run_pending_jobs", partial(process, None))
        assert processed == ["x", "X", "n1", "n2"]

    run("per_key_queue", steps, language, database)


@each_stack("once_per_time_slot")
def test_missed_and_failed_slots_are_caught_up(language, database):
    def steps(call, worker):
        now, slots = int(worker.lab.now), []
        worker.sql(f"INSERT INTO job_schedules (name, next_slot) VALUES ('billing', {now - 7200})")
        with pytest.raises(CodeError, match="work failed"):
            call("run_due_slots", "billing", "1 hour", fail)
        worker.lab.advance(60)
        call("run_due_slots", "billing", "1 hour", slots.append)
        assert slots == [now - 7200, now - 3600, now]
        worker.sql("UPDATE job_schedules SET failures = failures + 7")
        call("run_due_slots", "billing", "1 hour", fail)
        worker.sql("UPDATE job_schedules SET failures = 8")
        with pytest.raises(CodeError, match="set its failures to 0"):
            call("run_due_slots", "billing", "1 hour", fail)

    run("once_per_time_slot", steps, language, database)


@pytest.mark.parametrize(
    "language",
    [pytest.param(name, marks=requirements(name, "sqlite")) for name in ("python", "php")],
)
def test_each_job_has_its_own_period_in_the_local_calendar(language):
    periods = {
        "15 minutes": ["2026-10-25T02:45+02", "2026-10-25T02:00+01", "2026-10-25T02:15+01"],
        "1 day": ["2026-10-24T00:00+02", "2026-10-25T00:00+02", "2026-10-26T00:00+01"],
        "1 month": ["2026-02-01T00:00+01", "2026-03-01T00:00+01", "2026-04-01T00:00+02"],
        "3 months": ["2025-09-28T06:00+02", "2025-12-28T06:00+01", "2026-03-28T06:00+01"],
    }

    def unix_time(text):
        return int(datetime.fromisoformat(text).timestamp())

    def steps(call, worker):
        for period, times in periods.items():
            expected, slots = list(map(unix_time, times)), []
            worker.lab.now = expected[-1]
            worker.sql(
                f"INSERT INTO job_schedules (name, next_slot) VALUES ('{period}', {expected[0]})"
            )
            call("run_due_slots", period, period, slots.append)
            assert slots == expected
        late = unix_time("2026-01-31T12:00Z")
        worker.sql(f"INSERT INTO job_schedules (name, next_slot) VALUES ('late', {late})")
        for period, message in [
            ("1 month", "1 to 28"),
            ("0 days", "such as"),
            ("daily", "such as"),
        ]:
            with pytest.raises(CodeError, match=message):
                call("run_due_slots", "late", period, fail)
            worker.lab.advance(3600)

    run("once_per_time_slot", steps, language, "sqlite", edit=("UTC", "Europe/Berlin"))


@each_stack("advisory_lock/debounce")
def test_failed_refresh_stays_pending_and_does_not_block_the_others(language, database):
    def steps(call, worker):
        for name in ("reindex:a", "reindex:b"):
            call("request_refresh", name)
        with reported(language):
            call("run_pending_refreshes", lambda name: name == "reindex:b")
        worker.lab.advance(60)
        refreshed = []
        call("run_pending_refreshes", lambda name: not refreshed.append(name))
        assert refreshed == ["reindex:a"]

    run("advisory_lock/debounce", steps, language, database)


@each_stack("skip_locked/claim_with_deadline")
def test_failed_task_is_kept_and_any_result_is_saved(language, database):
    def steps(call, worker):
        worker.sql("INSERT INTO tasks (payload) VALUES ('a')")
        with pytest.raises(CodeError, match="returned a failure|500"):
            call("run_next_task", lambda *task: False, fail)
        worker.sql("UPDATE tasks SET claimed_until = 0")
        place, saved = {"lat": 52.5}, []
        assert call("run_next_task", lambda *task: place, lambda task, result: saved.append(result))
        assert worker.sql("SELECT done, attempts FROM tasks") == [(1, 0)]
        if language in ("laravel", "django"):
            saved = [json.loads(worker.lab.value("SELECT result FROM tasks"))]
        assert saved == [place]

    run("skip_locked/claim_with_deadline", steps, language, database)


@each_stack("fenced_lease")
def test_slot_runs_once_under_a_lease_and_released_token_is_rejected(language, database):
    def steps(call, worker):
        worker.sql(
            f"INSERT INTO job_schedules (name, next_slot) VALUES ('job', {int(worker.lab.now)})"
        )
        tokens = []

        def work(token):
            if slot := call("due_slot", "job"):
                tokens.append(token)
                record = partial(call, "record_slot", "job", slot, "1 day")
                call("fenced_write", "job", token, record)

        for _ in range(2):
            assert call("run_with_lease", "job", work)
        assert tokens == [1]
        with pytest.raises(CodeError, match="was lost"):
            call("fenced_write", "job", 2, fail)

    run("fenced_lease", steps, language, database, companions=["once_per_time_slot"])


@each_stack("fenced_lease")
def test_empty_fenced_write_renews_the_lease(language, database):
    def steps(call, worker):
        token = call("acquire_lease", "leader")
        worker.sql("UPDATE leases SET expires_at = 1")
        for _ in range(2):  # The second renewal probably leaves the expiry unchanged.
            call("fenced_write", "leader", token, lambda: None)
        assert call("acquire_lease", "leader") is None

    run("fenced_lease", steps, language, database)


@each_stack("skip_locked")
@pytest.mark.parametrize(
    "pattern, function, callbacks",
    [
        ("skip_locked", "process_next_task", 1),
        ("skip_locked/claim_with_deadline", "run_next_task", 2),
    ],
)
def test_soft_deleted_task_is_not_run(language, database, pattern, function, callbacks):
    def steps(call, worker):
        worker.sql("INSERT INTO tasks (payload, deleted_at) VALUES ('a', CURRENT_TIMESTAMP)")
        assert not call(function, *[fail] * callbacks)

    run(pattern, steps, language, database)


#: For each pattern: a row or a call that it needs first, and the call that takes the callback.
CALLBACKS = {
    "once_per_time_slot": (
        "INSERT INTO job_schedules (name, next_slot) VALUES ('job', 1800000000)",
        ("run_due_slots", "job", "1 day"),
    ),
    "fenced_lease": (("acquire_lease", "job"), ("fenced_write", "job", 1)),
    "state_transition/fan_in": (("create_batch", 1, [1]), ("finish_item", 1, 1)),
}


@each_stack("fenced_lease")
@pytest.mark.parametrize("pattern", CALLBACKS)
@pytest.mark.parametrize("sender", ["transactional_outbox", "at_most_once"])
def test_messages_commit_with_the_callback_that_records_them(language, database, pattern, sender):
    setup, entry_point = CALLBACKS[pattern]
    is_delivery = sender == "at_most_once"

    def steps(call, worker):
        def record(name, succeeds, *slot):
            call("record_delivery", name, name) if is_delivery else call("add_to_outbox", name)
            return succeeds

        worker.sql(setup) if isinstance(setup, str) else call(*setup)
        with pytest.raises(CodeError, match="failed"):
            call(*entry_point, partial(record, "rolled back", False))
        worker.lab.advance(60)
        call(*entry_point, partial(record, "committed", True))
        sent = []
        worker.lab.advance(600)
        prefix = [] if language in ("laravel", "django") else [""]
        sending = ["resume_deliveries", *prefix] if is_delivery else ["relay_outbox"]
        call(*sending, lambda *request: not sent.append(request[-1]))
        assert sent == ["committed"]

    run(pattern, steps, language, database, companions=[sender])


def test_pending_delivery_with_another_prefix_is_logged(caplog):
    def steps(call, worker):
        call("record_delivery", "charge-42", "50")
        worker.lab.advance(600)
        assert call("resume_deliveries", "fee-", fail) == []

    run("at_most_once", steps, "python", "sqlite")
    assert "charge-42" in caplog.text


@each_stack("state_transition/fan_in")
def test_unknown_item_is_not_taken_for_a_retry(language, database):
    def steps(call, worker):
        call("create_batch", 1, [1])
        assert call("finish_item", 1, 1, lambda: True)
        assert not call("finish_item", 1, 1, fail)
        for batch, item in (1, 2), (2, 1):
            with pytest.raises(CodeError, match=f"Batch {batch} has no item {item}"):
                call("finish_item", batch, item, fail)

    run("state_transition/fan_in", steps, language, database)


@each_stack("locked_migration")
def test_schema_changes_apply_once_and_in_order(language, database):
    def steps(call, worker):
        first = {"create": "CREATE TABLE things (id INT)"}
        call("migrate", first)
        call("migrate", first | {"alter": "ALTER TABLE things ADD size INT"})
        assert worker.sql("SELECT size FROM things") == []

    run("locked_migration", steps, language, database)


@each_stack("advisory_lock")
def test_uncommitted_work_does_not_outlive_the_lock(language, database):
    def steps(call, worker):
        def work():
            if language == "django":  # An atomic block cannot outlast the callback.
                worker.db.set_autocommit(False)
            else:
                worker.runtime.control("begin")
            worker.sql("INSERT INTO reports VALUES ('daily')")

        with pytest.raises(CodeError, match="did not commit"):
            call("run_locked", "long name " * 30, work)
        assert worker.sql("SELECT name FROM reports") == []
        if language == "django":
            worker.db.rollback()

    run("advisory_lock", steps, language, database)


@each_stack("semaphore")
@pytest.mark.parametrize("variant, slot", [("table", "slot"), ("redis", "redis_slot")])
def test_only_its_holder_releases_a_slot(language, database, variant, slot):
    if (language, variant) == ("laravel", "redis"):
        pytest.skip("Laravel's funnel() releases its own slot.")

    def steps(call, worker):
        if variant == "table":
            worker.sql("INSERT INTO semaphore_slots (name, slot) VALUES ('s', 1)")
        assert call(f"acquire_{slot}", "s", "a")
        call(f"release_{slot}", "s", "b")
        assert not call(f"acquire_{slot}", "s", "b")
        call(f"release_{slot}", "s", "a")
        assert call(f"acquire_{slot}", "s", "b")
        assert not call(f"acquire_{slot}", "s", "a")

    constants = {"SLOTS": 1} if variant == "redis" else {}
    run("semaphore", steps, language, database, variant=variant, constants=constants)


@each_stack("reservation")
def test_refund_stays_final_after_restocking(language, database):
    def steps(call, worker):
        table = "products" if language in ("laravel", "django") else "inventory"
        worker.sql(f"INSERT INTO {table} VALUES (1, 1)")
        call("reserve", "a", 1, 1)
        worker.sql("UPDATE reservations SET expires_at = 0")
        assert call("reserve", "b", 1, 1) == "held"
        outcomes = []
        for _ in range(2):
            assert call("confirm_reservation", "a", 1, outcomes.append) == "refund"
            assert call("confirm_reservation", "b", 1, outcomes.append) == "confirmed"
            worker.sql(f"UPDATE {table} SET available = 5")
        assert outcomes == ["refund", "confirmed"]

    run("reservation", steps, language, database)


@each_stack("deferred_deletion")
def test_released_asset_is_deleted_only_after_the_grace_period(language, database):
    def steps(call, worker):
        worker.sql("INSERT INTO assets (id) VALUES (1)")
        call("use_asset", 1, "post")
        call("retire_asset", 1)
        call("release_asset", 1, "post")
        call("purge_assets", fail)
        worker.sql("UPDATE assets SET delete_after = 0")
        deleted = []
        call("purge_assets", lambda asset: deleted.append(asset) or True)
        assert deleted == [1]

    run("deferred_deletion", steps, language, database)


@pytest.mark.parametrize(
    "language",
    [pytest.param(name, marks=requirements(name, "mysql")) for name in ("python", "php")],
)
@pytest.mark.parametrize("setting", ["read_only", "super_read_only"])
def test_read_only_server_rejects_an_administrator(language, setting):
    """This changes a global setting, so it uses MySQL, which is always private to the process."""

    def steps(call, worker):
        worker.sql(f"SET GLOBAL {setting} = ON")
        try:
            with pytest.raises(CodeError, match="Reconnect to the primary"):
                call("write_on_primary", fail)
        finally:
            worker.sql("SET GLOBAL read_only = OFF")

    run("single_primary", steps, language, "mysql")


@each_stack("fenced_lease")
def test_stale_holder_can_neither_write_nor_release_after_a_takeover(language, database):
    def steps(call, worker):
        def work(token):
            worker.sql("UPDATE leases SET expires_at = 1")
            assert call("acquire_lease", "job") == token + 1
            call("fenced_write", "job", token, fail)

        with pytest.raises(CodeError, match="was lost"):
            call("run_with_lease", "job", work)
        assert call("fenced_write", "job", 2, lambda: "written") == "written"

    run("fenced_lease", steps, language, database)


@each_stack("once_per_time_slot")
def test_servers_that_fail_together_use_one_attempt(language, database):
    def setup(lab):
        lab.sql(f"INSERT INTO job_schedules (name, next_slot) VALUES ('job', {int(lab.now)})")

    def start(worker):
        with suppress(CodeError):
            worker.call("run_due_slots", worker.db, "job", "1 day", fail)

    case = Case("together", start, lambda lab: "", setup)
    with Lab("once_per_time_slot", case, language, database) as lab:
        lab.run(schedule=Schedule("AB", 1, "alternate"))
        assert lab.value("SELECT failures FROM job_schedules") == 1


@each_stack("reconciliation")
def test_request_is_not_resent_once_the_lookup_may_have_forgotten_it(language, database):
    """The charge succeeds, but booking it keeps failing until the provider no longer lists it."""

    def steps(call, worker):
        charges, answers = [], ["missing", "done"]
        provider = SimpleNamespace(
            send=lambda *request: charges.append(request) or "done",
            look_up=lambda reference: answers.pop(),
        )
        call("record_request", "charge-1", "50")
        for days, error in (1, "work failed"), (30, "work failed"), (0, "not sent again"):
            with pytest.raises(CodeError, match=error):
                call("send_or_reconcile", "charge-1", provider, fail)
            worker.lab.advance(days * 86400)
        assert (len(charges), call("pending_requests")) == (1, ["charge-1"])

    run("reconciliation", steps, language, database)
