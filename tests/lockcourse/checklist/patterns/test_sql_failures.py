"""Deadlocks, timeouts and bad input in the patterns that rely on one SQL transaction."""

from contextlib import closing, suppress
from dataclasses import replace

import pytest

from tests.lockcourse.checklist.patterns.harness.catalogue import scenario, stack_parameters
from tests.lockcourse.checklist.patterns.harness.databases import query
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import Schedule


def each_stack(pattern, sqlite=True):
    stacks = [item for item in stack_parameters(pattern) if sqlite or "sqlite" not in item.values]
    return pytest.mark.parametrize("language, database", stacks)


def open_lab(pattern, language, database, **changes):
    return Lab(pattern, replace(scenario(pattern)["CASES"][0], **changes), language, database)


@each_stack("transaction", sqlite=False)
@pytest.mark.parametrize("attempts", [1, 5])
def test_deadlock_is_retried_while_attempts_remain(language, database, attempts):
    case = scenario("transaction")["CASES"][0]
    case = replace(case, constants={"TRANSACTION_ATTEMPTS": attempts})
    unordered = (
        ("sorted(", "list(") if language in ("python", "django") else ("ksort($changes);", "")
    )
    with Lab("transaction", case, language, database, unordered) as lab:
        if attempts == 1:
            with pytest.raises(CodeError, match="[Dd]eadlock"):
                lab.run(schedule=Schedule("AB", 2))
        else:
            lab.run(schedule=Schedule("AB", 2))


@each_stack("transaction")
def test_failed_transfer_is_rolled_back(language, database):
    def transfer(worker):
        with pytest.raises(CodeError, match="Account 9 is missing"):
            worker.call("transfer", worker.db, 1, 9, 10)
        with pytest.raises(CodeError, match="Account 2 .* too little money"):
            worker.call("transfer", worker.db, 2, 1, 500)
        return worker.lab.case.worker(worker)

    with open_lab("transaction", language, database) as lab:
        lab.run(transfer)


@each_stack("pessimistic_locking", sqlite=False)
def test_lock_wait_times_out(language, database):
    def join(worker):
        if language in ("laravel", "symfony", "django") and database != "postgresql":
            worker.sql("SET innodb_lock_wait_timeout = 1")  # They keep the connection's own limit.
        with closing(worker.lab.db.connect()) as holder:
            query(holder, "BEGIN")
            query(holder, "SELECT id FROM teams FOR UPDATE")
            with pytest.raises(CodeError, match="timeout"):
                worker.call("add_member", worker.db, 1, 1)

    changes = {"constants": {"WAIT_SECONDS": 1}, "workers": "A", "check": lambda lab: ""}
    with open_lab("pessimistic_locking", language, database, **changes) as lab:
        lab.run(join)
        assert not lab.sql("SELECT * FROM members")


@each_stack("request_token")
def test_token_belongs_to_one_user_and_payload(language, database):
    def submit(worker):
        def once(user, token, payload, result):
            return worker.call("submit_once", worker.db, user, token, payload, lambda: result)

        token = "a" + worker.call("new_request_token").ljust(16, "0")
        assert once(1, token, "book", None) is None
        assert once(1, token, "book", 2) is None
        assert once(0, token, "book", 3) == 3  # A guest.
        assert once(1, token.upper(), "book", 4) == 4
        with pytest.raises(CodeError, match="different data"):
            once(1, token, "pen", 5)
        with pytest.raises(CodeError, match="16 to 64"):
            once(1, "", "book", 6)

    with open_lab("request_token", language, database, workers="A", check=lambda lab: "") as lab:
        lab.run(submit)


@pytest.mark.slow
@each_stack("idempotent_consumer", sqlite=False)
def test_event_is_not_recorded_after_a_caught_lock_timeout(language, database):
    """Laravel treats this error as a deadlock, although MySQL keeps the transaction open."""
    setting = "lock_timeout = 50" if database == "postgresql" else "innodb_lock_wait_timeout = 1"

    def handle(worker):
        def batch():
            with pytest.raises(CodeError, match="timeout"):
                worker.call("credit_wallet", worker.db, "evt_1", 1, 50)

        worker.sql(f"SET {setting}")
        with closing(worker.lab.db.connect()) as holder:
            query(holder, "BEGIN")
            query(holder, "SELECT id FROM wallets FOR UPDATE")
            worker.transaction(batch)
        return worker.lab.case.worker(worker)

    with open_lab("idempotent_consumer", language, database, workers="A") as lab:
        lab.run(handle)


@pytest.mark.slow
@each_stack("idempotent_consumer", sqlite=False)
def test_batch_that_continues_after_a_deadlock_loses_no_event(language, database):
    """MySQL rolls back the whole batch, while the client still counts on its transaction."""
    events = {"A": [("a1", 1), ("a2", 2), ("a3", 3)], "B": [("b1", 2), ("b2", 1), ("b3", 3)]}

    def setup(lab):
        lab.sql("INSERT INTO wallets (id, balance) VALUES (1, 0), (2, 0)")

    def handle(worker):
        def batch():
            for event, wallet in events[worker.name]:
                try:
                    worker.call("credit_wallet", worker.db, event, wallet, 50)
                except CodeError as error:  # Wallet 3 does not exist yet.
                    errors.append(error.message)

        with suppress(CodeError, RuntimeError):  # The victim has no transaction left to commit.
            worker.transaction(batch)

    def redeliver(worker):
        worker.sql("INSERT INTO wallets (id, balance) VALUES (3, 0)")
        for event, wallet in events["A"] + events["B"]:
            worker.call("credit_wallet", worker.db, event, wallet, 50)

    def check(lab):
        assert lab.sql("SELECT balance FROM wallets") == [(100,)] * 3

    errors = []
    changes = {"setup": setup, "finish": redeliver, "check": check}
    with open_lab("idempotent_consumer", language, database, **changes) as lab:
        lab.run(handle)
        credits = [index for index, step in enumerate(lab.trace) if "wallets" in step[2]]
        lab.run(handle, Schedule("AB", credits[0] + 1))
    assert any("deadlock" in error.lower() for error in errors)


QUEUE_AFTER_COMMIT = """
class Resize
{
    use \\Illuminate\\Bus\\Queueable;
}
function queueAfterCommit(): void
{
    $app = \\Illuminate\\Container\\Container::getInstance();
    $queue = new \\Illuminate\\Queue\\RedisQueue($app['redis']);
    $queue->setContainer($app);
    $queue->push((new Resize())->afterCommit());
}"""


@pytest.mark.slow
@pytest.mark.needs("current-php", "redis", "mysql")
def test_job_from_the_token_callback_is_queued_once_after_the_commit():
    def submit(worker):
        def once(result):
            def work():
                worker.call("queue_after_commit")
                assert queued() == 0
                return result

            return worker.call("submit_once", 1, "5f2c9a41d07be386", "upload", work)

        with pytest.raises(CodeError, match="rejected"):
            once(False)
        assert [once(7), once(8)] == [7, 7]

    def queued():
        return lab.redis.llen("queues:default")

    with open_lab("request_token", "laravel", "mysql", workers="A", check=lambda lab: "") as lab:
        lab.sources[-1] += QUEUE_AFTER_COMMIT
        lab.run(submit)
        assert queued() == 1


@each_stack("atomic_increment")
def test_increment_accepts_zero_and_negative_values(language, database):
    def add(worker):
        for delta, total in [(-2, -2), (0, -2), (-3, -5), (5, 0)]:
            worker.call("increment", worker.db, 1, delta)
            assert worker.lab.value("SELECT total FROM counters") == total

    with open_lab("atomic_increment", language, database, workers="A", check=lambda lab: "") as lab:
        lab.run(add)


@each_stack("no_overlap")
def test_booking_id_confirms_only_its_own_period(language, database):
    def book(worker):
        def attempt(end):
            times = scenario("no_overlap")["period"](10, end)
            return worker.call(
                "book_room", worker.db, "b1", 1, *times, lambda _: worker.effect("new")
            )

        return [attempt(12), attempt(12), attempt(13)]

    with open_lab("no_overlap", language, database, workers="A", check=lambda lab: "") as lab:
        lab.run(book)
        booking_id = lab.value("SELECT MAX(id) FROM bookings")
        assert lab.results["A"] == [booking_id, booking_id, None]
        assert lab.effects == ["new"]


@each_stack("deduplicate_then_index")
def test_invalid_pairs_never_delete_the_last_copy(language, database):
    def migrate(worker):
        worker.call("deduplicate", worker.db, [[1, 1], [1, 9], [2, 1], [1, 2]])

    with open_lab("deduplicate_then_index", language, database, workers="A") as lab:
        lab.run(migrate)


@each_stack("serializable_transaction", sqlite=False)
def test_write_skew_is_rolled_back_and_retried(language, database):
    with open_lab("serializable_transaction", language, database) as lab:
        steps = 4 if language == "laravel" else 3  # Laravel's code also sets a savepoint.
        lab.run(schedule=Schedule("AB", steps))  # Both workers read before either writes.
        assert sum("SERIALIZABLE" in step[2] for step in lab.trace) > 2


@each_stack("state_transition/fan_in")
def test_batch_is_committed_before_its_jobs_can_start(language, database):
    def create(worker):
        worker.transaction(lambda: worker.call("create_batch", worker.db, 8, [1]))

    lab = open_lab("state_transition/fan_in", language, database)
    with lab, pytest.raises(CodeError, match="inside a transaction|already an active"):
        lab.run(create)


@each_stack("state_transition/forward_only")
def test_a_status_that_replaces_no_other_is_ignored(language, database):
    case = scenario("state_transition/forward_only")["CASES"][0]
    case = replace(case, workers="A", check=lambda lab: "")
    empty_list = ('["new"]', "[]") if language in ("python", "django") else ("['new']", "[]")
    with Lab("state_transition/forward_only", case, language, database, empty_list) as lab:
        lab.run()
        assert lab.results == {"A": "new"}
