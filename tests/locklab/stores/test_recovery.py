"""Wherever an interrupt lands, the same store and the next one still give the right replies."""

import contextlib
import inspect
import itertools
import sys
from dataclasses import replace
from types import SimpleNamespace

import pytest

from locklab import replay
from locklab.engine.model.commands import READ_STEP_DONE, WRITE_STEP, Waiting
from locklab.stores import mariadb, postgres, sessions
from locklab.stores.mysql.client_settings import ClientSettings as MySqlSettings
from locklab.stores.postgresql.passthrough import ClientSettings as PostgresSettings

pytestmark = [
    pytest.mark.server,
    pytest.mark.slow,
    pytest.mark.usefixtures("every_statement_runs"),
    pytest.mark.parametrize(
        "database",
        [
            pytest.param(mariadb, marks=pytest.mark.needs("mariadb")),
            pytest.param(postgres, marks=pytest.mark.needs("postgresql")),
        ],
    ),
]

SCHEMA = "CREATE TABLE t (id INT PRIMARY KEY, n INT)", "INSERT INTO t VALUES (1, 10)"
QUERY_NUMBERS = itertools.count()


@contextlib.contextmanager
def interrupted_at(position, after=None):
    """Interrupt the stores' nth call of a function, or the nth return from the one named."""
    calls = SimpleNamespace(count=0)

    def profile(frame, event, _):
        code = frame.f_code
        if after:
            counts = event == "return" and code.co_name == after
        else:  # Python ignores an interrupt while it closes a generator.
            is_generator = code.co_flags & inspect.CO_GENERATOR
            counts = event == "call" and "stores" in code.co_filename and not is_generator
        calls.count += counts
        if counts and calls.count == position:
            raise KeyboardInterrupt

    with contextlib.suppress(KeyboardInterrupt):
        sys.setprofile(profile)
        try:
            yield calls
        finally:
            sys.setprofile(None)


def exercise(database, store, initial):
    """Block on a row, split a write, replay a history and query metadata."""
    connection = database(*SCHEMA).handle(None, lambda: "", "db")

    def run(session, sql):
        command = replace(connection._command(sql, ()), session=session)
        reply = store.execute(command, 0)
        if reply == READ_STEP_DONE:
            reply = store.execute(replace(command, argvs=(WRITE_STEP,)), 0)
        return reply

    store.restore(initial)
    run("A1", "BEGIN")
    run("A1", "UPDATE t SET n = n + 1 WHERE id = 1")
    assert isinstance(run("B1", "UPDATE t SET n = n * 2 WHERE id = 1"), Waiting)
    blocked = store.snapshot()
    store.end(["A1"])
    store.restore(blocked)
    run("A1", "COMMIT")
    run("A1", "INSERT INTO t SELECT 2, MAX(n) + 1 FROM t")
    text = f"uncached {next(QUERY_NUMBERS)}"
    settings = PostgresSettings() if database is postgres else MySqlSettings()
    assert text in repr(store.reference.reply_to(settings, f"SELECT '{text}'", ()))
    rows = {name: row.text for name, row in store.snapshot().contents().items()}
    assert rows == {"t 1": "22", "t 2": "23"}


def exercise_new_store(database):
    with contextlib.closing(database(*SCHEMA).store()) as store:
        exercise(database, store, store.snapshot())


def check_recovery(database, points, after=None):
    exercise_new_store(database)
    with interrupted_at(0, after) as calls:
        exercise_new_store(database)
    assert calls.count
    for position in range(calls.count, 0, -max(1, calls.count // points)):
        with interrupted_at(position, after):
            exercise_new_store(database)
        with contextlib.closing(database(*SCHEMA).store()) as store:
            initial = store.snapshot()
            exercise(database, store, initial)
            with interrupted_at(position, after):
                exercise(database, store, initial)
            exercise(database, store, initial)


def test_an_interrupt_between_a_statement_and_its_reply(database):
    check_recovery(database, 5, after="send" if database is postgres else "_write_bytes")


def test_an_interrupt_at_any_call(database):
    check_recovery(database, 12)


def test_a_stalled_machine_does_not_time_a_statement_out(database, monkeypatch):
    """Each reply is seen only at the third poll, and a minute passes during each poll."""
    clock, polls, wait = itertools.count(step=60), itertools.count(1), sessions.wait_readable
    monkeypatch.setattr(sessions, "time", SimpleNamespace(monotonic=lambda: next(clock)))
    monkeypatch.setattr(
        sessions, "wait_readable", lambda backends, _: [] if next(polls) % 3 else wait(backends, 60)
    )

    def setup(lab):
        lab.shared.db = database(*SCHEMA)

    def read(me):
        return me.shared.db.execute("SELECT n FROM t").value

    assert replay(read, "A", workers="A", setup=setup).pending["A"].value == 10
