"""Deadlocks, timeouts and bad input in the patterns that rely on one SQL transaction."""

from contextlib import closing
from dataclasses import replace

import pytest

from lockcourse.checklist.code.scenario import CodeError
from tests.lockcourse.checklist.patterns.harness.catalogue import scenario, stack_parameters
from tests.lockcourse.checklist.patterns.harness.databases import query
from tests.lockcourse.checklist.patterns.harness.lab import Lab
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
    unordered = ("sorted(", "list(") if language == "python" else ("ksort($changes);", "")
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


@pytest.mark.slow
@each_stack("pessimistic_locking", sqlite=False)
def test_lock_wait_times_out(language, database):
    def join(worker):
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
        assert once(2, token, "book", 3) == 3
        assert once(1, token.upper(), "book", 4) == 4
        with pytest.raises(CodeError, match="different data"):
            once(1, token, "pen", 5)
        with pytest.raises(CodeError, match="16 to 64"):
            once(1, "", "book", 6)

    with open_lab("request_token", language, database, workers="A", check=lambda lab: "") as lab:
        lab.run(submit)


@each_stack("atomic_increment")
def test_increment_accepts_zero_and_negative_values(language, database):
    def add(worker):
        return [worker.call("increment", worker.db, 1, delta) for delta in (-2, 0, -3, 5)]

    with open_lab("atomic_increment", language, database, workers="A", check=lambda lab: "") as lab:
        lab.run(add)
        assert lab.results["A"] == [-2, -2, -5, 0]


@each_stack("no_overlap")
def test_booking_id_confirms_only_its_own_period(language, database):
    def book(worker):
        def attempt(end):
            return worker.call(
                "book_room", worker.db, "b1", 1, 10, end, lambda: worker.effect("new")
            )

        return [attempt(12), attempt(12), attempt(13)]

    with open_lab("no_overlap", language, database, workers="A", check=lambda lab: "") as lab:
        lab.run(book)
        assert lab.results["A"] == [True, True, False]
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
        lab.run(schedule=Schedule("AB", 3))  # Both workers read before either writes.
        assert sum("SERIALIZABLE" in step[2] for step in lab.trace) > 2
