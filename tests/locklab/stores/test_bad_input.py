"""Misusing a resource gives an error message that names the problem and the fix."""

import re

import pytest

from locklab import LabkitError, NotModelled, explore, replay
from locklab.engine.model.errors import CheckError
from locklab.stores import sqlite

TABLE = "CREATE TABLE t (x INTEGER PRIMARY KEY)"


def refused(pattern, setup, worker=lambda me: me.redis.incr("n"), kind=LabkitError, check=None):
    check = check or (lambda lab: None)
    if kind is NotModelled:
        output = explore(worker, check=check, setup=setup, pauses=0).undecided
        assert re.search(pattern, output, re.DOTALL), output
        return
    with pytest.raises(kind) as caught:
        explore(worker, check=check, setup=setup, pauses=0)
    assert re.search(pattern, str(caught.value), re.DOTALL), str(caught.value)


def table(lab):
    lab.shared.db = sqlite(TABLE)


def declared(*statements):
    def setup(lab):
        lab.shared.db = sqlite(*statements)

    return setup


@pytest.mark.parametrize(
    ("statements", "pattern"),
    [
        ((TABLE, "INSRT INTO t VALUES (1)"), 'statement 2, "INSRT .*syntax error'),
        ((TABLE + "; " + TABLE,), "statement 1, .*one statement at a time"),
        ((TABLE, "INSERT INTO t VALUES (1), (1)"), "statement 2.*UNIQUE constraint failed"),
        ((), "needs tables"),
        ((TABLE, 5), "statement 2 must be a string, not 5"),
        ((TABLE, "PRAGMA foreign_keys = OFF"), "statement 2.*PRAGMA .* not modelled"),
        ((TABLE, "CREATE TEMP TABLE u (x)"), "temporary table belongs to one connection"),
        ((TABLE, "INSERT INTO t VALUES (random())"), r"random\(\) is nondeterministic"),
        ((TABLE, "BEGIN"), "leave a transaction open"),
    ],
)
def test_a_schema_error_names_the_statement(statements, pattern):
    refused(pattern, declared(*statements))


@pytest.mark.parametrize("name", ["two words", "redis", "_hidden", "1st", ""])
def test_an_invalid_resource_name_is_rejected(name):
    declare = lambda lab: setattr(lab.shared, name, sqlite(TABLE))  # noqa: E731
    refused(f'"{name}" cannot name a resource', declare)


@pytest.mark.parametrize("thing", [{}, [1], "bank", sqlite, None])
def test_an_invalid_resource_is_rejected(thing):
    refused("is not a shared resource", lambda lab: setattr(lab.shared, "bank", thing))


def test_an_undeclared_resource_error_lists_the_declared_ones():
    refused(
        r'no resource "bank" here \(declared: db\).*lab\.shared\.bank = ',
        table,
        lambda me: me.shared.bank.execute("SELECT 1"),
    )
    refused(r"declared: none", None, lambda me: me.shared.bank)


def test_only_the_setup_can_declare_resources():
    refused("only a setup declares", table, lambda me: setattr(me.shared, "more", sqlite(TABLE)))
    refused(
        "only a setup declares", table, check=lambda lab: setattr(lab.shared, "more", sqlite(TABLE))
    )


def test_a_setup_that_leaves_a_transaction_open_is_rejected():
    def setup(lab):
        table(lab)
        lab.shared.db.execute("BEGIN")

    refused("setup leaves a transaction open", setup)


@pytest.mark.parametrize(
    "sql", ["INSERT INTO t VALUES (1)", "DELETE FROM t WHERE 1", "BEGIN", "DROP TABLE t"]
)
def test_a_check_that_changes_the_database_is_rejected(sql):
    def setup(lab):
        lab.shared.db = sqlite(TABLE, "INSERT INTO t VALUES (7)")

    refused(
        "The check ran .*which changes the store",
        setup,
        kind=CheckError,
        check=lambda lab: lab.shared.db.execute(sql),
    )


@pytest.mark.parametrize(
    ("sql", "pattern"),
    [
        ("PRAGMA journal_mode = WAL", "PRAGMA changes how"),
        ("VACUUM", "VACUUM changes how"),
        ("ATTACH 'x' AS y", "ATTACH changes how"),
        ("SELECT datetime('now')", r"datetime\(\) is nondeterministic"),
        ("SELECT CURRENT_TIMESTAMP", r"current_timestamp\(\) is nondeterministic"),
        ("SELECT last_insert_rowid()", r"last_insert_rowid\(\) is nondeterministic"),
        ("CREATE TEMP TABLE u (x)", "cannot change the schema. Create tables in the setup"),
        ("ALTER TABLE t ADD y", "cannot change the schema"),
    ],
)
def test_unrestorable_state_is_not_modelled(sql, pattern):
    refused(pattern, table, lambda me: me.shared.db.execute(sql), NotModelled)


@pytest.mark.parametrize(
    ("arguments", "pattern"),
    [
        (("SELECT ?", [[1]]), r"Parameter 1 is \[1\], of type list.*IN \(\?, \?\)"),
        (("SELECT ?, ?", 1, {"x": 1}), "Parameter 2 is .*of type dict"),
        (("SELECT ?", 1j), "of type complex, which is not supported"),
        ((5,), r"execute\(5\): the statement must be a string"),
        (("SELECT ?", 2**63), "too large"),
        (("",), "returned"),
    ],
)
def test_invalid_arguments_raise_driver_errors(arguments, pattern):
    worker = lambda me: me.shared.db.execute(*arguments) and "returned"  # noqa: E731
    trace = replay(worker, "", setup=table, workers="A", partial=True)
    if trace.about_to:
        trace = replay(worker, "A", setup=table, workers="A", partial=True)
    assert re.search(pattern, str(trace.pending["A"])), str(trace.pending["A"])
