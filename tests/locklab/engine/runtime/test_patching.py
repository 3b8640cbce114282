"""A bug in one of the checker's fakes gives "undecided", even if the worker catches the error."""

import asyncio
import inspect
import threading
import time
import types

import pytest

from locklab import explore
from locklab.engine.runtime import process, tasks, threads
from locklab.engine.runtime.connection import WorkerSocket, WorkerStream
from locklab.engine.runtime.process import Process
from locklab.stores import service, sqlite
from locklab.stores.connection import Connection
from locklab.stores.external_service import ServiceClient


def mistake(*_, **__):
    return [].no_such_thing


async def later_mistake(*_, **__):
    return [].no_such_thing


def as_checker_code(function):
    """Return a copy of the function that appears to be defined in the checker's source."""
    code = function.__code__.replace(co_filename=process.__file__)
    return types.FunctionType(code, {})


def waits_for_a_thread(me):
    thread = threading.Thread(target=int)
    thread.start()
    thread.join()


def takes_twice(me):
    lock = threading.Lock()
    lock.acquire()
    lock.acquire(timeout=1)


async def sleeps(me):
    await asyncio.sleep(1)


async def gathers(me):
    """What a task raises is fetched, and thrown away."""
    await asyncio.gather(me.aredis.get("k"), return_exceptions=True)


REPLACEMENTS = [
    (Process, "sleep", lambda me: time.sleep(1)),
    (Process, "read_clock", lambda me: time.time()),
    (Process, "thread_of", waits_for_a_thread),
    (threads.Lock, "_is_unlocked", takes_twice),
    (tasks.Loop, "suspend", sleeps),
    (WorkerSocket, "_next_argv", lambda me: me.redis.get("k")),
    (WorkerStream, "_exchange", gathers),
    (Connection, "_command", lambda me: me.shared.bank.execute("SELECT 1")),
    (ServiceClient, "_request", lambda me: me.shared.mail.send("pay")),
]


def setup(lab):
    lab.shared.bank = sqlite("CREATE TABLE account (balance)")
    lab.shared.mail = service()


@pytest.mark.parametrize(("kind", "method", "call"), REPLACEMENTS)
@pytest.mark.parametrize("careless", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_an_internal_error_makes_the_result_undecided(monkeypatch, kind, method, call, careless):
    async def later(me):
        await call(me)

    def worker(me):
        try:
            return later(me) if inspect.iscoroutinefunction(call) else call(me)
        except Exception:
            if not careless:
                raise

    wrong = later_mistake if inspect.iscoroutinefunction(getattr(kind, method)) else mistake
    monkeypatch.setattr(kind, method, as_checker_code(wrong))
    result = explore(worker, check=lambda lab: None, setup=setup, workers="A")
    assert result.verdict == "undecided"
    assert "mistake failed with AttributeError: 'list' object has no" in str(result).splitlines()[0]


def test_deliberate_exceptions_are_not_internal_errors():
    def worker(me):
        for call, kind in (
            (threading.Lock().release, RuntimeError),
            (lambda: time.sleep(-1), ValueError),
            (lambda: me.shared.bank.execute("SELECT * FROM missing"), me.shared.bank.Error),
            (lambda: __import__("no_such_module"), ImportError),
        ):
            with pytest.raises(kind):
                call()
        me.redis.incr("n")

    result = explore(worker, check=lambda lab: None, setup=setup, workers="A")
    assert (result.returned, result.cause.reason) == (1, "command_rejected")  # the missing table
