"""Helpers for the tests that run Lock Lab against a user's own database server."""

import contextlib
import signal
import subprocess
import sys
import time
from datetime import UTC, datetime
from types import SimpleNamespace

from locklab import explore, serializable, simulate
from tests.locklab.servers.test_launcher import ROOT

TABLES = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER)",
    "INSERT INTO account VALUES (1, 100)",
)


@contextlib.contextmanager
def exit_handlers(monkeypatch, tables_module):
    """Run the module's atexit handlers at the end of the block."""
    with contextlib.ExitStack() as stack:
        monkeypatch.setattr(tables_module, "atexit", SimpleNamespace(register=stack.callback))
        yield


def search(resource, worker, workers="AB"):
    def setup(lab):
        lab.shared.db = resource

    check = serializable if len(workers) > 1 else lambda lab: None
    return explore(worker, setup=setup, check=check, workers=workers, pauses=0)


def withdraw(me):
    balance = me.shared.db.execute("SELECT balance FROM account WHERE id = 1").value
    me.shared.db.execute("UPDATE account SET balance = ? WHERE id = 1", balance - 30)


def withdraw_locked(me):
    me.shared.db.execute("BEGIN")
    balance = me.shared.db.execute("SELECT balance FROM account WHERE id = 1 FOR UPDATE").value
    me.shared.db.execute("UPDATE account SET balance = ? WHERE id = 1", balance - 30)
    me.shared.db.execute("COMMIT")
    return balance


def lock_and_subtract(me):
    """A holds the row in a transaction, so that all the others can wait for it."""
    subtract = "UPDATE account SET balance = balance - 30 WHERE id = 1"
    for sql in ("BEGIN", subtract, "COMMIT") if me.name == "A" else (subtract,):
        me.shared.db.execute(sql)


def outcome(resource, sql):
    """The error that a worker gets for one statement, or else the verdict."""
    errors = []

    def worker(me):
        try:
            me.shared.db.execute(sql)
        except me.shared.db.Error as error:
            errors.append(str(error))

    report = search(resource, worker, workers="A")
    return errors[0] if errors else report.undecided or report.verdict


def run_process(resource_name, *, killed):
    """Load the tables in a new process, which then exits normally or is killed."""
    code = f"import os; from locklab import stores; stores.{resource_name}(*{TABLES}).store()"
    if killed:
        code += "; os.kill(os.getpid(), 9)"
    result = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (-signal.SIGKILL if killed else 0, "")


#: The rows have the start time, as a seed, as a default and as a literal.
TIMED_TABLES = (
    "CREATE TABLE log (id INT PRIMARY KEY, at TIMESTAMP NULL DEFAULT CURRENT_TIMESTAMP, day DATE)",
    "INSERT INTO log VALUES (1, NOW(), CURRENT_DATE), (2, '2026-01-01 00:00:00', '2026-01-01')",
)


def check_clock_agrees_with_python(declare, monkeypatch):
    """The server must be behind UTC, so that its date differs too."""

    def worker(me):
        db = me.shared.db
        db.execute("INSERT INTO log (id, day) VALUES (3, CURRENT_DATE)")
        now = datetime.now()
        sql = "SELECT count(*) FROM log WHERE at = ? AND day = ? AND NOW() = ? AND NOW() = ?"
        return db.execute(sql, now, now.date(), now, datetime.now(UTC)).value

    def setup(lab):
        lab.shared.db = declare(*TIMED_TABLES)

    with monkeypatch.context() as patch:
        patch.setenv("TZ", "Asia/Tokyo")
        time.tzset()
        try:
            trace = simulate(worker, workers="A", setup=setup)
        finally:
            patch.undo()
            time.tzset()
    assert trace.pending["A"].value == 3
