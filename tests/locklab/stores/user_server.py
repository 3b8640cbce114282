"""Helpers for the tests that run Lock Lab against a user's own database server."""

import contextlib
import signal
import subprocess
import sys
from types import SimpleNamespace

from locklab import explore, serializable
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
