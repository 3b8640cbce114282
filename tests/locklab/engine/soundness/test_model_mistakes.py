"""A mistake in the model is not presented as a race, and the result points to it."""

import inspect
import json
from datetime import timedelta
from decimal import Decimal

import pytest

from locklab import explore
from locklab.engine.invariants.vacuity import needing, worker_failure
from locklab.stores import mariadb, postgres

HOLDS = "holds within bounds"


def counted_twice(lab):
    return None if lab.redis.get("n") == "2" else "the count is wrong"


def typo(me):
    me.redis.incr("n", amount)  # noqa: F821


def test_a_typo_in_every_schedule_is_undecided_and_leads_with_its_line():
    result = explore(typo, check=counted_twice)
    assert (result.verdict, result.counterexample) == ("undecided", None)
    _, headline, (line, advice, *_) = result.outline()
    assert "NameError: name 'amount' is not defined" in headline
    assert 'me.redis.incr("n", amount)' in line
    assert advice.startswith("Next: Fix this error")


def only_the_holder_slips(me):
    if me.redis.set("lock", 1, nx=True, ex=10) and me.redis.get("open"):
        me.redis.incr("n").value  # noqa: B018


@pytest.mark.parametrize("check", [counted_twice, lambda lab: None])
@pytest.mark.parametrize("faults", ["", "!"])
def test_it_may_be_either_worker_and_a_crash_or_an_expiry_does_not_hide_it(check, faults):
    def setup(lab):
        lab.redis.set("open", 1, ex=5)

    result = explore(only_the_holder_slips, setup=setup, check=check, faults=faults)
    assert result.undecided.startswith("Worker A or B failed in every schedule: AttributeError")


def consumer(me):
    me.redis.set("n", int(me.redis.get("input")))


@pytest.mark.parametrize("delay_s", [0, 1])
def test_a_consumer_that_overtakes_its_producer_is_a_race(delay_s):
    def producer(me):
        if delay_s:
            me.work(delay_s)
        me.redis.set("input", 2)

    result = explore({"A": producer, "B": consumer}, check=counted_twice)
    assert result.verdict == "violated"
    first_line = result.outline()[2][0]
    assert "TypeError" in first_line
    assert 'int(me.redis.get("input"))' in first_line


def test_an_error_of_whoever_finds_the_data_gone_keeps_the_verdict():
    def setup(lab):
        lab.redis.rpush("jobs", 2)

    def worker(me):
        me.redis.incr("n", int(me.redis.lpop("jobs")))

    assert explore(worker, setup=setup, check=counted_twice).verdict == HOLDS
    assert explore(worker, check=counted_twice).slips  # There never was a job.


def test_a_search_that_stops_early_keeps_its_verdict_and_names_the_error():
    result = explore(typo, check=counted_twice, first=True)
    assert result.verdict == "violated"
    assert "NameError" in result.outline()[2][0]


def raises(error):
    def worker(me):
        me.redis.get("n")
        raise error("on purpose")

    return worker


def reraises(me):
    try:
        raises(TypeError)(me)
    finally:
        me.redis.get("n")


def asserts(me):
    found = me.redis.get("n")
    assert found


def releases_no_lock(me):
    me.redis.get("n")
    me.redis.lock("lock").release()  # redis-py's LockError is a ValueError


@pytest.mark.parametrize(
    "worker",
    [raises(TypeError), raises(KeyError), reraises, asserts, releases_no_lock, lambda me: 1 / 0],
)
def test_a_deliberate_exception_keeps_its_verdict(worker):
    result = explore(worker, check=counted_twice)
    assert (result.verdict, result.slips) == ("violated", ())


def test_a_check_that_needs_an_exception_accepts_any():
    workers = {"A": typo, "B": lambda me: me.redis.incr("n")}
    assert explore(workers, check=needing(worker_failure)(lambda lab: None)).verdict == HOLDS


@pytest.mark.parametrize(
    "worker",
    [
        lambda me: json.loads(me.redis.get("n")),
        lambda me: me.redis.set("n", me.redis.get("n")),
        lambda me: me.redis.execute_command("INCRBY", "n"),
    ],
)
def test_a_library_that_is_given_a_wrong_argument_reports_a_slip(worker):
    result = explore(worker, check=counted_twice)
    assert result.verdict == "undecided"
    assert inspect.getsource(worker).strip() in result.outline()[2][0]


# Each of these is how someone used to PDO might spend 10 of a wallet's credit.
SELECT = "SELECT credit FROM wallets WHERE id = ?"
SPEND = "UPDATE wallets SET credit = credit - 10 WHERE id = 1"


def catches_the_error(db):
    try:
        db.execute("UPDATE wallet SET credit = credit - 10")
    except db.Error:
        return False
    return True


def uses_a_context(db):
    with db:
        db.execute(SPEND)


PDO_SLIPS = {
    "prepare": (lambda db: db.prepare(SPEND).execute(), "execute("),
    "variable": (lambda db: db.execute("UPDATE wallets SET credit = $credit"), "$credit"),
    "quoted placeholder": (lambda db: db.execute(f"{SPEND} AND id = '?'", 1), "placeholder"),
    "missing value": (lambda db: db.execute(SELECT), "placeholder"),
    "missing name": (lambda db: db.execute(f"{SPEND} AND id = :id", {"wallet": 1}), ":id"),
    "concatenation": (lambda db: db.execute(SPEND + " AND id = " + 1), "as a parameter"),
    "null": (lambda db: db.execute(SELECT, null), "None"),  # noqa: F821
    "two statements": (lambda db: db.execute(f"{SPEND}; {SPEND}"), "statement"),
    "column": (lambda db: db.execute("UPDATE wallets SET credits = 0"), "credits"),
    "fetch": (lambda db: db.execute(SELECT, 1).fetch(), "fetchone()"),
    "fetchColumn": (lambda db: db.execute(SELECT, 1).fetchColumn(), ".value"),
    "by name": (lambda db: db.execute(SELECT, 1).fetchone()["credit"], "row[0]"),
    "as object": (lambda db: db.execute(SELECT, 1).fetchone().credit, "row[0]"),
    "whole row": (lambda db: db.execute(SELECT, 1).fetchone() - 10, ".value"),
    "all rows": (lambda db: db.execute(SELECT, 1).fetchall()["credit"], ".fetchone()"),
    "result": (lambda db: db.execute(SELECT, 1) >= 10, ".value"),
    "rowCount": (lambda db: db.execute(SELECT, 1).rowCount(), ".rowcount"),
    "rowcount()": (lambda db: db.execute(SELECT, 1).rowcount(), "without parentheses"),
    "no row": (lambda db: db.execute(SELECT, 2).rows[0], "missing row"),
    "date": (lambda db: db.execute("SELECT NOW()").value + timedelta(1), "fromisoformat"),
    "decimal": (lambda db: db.execute("SELECT 0.5").value - Decimal(1), "Decimal(str("),
    "lastInsertId": (lambda db: db.lastInsertId(), "lastrowid"),
    "beginTransaction": (lambda db: db.beginTransaction(), "BEGIN"),
    "commit": (lambda db: db.commit(), "COMMIT"),
    "rollBack": (lambda db: db.rollBack(), "ROLLBACK"),
}
DATABASES = [
    pytest.param(
        database,
        id=server,
        marks=[pytest.mark.slow, pytest.mark.needs(server), pytest.mark.stack(server)],
    )
    for database, server in [(mariadb, "mariadb"), (postgres, "postgresql")]
]


def spend_with(database, spend):
    def setup(lab):
        lab.shared.db = database(
            "CREATE TABLE wallets (id INT PRIMARY KEY, credit INT)",
            "INSERT INTO wallets VALUES (1, 20)",
        )

    def all_spent(lab):
        return "credit is left" if lab.shared.db.execute(SELECT, 1).value else None

    return explore(lambda me: spend(me.shared.db), setup=setup, check=all_spent)


@pytest.mark.server
@pytest.mark.parametrize("database", DATABASES)
@pytest.mark.parametrize("name", PDO_SLIPS)
def test_a_slip_from_pdo_is_shown_with_its_line_and_what_to_write(name, database):
    spend, advice = PDO_SLIPS[name]
    result = spend_with(database, spend)
    assert result.verdict == "undecided"
    _, headline, details = result.outline()
    assert f'"{name}": (lambda db' in details[0]
    next_step = next(line for line in details if line.startswith("Next: "))
    assert advice in f"{headline} {next_step}"


@pytest.mark.server
@pytest.mark.parametrize("database", DATABASES)
def test_slips_that_are_not_one_call(database):
    assert "BEGIN" in spend_with(database, uses_a_context).undecided
    assert 'rejected "UPDATE wallet SET' in spend_with(database, catches_the_error).outline()[2][0]


@pytest.mark.server
@pytest.mark.parametrize("database", DATABASES)
def test_a_missing_commit_is_named_under_the_headline(database):
    def run(*statements):
        return spend_with(database, lambda db: [db.execute(sql) for sql in statements])

    assert "never sends COMMIT" in run("BEGIN", SPEND).outline()[2][0]
    assert "COMMIT" not in str(run("BEGIN", SPEND, "COMMIT"))
    assert not run("BEGIN", "SELECT 1").never_committing
    assert not run(SPEND).never_committing
