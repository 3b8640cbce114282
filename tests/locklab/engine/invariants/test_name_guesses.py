"""Each program runs under an English and a Spanish name, to show what the guess changes."""

import ast
import datetime
import re
from collections import defaultdict
from pathlib import Path

import pytest

import locklab
from locklab import explore, serializable, serializable_outcome
from locklab.engine.invariants import name_guesses
from locklab.engine.invariants.business_data import QueriedTables
from locklab.engine.invariants.vacuity import needing
from locklab.engine.model.verdict import Verdict
from locklab.sql import MYSQL, parse
from locklab.stores import sqlite

pytestmark = pytest.mark.slow


def database(*statements):
    def setup(lab):
        lab.shared.db = sqlite(*statements)

    return setup


def interleaved_entries(name):
    def worker(me):
        me.redis.rpush(name, f"{me.name} starts")
        me.redis.incr("balance")
        me.redis.rpush(name, f"{me.name} ends")

    return explore(worker, check=serializable_outcome, pauses=0)


def only_write(name):
    def worker(me):
        me.redis.incr(name)

    return explore(worker, check=serializable_outcome, pauses=0)


def atomic_update(name):
    def worker(me):
        me.shared.db.execute(f"UPDATE {name} SET total = total + 1")

    setup = database(f"CREATE TABLE {name} (total INT)", f"INSERT INTO {name} VALUES (0)")
    return explore(worker, check=serializable_outcome, setup=setup, pauses=0)


def duplicate_insert(name):
    def worker(me):
        me.redis.incr("balance")
        if not me.shared.db.execute(f"SELECT * FROM {name}").rows:
            me.shared.db.execute(f"INSERT INTO {name} VALUES ('welcome')")

    setup = database(f"CREATE TABLE {name} (entry TEXT)")
    return explore(worker, check=serializable, setup=setup, pauses=0)


def another_job_order(name):
    return overtaking_job(name, serializable_outcome.ignoring(name))


def overtaking_job(name, check=serializable_outcome):
    def worker(me):
        me.redis.append("served", me.redis.lpop(name))

    def enqueue(lab):
        lab.redis.rpush(name, "Ana", "Ben")

    return explore(worker, check=check, setup=enqueue, pauses=0)


def row_left_behind(name):
    """A worker that sees the other's row does not delete its own."""

    def worker(me):
        db = me.shared.db
        db.execute(f"INSERT INTO {name} VALUES ('{me.name}', '2037-01-01 00:00:00')")
        if len(db.execute(f"SELECT * FROM {name}").rows) == 1:
            db.execute(f"DELETE FROM {name} WHERE owner = '{me.name}'")
        me.redis.incr("balance")

    setup = database(f"CREATE TABLE {name} (owner TEXT PRIMARY KEY, expires_at TEXT)")
    return explore(worker, check=serializable, setup=setup, pauses=0)


def empty_table(name):
    """The lost update is never reached, because the table has no row."""

    def worker(me):
        me.redis.incr("runs")
        if me.shared.db.execute(f"SELECT * FROM {name}").rows:
            me.redis.set("balance", int(me.redis.get("balance") or 0) + 1)

    setup = database(f"CREATE TABLE {name} (id INT)")
    return explore(worker, check=serializable_outcome, setup=setup, pauses=0)


def unchanged_queried_table(name):
    check = needing(QueriedTables(parse(f"SELECT * FROM {name}", MYSQL)))(lambda lab: None)
    setup = database(f"CREATE TABLE {name} (id INT)")
    return explore(lambda me: me.redis.incr("runs"), check=check, setup=setup, pauses=0)


def work_not_due(name):
    """The lost update is never reached, because the search starts too early."""

    def worker(me):
        me.redis.incr("runs")
        if datetime.date.today().isoformat() >= me.redis.get("fecha"):
            me.redis.set(name, int(me.redis.get(name) or 0) + 1)

    def setup(lab):
        lab.redis.set("fecha", "2036-01-01")

    return explore(worker, check=serializable_outcome, setup=setup, pauses=0)


def assert_changes_verdict(program, english, spanish, without_guess, with_guess):
    plain, guessed = program(spanish), program(english)
    assert (plain.verdict, guessed.verdict) == (without_guess, with_guess)
    assert f"Because of its name, {english} was taken for" in str(guessed)
    assert "Because of" not in str(plain)


@pytest.mark.parametrize(
    ("program", "english", "spanish", "without_guess"),
    [
        (interleaved_entries, "audit_log", "registro", Verdict.VIOLATED),
        (only_write, "errors", "errores", Verdict.HOLDS),
        (overtaking_job, "jobs", "tareas", Verdict.VIOLATED),
        (atomic_update, "print_jobs", "impresiones", Verdict.HOLDS),
        (atomic_update, "lock_fees", "tarifas", Verdict.HOLDS),
        (duplicate_insert, "audit_log", "registro", Verdict.VIOLATED),
    ],
)
def test_a_guess_turns_a_verdict_into_undecided(program, english, spanish, without_guess):
    assert_changes_verdict(program, english, spanish, without_guess, Verdict.UNDECIDED)


@pytest.mark.parametrize(
    ("program", "english", "spanish", "without_guess"),
    [
        (row_left_behind, "leases", "alquileres", Verdict.VIOLATED),
        (another_job_order, "jobs", "tareas", Verdict.VIOLATED),
        (empty_table, "jobs", "tareas", Verdict.UNDECIDED),
        (unchanged_queried_table, "failures", "fallos", Verdict.UNDECIDED),
        (work_not_due, "failures", "fallos", Verdict.UNDECIDED),
    ],
)
def test_the_documented_exceptions_lead_to_holds(program, english, spanish, without_guess):
    """If one of these is fixed, remove it here and from the docstring of `name_guesses`."""
    assert_changes_verdict(program, english, spanish, without_guess, Verdict.HOLDS)


def imported_guesses():
    """Map each module to the names that it imports from `name_guesses`."""
    imported, root = defaultdict(set), Path(locklab.__file__).parent
    for path in root.rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        module = ".".join(path.relative_to(root.parent).with_suffix("").parts)
        for node in ast.walk(ast.parse(source)) if "name_guesses" in source else ():
            if isinstance(node, ast.Import | ast.ImportFrom) and "name_guesses" in ast.unparse(
                node
            ):
                imported[module] |= {alias.name for alias in node.names} - {"explain_guess"}
    return {module: names for module, names in imported.items() if names}


def test_every_use_of_a_guess_is_listed_and_those_that_lead_to_holds_are_recorded():
    imported, listed = imported_guesses(), defaultdict(set)
    rows = re.findall(r"(?m)^    ([a-z_.]+)  +(.+?)  +(.+)$", name_guesses.__doc__)
    for name, effect, guesses in rows:
        module = next((each for each in imported if each.endswith(f".{name}")), name)
        listed[module].update(guesses.split(", "))
        if effect.endswith("-> holds"):
            listed[module].add("leave_out")
    assert listed == imported
