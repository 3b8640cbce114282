"""Runs with equal live state are merged, and runs that retain different replies are not."""

import contextvars
import functools
import hashlib
import os
import random
import sys
import threading
import time

import pytest
import redis

from locklab import explore, mutual_exclusion, serializable
from locklab.engine.runtime.connection import plain_template
from locklab.engine.runtime.virtual_time import virtual_environment
from locklab.engine.search.reply_tree import ReplyTree
from tests.locklab.engine.markers import needs_bytecode_analysis

HERE, GONE = object(), object()
SCRIPT = "return 1"
last: list = []
itself = sys.modules[__name__]
context = contextvars.ContextVar("context", default=None)


class Holder:
    def __init__(self, client):
        self.client, self.found = client, None

    def look(self, key):
        self.found = self.client.get(key)
        return self.client.get("then")

    def step(self, total, key):
        self.client.get(key)
        return total


class Text(str):
    """It has attributes, too."""


class Forgetful(Holder):
    last = None

    def __getstate__(self):
        return {}


class Quiet:
    def __init__(self, found):
        self.found = found

    def __repr__(self):
        return "Quiet"


class Counted(type):
    last = None


class Thing(metaclass=Counted):
    """Its own class remembers something."""


class Uncopied(Holder):
    def __reduce__(self):
        raise RuntimeError("it holds a connection")


# -- Workers that read "x" and then discard the value ----------------------------------------------


def compares(me):
    if me.redis.get("x") == "two":
        me.redis.delete("x")
    me.redis.get("then")


def writes(me):
    x = int(me.redis.get("x") or 0)
    me.redis.get("then")
    x = me.redis.incr("n")
    return x


def passes_on(me):
    holder = Holder(me.redis)
    me.redis.get("x")
    holder.look("y")


# -- Workers that retain the value across another command ------------------------------------------


def returns(me):
    x = me.redis.get("x")
    me.redis.get("then")
    return x


def returns_if_lost(me):
    x = me.redis.get("x")
    try:
        me.redis.get("then")
    except ConnectionError:
        return x


def adds(me):
    return [me.redis.get("x"), me.redis.get("then")]


def maps(me):
    return list(map(me.redis.get, ["x", "then"]))


def maps_or_asks(me):
    return (list if me.name else me.redis.get)(map(me.redis.get, ["x", "then"]))


def loops(me):
    return [me.redis.get(key) for key in ("x", "then")]


def in_a_pipeline(me):
    return me.redis.pipeline(transaction=False).get("x").get("then").execute()


def knows_by_identity(me):
    x = HERE if me.redis.get("x") else GONE
    me.redis.get("then")
    return x is HERE


def knows_which(me):
    one, other = Holder(me.redis), Holder(me.redis)
    chosen = one if me.redis.get("x") else other
    me.redis.get("then")
    return chosen is one


def in_an_object(me):
    holder = Holder(me.redis)
    holder.look("x")
    return holder.found


def in_a_strange_object(me):
    holder = Forgetful(me.redis)
    holder.look("x")
    return holder.found


def in_an_object_that_refuses(me):
    holder = Uncopied(me.redis)
    holder.look("x")
    return holder.found


def in_a_closure(me):
    x = None

    def look():
        nonlocal x
        x = me.redis.get("x")
        return me.redis.get("then")

    look()
    return x


def on_me(me):
    me.x = me.redis.get("x")
    me.redis.get("then")
    return me.x


def in_a_context(me):
    context.set(me.redis.get("x"))
    me.redis.get("then")
    return context.get()


def in_the_client(me):
    if me.redis.get("x"):
        me.redis.set_response_callback("GET", len)
    me.redis.get("then")
    return me.redis.get("n")


def in_the_connection(me):
    if me.redis.get("x"):
        me.redis.execute_command("SELECT", 1)
    me.sleep(1)
    return me.redis.get("n")


def in_a_number(me):
    if me.redis.get("x"):
        random.random()
    me.redis.get("then")
    return random.random()


def in_a_token(me):
    if me.redis.get("x"):
        me.token()
    me.redis.get("then")
    return me.token()


def in_the_scripts(me):
    if me.redis.get("x"):
        me.redis.script_load(SCRIPT)
    me.redis.get("then")
    return me.redis.script_exists(hashlib.sha1(SCRIPT.encode()).hexdigest())


def in_a_text_with_attributes(me):
    x = Text(me.redis.get("x"))
    x.client = me.redis
    me.redis.get("then")
    return x


def in_a_client_of_its_own(me):
    me.redis = Holder(me.redis)
    me.redis.look("x")
    return me.redis.found


def in_a_global_variable(me):
    last[:] = [me.redis.get("x")]
    me.redis.get("then")
    return last


def on_a_class(me):
    Forgetful.last = me.redis.get("x")
    me.redis.get("then")
    return Forgetful.last


def on_the_class_of_a_class(me):
    type(Thing).last = me.redis.get("x")
    me.redis.get("then")
    return Thing.last


def on_its_own_module(me):
    itself.found = me.redis.get("x")
    me.redis.get("then")
    return itself.found


def on_a_module_by_name(me):
    setattr(itself, me.name, me.redis.get("x"))
    me.redis.get("then")
    return getattr(itself, me.name)


def among_the_modules(me):
    sys.modules[__name__].found = me.redis.get("x")
    me.redis.get("then")
    return sys.modules[__name__].found


def in_the_environment(me):
    os.environ["FOUND"] = me.redis.get("x") or ""
    me.redis.get("then")
    return os.environ["FOUND"]


def on_the_thread(me):
    threading.current_thread().found = me.redis.get("x")
    me.redis.get("then")
    return threading.current_thread().found


@functools.cache
def looked_up(client):
    return client.get("x")


def in_a_cache(me):
    looked_up(me.redis)
    me.redis.get("then")
    return looked_up(me.redis)


def by_type(me):
    x = 1 if me.redis.get("x") else True
    me.redis.get("then")
    return repr(x)


def by_name(me):
    x = me.redis.get("x")
    me.redis.get("then")
    return locals() and x is not None


MERGEABLE = compares, writes, passes_on
REMEMBER = (
    returns,
    returns_if_lost,
    adds,
    maps,
    maps_or_asks,
    loops,
    in_a_pipeline,
    knows_by_identity,
    knows_which,
    in_an_object,
    in_a_strange_object,
    in_an_object_that_refuses,
    in_a_closure,
    on_me,
    in_a_context,
    in_the_client,
    in_the_connection,
    in_the_scripts,
    in_a_text_with_attributes,
    in_a_client_of_its_own,
    in_a_global_variable,
    on_a_class,
    on_the_class_of_a_class,
    on_its_own_module,
    on_a_module_by_name,
    among_the_modules,
    in_the_environment,
    on_the_thread,
    in_a_cache,
    in_a_number,
    in_a_token,
    by_type,
    by_name,
)


@pytest.mark.slow
@pytest.mark.parametrize("worker", [*MERGEABLE, *REMEMBER], ids=lambda worker: worker.__name__)
@needs_bytecode_analysis
def test_states_merge_only_if_the_reply_is_not_retained(worker, monkeypatch):
    monkeypatch.setenv("FOUND", "")
    plain_template(redis)  # creating the first template draws random numbers
    with virtual_environment(worker):
        locals_ = ReplyTree({"A": worker}, {}, reductions="on")
        states = [
            locals_.after(locals_.start["A"], 1, reply, 0) for reply in (b"$1\r\n1\r\n", b"$-1\r\n")
        ]
        locals_.close()
    one, other = (locals_.nodes[local] for local in states)
    assert one.pending_actions == other.pending_actions  # the runs diverge only later
    assert len({locals_.canonical[local] for local in states}) == (1 if worker in MERGEABLE else 2)


def test_state_held_by_c_code_prevents_merging():
    def worker(me):
        keys = "then", "then", "then"
        total = functools.reduce(Holder(me.redis).step, keys, 0 if me.name else 1)
        me.redis.set("total", total if me.name else 1)

    found = explore({"A": worker}, check=lambda lab: None, reductions="on")
    assert (found.schedules, found.cut) == (1, 0)


def test_closure_variables_are_isolated_between_runs():
    total = 0

    def adds(me):
        nonlocal total
        total = int(me.redis.get("x") or 0)
        total += int(me.redis.get("x") or 0)
        me.redis.get("then")
        return total

    def check(lab):
        return "it has seen the change" if lab.returned["A"] == 1 else None

    found = explore({"A": adds, "B": lambda me: me.redis.set("x", 1)}, check=check, reductions="on")
    assert (found.schedules, found.violating) == (4, 1)


def test_outcomes_with_equal_reprs_stay_distinct():
    def returns(me):
        return [Quiet(me.redis.get("x"))]

    def raises(me):
        raise ValueError(Quiet(me.redis.get("x")))

    def check(lab):
        error = lab.outcome["A"].error
        (quiet,) = error.args if error else lab.returned["A"]
        return quiet.found and "it has found something"

    for worker in returns, raises:
        found = explore(
            {"A": worker, "B": lambda me: me.redis.set("x", 1)}, check=check, reductions="on"
        )
        assert (found.schedules, found.violating) == (2, 1)


# -- Schedule counts of workers that retry ---------------------------------------------------------


def until(me):
    end = time.monotonic() + 0.2
    while time.monotonic() < end:
        if me.redis.set("lock", me.name, nx=True, px=100):
            n = int(me.redis.get("n") or 0)
            me.redis.set("n", n + 1)
            return True
        time.sleep(0.05)
    return False


def with_a_lock(me):
    lock = me.redis.lock("lock", timeout=0.1, sleep=0.05, blocking_timeout=0.1)
    if lock.acquire():
        with me.critical_section():
            me.redis.incr("n")
        lock.release()


@pytest.mark.slow
@pytest.mark.parametrize("faults", ["", "!", "?"])
@pytest.mark.parametrize("worker", [until, with_a_lock], ids=lambda one: one.__name__)
def test_merging_preserves_schedule_counts(worker, faults):
    explored = functools.partial(
        explore, worker, check=[mutual_exclusion, serializable], faults=faults, moves_max=12
    )
    found = explored(reductions="on")
    unreduced = explored(reductions="off")
    for what in ("schedules", "violating", "cut", "verdict", "doubts"):
        assert getattr(found, what) == getattr(unreduced, what)
    assert str(found.counterexample) == str(unreduced.counterexample)
    assert found.states <= unreduced.states


@pytest.mark.parametrize("symmetry", [False, True])
@needs_bytecode_analysis
def test_a_retry_loop_returns_to_the_same_state(symmetry):
    def worker(me):
        while not me.redis.set("lock", me.name, nx=True):
            pass
        me.redis.delete("lock")

    found = explore(
        worker, check=mutual_exclusion, faults="!", moves_max=40, symmetry=symmetry, reductions="on"
    )
    assert (found.schedules, found.cut) == (302, 86)
    assert found.runs < 10  # one run per attempt would make 40
    assert 'may repeat "SET lock ' in str(found.retry_loop)
