"""The table of excuses: a command prints it, and a request's refusal must be truthful."""

import re
import sqlite3
from pathlib import Path

import pytest

from locklab import explore, serializable, serializable_outcome
from locklab.engine.invariants.serial.outcome.excuses import as_markdown
from locklab.engine.model.commands import FailedAfterResponse
from locklab.stores import mariadb, sqlite
from locklab.web.responses.response import Response

HOLDS = "holds within bounds"
CREATED, TAKEN = Response(201), Response(422, body="The name has already been taken.")


def test_the_command_in_the_manual_prints_the_table(capsys):
    manual = (Path(__file__).parents[5] / "docs" / "excuses.md").read_text("utf-8")
    exec(re.search(r'python -c "(.+)"', manual)[1], {})
    assert capsys.readouterr().out == as_markdown() + "\n"


def sign_up(names, on_duplicate, in_serial_run=TAKEN, check=serializable_outcome):
    """Two customers conflict over their number, and also over their name if that is the same."""

    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE customers (name TEXT UNIQUE, number INT UNIQUE)")

    def worker(me):
        name = names[me.name == "B"]
        customers = [row[0] for row in me.shared.db.execute("SELECT name FROM customers").rows]
        if name in customers:
            return in_serial_run
        try:
            me.shared.db.execute("INSERT INTO customers VALUES (?, ?)", name, len(customers))
        except sqlite3.IntegrityError:
            return on_duplicate
        return CREATED

    return explore(worker, setup=setup, check=check, pauses=0)


@pytest.mark.parametrize("check", [serializable, serializable_outcome], ids=["data", "outcome"])
def test_a_final_refusal_that_no_serial_run_gives_is_not_excused(check):
    doubt = sign_up(["ana", "ben"], TAKEN, check=check).cause
    assert doubt.reason == "unexplained_stop"
    assert "this status if the workers run one at a time (it got 422" in str(doubt)


@pytest.mark.slow
@pytest.mark.parametrize("status", [408, 409, 412, 423, 425, 429, 503])
def test_a_refusal_that_asks_for_a_retry_is_excused(status):
    assert sign_up(["ana", "ben"], Response(status)).verdict == HOLDS


@pytest.mark.parametrize(
    ("in_serial_run", "expected"),
    [(TAKEN, HOLDS), (Response(403), "unexplained_stop"), (Response(200), "unexplained_stop")],
)
def test_a_final_refusal_needs_the_status_of_a_serial_run_but_not_its_words(
    in_serial_run, expected
):
    result = sign_up(["ana", "ana"], Response(422, body="Duplicate name."), in_serial_run)
    assert (result.cause.reason if result.cause else result.verdict) == expected


@pytest.mark.parametrize(("status", "expected"), [(403, "undecided"), (409, HOLDS)])
def test_the_same_rule_applies_to_a_refused_request_that_has_written(status, expected):
    def book(me):
        me.redis.set(f"customer:{me.name}", "new")
        if not me.redis.set("lock", me.name, nx=True):
            return Response(status)
        is_free = me.redis.setnx("slot", me.name)
        me.redis.delete("lock")
        return CREATED if is_free else TAKEN

    assert explore(book, check=serializable_outcome, pauses=0).verdict == expected


@pytest.mark.parametrize(
    ("error", "expected"), [(FailedAfterResponse, "violated"), (TimeoutError, HOLDS)]
)
def test_a_busy_lock_does_not_excuse_a_failure_that_the_client_cannot_see(error, expected):
    def count(me):
        if not me.redis.set("lock", me.name, nx=True):
            raise error
        me.redis.incrby("n", 2)
        me.redis.delete("lock")

    assert explore(count, check=serializable_outcome, pauses=0).verdict == expected


def test_rows_that_a_job_deletes_and_inserts_again_are_not_locks():
    def setup(lab):
        lab.shared.db = sqlite(
            "CREATE TABLE matches (id INTEGER PRIMARY KEY AUTOINCREMENT, pair TEXT UNIQUE)"
        )

    def rebuild(me):
        me.shared.db.execute("DELETE FROM matches")
        me.shared.db.execute("INSERT INTO matches (pair) VALUES ('1-2')")

    result = explore(rebuild, setup=setup, check=serializable_outcome, pauses=0)
    assert result.verdict == "violated"
    assert "failed after a duplicate key" in result.counterexample.reason


@pytest.mark.parametrize(
    ("on_duplicate", "check", "sentence"),
    [
        (TAKEN, serializable_outcome, "No serial run gives it this status"),
        (Response(500), serializable_outcome, "It gets a 5xx status"),
        (Response(500), serializable, "It dies of an SQL conflict"),
    ],
)
def test_only_the_data_names_the_row_that_decided(on_duplicate, check, sentence):
    result = sign_up(["ana", "ben"], on_duplicate, check=check)
    (line,) = (line for line in as_markdown().splitlines() if sentence in line)
    assert result.deciding_row == int(line.split()[1]) and "excuses" not in str(result)


def take_the_seat(refusal, *, success=CREATED, lock="FOR UPDATE", checks_again=True):
    """An early check answers 403, so no serial run reaches the second one."""

    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE seats (id INT PRIMARY KEY, taken INT)", "INSERT INTO seats VALUES (1, 0)"
        )

    def worker(me):
        db = me.shared.db
        if db.execute("SELECT taken FROM seats").rows[0][0]:
            return Response(403)
        db.execute("BEGIN")
        is_taken = db.execute(f"SELECT taken FROM seats WHERE id = 1 {lock}").rows[0][0]
        if not is_taken:
            db.execute("UPDATE seats SET taken = taken + 1 WHERE id = 1")
        db.execute("COMMIT")
        return refusal if is_taken and checks_again else success

    return explore(worker, setup=setup, check=serializable_outcome, pauses=0)


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("refusal", "options", "passes"),
    [
        (Response(409), {}, True),
        (Response(422), {}, False),
        (Response(409), {"lock": ""}, False),
        (Response(409), {"checks_again": False}, False),
        (TAKEN, {"success": TAKEN}, False),
    ],
    ids=["correct", "final status", "no lock", "false success", "second wrong guess"],
)
def test_a_second_check_under_a_row_lock_may_refuse_a_request(refusal, options, passes):
    assert (take_the_seat(refusal, **options).verdict == HOLDS) == passes


@pytest.mark.needs("mariadb")
def test_a_row_lock_does_not_excuse_a_refusal_of_work_that_was_done():
    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE seats (id INT PRIMARY KEY, taken INT)", "INSERT INTO seats VALUES (1, 0)"
        )

    def worker(me):
        db = me.shared.db
        seen = db.execute("SELECT taken FROM seats").rows
        db.execute("BEGIN")
        current = db.execute("SELECT taken FROM seats WHERE id = 1 FOR UPDATE").rows
        db.execute("UPDATE seats SET taken = taken + 1 WHERE id = 1")
        db.execute("COMMIT")
        return CREATED if current == seen else Response(409)

    assert explore(worker, setup=setup, check=serializable_outcome, pauses=0).verdict != HOLDS


@pytest.mark.parametrize(("status", "passes"), [(403, True), (409, False)])
def test_a_second_check_without_a_row_lock_needs_the_serial_status(status, passes):
    def setup(lab):
        lab.redis.set("seat", "free")

    def worker(me):
        if me.redis.get("seat") != "free":
            return Response(403)
        if me.redis.get("seat") != "free":
            return Response(status)
        return CREATED if me.redis.getset("seat", "taken") == "free" else Response(403)

    result = explore(worker, setup=setup, check=serializable_outcome, pauses=0)
    assert (result.verdict == HOLDS) == passes
