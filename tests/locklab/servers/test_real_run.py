"""Worker functions run as real processes, suffer real faults, and leave no process behind."""

import os
import signal
import subprocess
import sys
import threading
from types import ModuleType

import pytest

from lockcourse import shop
from locklab import LabkitError, NotModelled, mutual_exclusion
from locklab.servers.real_run import process, runner
from locklab.servers.real_run.runner import run_processes
from locklab.stores import log_copier, mariadb, postgres, sqlite

RELEASE = """-- release
if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end
return 0
"""


def spend(me):
    me.redis.set("credit", int(me.redis.get("credit")) - 30)
    return True


def last_item(lab):
    lab.shared.db = sqlite("CREATE TABLE products (stock INT)", "INSERT INTO products VALUES (1)")


def sell(me):
    token, db = me.token(), me.shared.db
    if not me.redis.set("lock", token, nx=True, ex=60):
        return False
    stock = db.execute("SELECT stock FROM products").value
    db.execute("UPDATE products SET stock = ?", stock - 1)
    me.redis.eval(RELEASE, 1, "lock", token)
    return True


def lines(account):
    return [" ".join(line.split()) for line in account.splitlines() if line]


@pytest.fixture(autouse=True)
def started(monkeypatch):
    """The processes that a test starts. All of them must have ended with it."""
    processes, original = [], subprocess.Popen

    def popen(*args, **kwargs):
        processes.append(original(*args, **kwargs))
        return processes[-1]

    monkeypatch.setattr(subprocess, "Popen", popen)
    yield processes
    assert None not in [one.returncode for one in processes]


@pytest.mark.slow
def test_both_processes_read_before_either_writes():
    account = run_processes(spend, setup=shop.store_credit, check=shop.credit_adds_up)
    assert lines(account)[2:] == [
        "A GET credit -> 100",
        "B GET credit -> 100",
        "A SET credit 70 -> OK",
        "A returned True",
        "B SET credit 70 -> OK",
        "B returned True",
        "The server now holds credit = 70.",
        "The damage: the customer spent 60 of 100, but 70 is left.",
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "sentence"),
    [
        ("t", "lock expires."),
        ("f", "The new primary has never heard of lock."),
        ("e", "To make room, the server evicts lock."),
    ],
)
def test_a_fault_gives_the_lock_to_both_workers(fault, sentence):
    account = run_processes(sell, f"AA{fault}BBBBAA", setup=last_item, check=shop.never_oversold)
    assert f"*** {sentence}" in lines(account)
    assert lines(account)[-4:] == [
        "A UPDATE products SET stock = 0 -> 1 row",
        "A EVAL <release> lock A-1 -> 0",
        "A returned True",
        "The damage: the shop sold 2 items but had only 1 in stock (the invariant assumes that "
        "each worker that returns True has bought from the initial stock).",
    ]


@pytest.mark.slow
def test_noeviction_keeps_the_lock():
    account = run_processes(
        sell, "AAeBBBB", setup=last_item, check=shop.never_oversold, maxmemory_policy="noeviction"
    )
    assert {"*** It keeps lock.", "B returned False"} <= set(lines(account))
    assert "This run did no damage, but another schedule may." in account


@pytest.mark.slow
def test_wait_notices_that_the_replica_is_cut_off():
    def acquire(me):
        me.redis.set("lock", me.token(), nx=True, ex=60)
        return me.redis.wait(1, 50)

    assert "A WAIT 1 50 -> 0" in lines(run_processes(acquire, "AAf", workers="A"))


@pytest.mark.slow
def test_watch_makes_the_second_transaction_fail():
    def spend_optimistically(me):
        with me.redis.pipeline() as pipe:
            pipe.watch("credit")
            credit = int(pipe.get("credit"))
            pipe.multi()
            pipe.set("credit", credit - 30).execute()

    account = lines(run_processes(spend_optimistically, setup=shop.store_credit))
    assert "B MULTI; SET credit 70; EXEC -> (nil)" in account
    assert any(line.startswith("B raised WatchError") for line in account)


@pytest.mark.slow
def test_output_and_the_line_of_an_exception_are_shown():
    def faulty(me):
        print("in another process:", os.getpid() != parent)
        return int(me.redis.get("missing"))

    parent = os.getpid()
    account = lines(run_processes(faulty, workers="A"))
    assert account[2:4] == ["A prints: in another process: True", "A GET missing -> (nil)"]
    assert account[4].startswith("A raised TypeError: int()")
    assert account[5].endswith(': return int(me.redis.get("missing"))')


@pytest.mark.slow
def test_an_interrupt_ends_a_stopped_process(monkeypatch, started):
    def watched():
        return [one for one in started if log_copier.__file__ not in one.args]

    states = []

    def interrupt(server, fast_forward):
        command = ["ps", "-o", "stat=", "-p", str(watched()[0].pid)]
        states.append(subprocess.check_output(command, text=True).strip()[0])
        raise KeyboardInterrupt

    monkeypatch.setattr(runner.faults, "expire_leases", interrupt)
    with pytest.raises(KeyboardInterrupt):
        run_processes(sell, "AAt", setup=last_item)
    assert states == ["T"]
    assert [one.returncode for one in watched()[:3]] == [-signal.SIGKILL] * 3


def poll_forever(me):
    while True:
        me.redis.get("flag")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("worker", "message"),
    [(poll_forever, "about to send GET flag"), (lambda me: os._exit(3), "exited with code 3")],
)
def test_a_worker_that_never_returns_is_reported(worker, message):
    with pytest.raises(LabkitError, match=message):
        run_processes(worker, workers="A")


def test_a_worker_that_hangs_is_reported(monkeypatch):
    monkeypatch.setattr(process, "STEP_TIMEOUT_S", 0.05)
    with pytest.raises(LabkitError, match="neither sent a command nor returned"):
        run_processes(lambda me: me.sleep(600), workers="A")


def test_a_value_that_cannot_reach_the_process_is_reported():
    mutex = threading.Lock()
    with pytest.raises(LabkitError, match="cannot be sent to another process"):
        run_processes(lambda me: mutex.acquire(), workers="A")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"schedule": "A A?"}, 'cannot take the step "A\\?"'),
        ({"schedule": "A C"}, "Use only A, B, t, f, e"),
        ({"schedule": "f f"}, "only one replica"),
        ({"check": mutual_exclusion}, "final state"),
        ({"maxmemory_policy": "lru"}, "choose from noeviction"),
    ],
)
def test_unsupported_arguments_are_rejected_before_anything_starts(arguments, message, started):
    with pytest.raises(LabkitError, match=message):
        run_processes(spend, **arguments)
    assert not started


NOTEBOOK = """
import math, threading
unused, calls = threading.Lock(), 0
def factorial(n):
    global calls
    calls += 1
    return n * factorial(n - 1) if n else 1
class Order:
    count = 3
def worker(me, *, root=lambda x: math.isqrt(x)):
    return [factorial(i) for i in (Order().count, root(4))], calls
"""


@pytest.mark.slow
def test_a_notebook_function_runs_with_the_globals_and_classes_that_it_uses():
    notebook = {"__name__": "__main__"}
    exec(NOTEBOOK, notebook)
    assert "A returned ([6, 2], 7)" in lines(run_processes(notebook["worker"], workers="A"))
    assert notebook["calls"] == 0


@pytest.mark.slow
def test_a_function_of_a_module_that_cannot_be_imported_runs_too(monkeypatch):
    module = ModuleType("created_at_run_time")
    monkeypatch.setitem(sys.modules, module.__name__, module)
    exec(NOTEBOOK, vars(module))
    assert "A returned ([6, 2], 7)" in lines(run_processes(module.worker, workers="A"))
    del module.__spec__  # as IPython's %reset does
    assert "A returned ([6, 2], 7)" in lines(run_processes(module.worker, workers="A"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "database",
    [
        pytest.param(postgres, marks=pytest.mark.needs("postgresql")),
        pytest.param(mariadb, marks=pytest.mark.needs("mariadb")),
    ],
)
def test_a_process_waits_for_a_locked_row(started, database):
    def setup(lab):
        table = "CREATE TABLE products (id INT PRIMARY KEY, stock INT)"
        lab.shared.db = database(table, "INSERT INTO products VALUES (1, 2)")

    def sell_locked(me):
        db = me.shared.db
        db.execute("BEGIN")
        stock = db.execute("SELECT stock FROM products FOR UPDATE").value
        db.execute("UPDATE products SET stock = ? WHERE id = 1", stock - 1)
        db.execute("COMMIT")
        return True

    database("CREATE TABLE probe (id INT)").store().close()
    started.clear()  # The database server outlives the test.
    account = run_processes(sell_locked, "A A B B B", setup=setup, check=shop.never_oversold)
    replies = [line.partition("-> ")[2] for line in lines(account) if "B SELECT" in line]
    assert replies == ["(waits for another worker)", "1"]
    assert "took other steps" in account and "This run did no damage" in account


def orders(lab):
    lab.shared.db = mariadb(
        "CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY) AUTO_INCREMENT = 7",
        "CREATE TABLE log (at TIMESTAMP DEFAULT CURRENT_TIMESTAMP)",
    )


@pytest.mark.needs("mariadb")
def test_a_process_gets_insert_ids_but_no_automatic_timestamps(started):
    def order(me):
        return me.shared.db.execute("INSERT INTO orders VALUES ()").lastrowid

    def log(me):
        me.shared.db.execute("INSERT INTO log VALUES ()")

    mariadb("CREATE TABLE probe (id INT)").store().close()
    started.clear()  # The database server outlives the test.
    assert "A returned 7" in lines(run_processes(order, workers="A", setup=orders))
    with pytest.raises(NotModelled, match=r"stands still in a real run.*datetime\.now"):
        run_processes(log, workers="A", setup=orders)
