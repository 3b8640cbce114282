"""Small searches run without reductions, so unusual workers cannot hide a violation from them.

In each worker below, A remembers something in an unusual place, and later writes it to "out".
"""

import contextvars
import logging
import socket
import time

import pytest
import redis

from locklab import explore
from locklab.engine.model.errors import LabkitError
from locklab.engine.reduction import policy
from tests.locklab.engine.markers import needs_bytecode_analysis

LOGGER = logging.getLogger(__name__)
CONTEXT = contextvars.ContextVar("context")
remembered = 0


@pytest.fixture(autouse=True)
def restore_socket_timeout():
    timeout = socket.getdefaulttimeout()
    yield
    socket.setdefaulttimeout(timeout)


def two_more_commands(me):
    me.redis.get("y")
    me.redis.get("z")


def recording_callback(me):
    replies = []
    me.redis.set_response_callback("DEL", replies.append)
    me.redis.delete("x")
    me.redis.set("out", replies[0])


def raising_callback(me):
    me.redis.set_response_callback("DEL", lambda deleted: 1 / (1 - deleted))
    try:
        me.redis.delete("x")
    except ZeroDivisionError:
        me.redis.set("out", 1)


def overridden_parse_response(me):
    class Client(redis.Redis):
        def parse_response(self, *args, **options):
            self.reply = super().parse_response(*args, **options)
            return self.reply

    client = Client(connection_pool=me.redis.connection_pool)
    client.delete("x")
    me.redis.set("out", client.reply)


def overridden_execute_command(me):
    class Client(redis.Redis):
        def execute_command(self, *args, **options):
            self.reply = super().execute_command(*args, **options)
            return self.reply

    client = Client(connection_pool=me.redis.connection_pool)
    client.delete("x")
    me.redis.set("out", client.reply)


def clock_through_locals(me):
    me.redis.get("y")
    now = time.monotonic()
    me.redis.set("out", int("{now}".format(**locals()) != "0.0"))


def connection_pool_attribute(me):
    me.redis.connection_pool.remembered = me.redis.exists("x")
    two_more_commands(me)
    me.redis.set("out", me.redis.connection_pool.remembered)


def logger_level(me):
    LOGGER.setLevel(me.redis.exists("x"))
    two_more_commands(me)
    me.redis.set("out", LOGGER.level)


def default_socket_timeout(me):
    socket.setdefaulttimeout(100 + me.redis.exists("x"))
    two_more_commands(me)
    me.redis.set("out", int(socket.getdefaulttimeout()) - 100)


def global_variable(me):
    global remembered
    remembered = me.redis.exists("x")
    two_more_commands(me)
    me.redis.set("out", remembered)


def context_variable(me):
    CONTEXT.set(me.redis.exists("x"))
    two_more_commands(me)
    me.redis.set("out", CONTEXT.get())


def handled_exception(me):
    try:
        raise ValueError(me.redis.exists("x"))
    except ValueError as error:
        two_more_commands(me)
        me.redis.set("out", error.args[0])


def lock_attribute(me):
    lock = me.redis.lock("lock")
    lock.remembered = me.redis.exists("x")
    two_more_commands(me)
    me.redis.set("out", lock.remembered)


def out_is_not_one(lab):
    return "out is 1" if lab.redis.get("out") == "1" else None


def explore_with_writer(worker, **options):
    workers = {"A": worker, "B": lambda me: me.redis.set("x", 1, px=100)}
    return explore(workers, check=out_is_not_one, **options)


@pytest.mark.slow
@pytest.mark.parametrize(
    "worker",
    [
        recording_callback,
        raising_callback,
        overridden_parse_response,
        overridden_execute_command,
        clock_through_locals,
        connection_pool_attribute,
        logger_level,
        default_socket_timeout,
        global_variable,
        context_variable,
        handled_exception,
        lock_attribute,
    ],
)
def test_hidden_state_does_not_hide_a_violation_by_default(worker):
    result = explore_with_writer(worker)
    assert result.verdict == "violated"
    assert result.counterexample.reason == "out is 1"
    assert not result.reduced


@pytest.mark.parametrize("worker", [clock_through_locals, connection_pool_attribute])
@needs_bytecode_analysis
def test_each_reduction_is_reported_and_can_be_turned_off(monkeypatch, worker):
    assert explore_with_writer(worker, reductions="on").reduced
    monkeypatch.setattr(policy, "AUTO_AFTER_RUNS", 0)
    result = explore_with_writer(worker, reductions="off")
    assert (result.verdict, result.reduced) == ("violated", False)


@pytest.mark.slow
@needs_bytecode_analysis
def test_switching_in_mid_search_is_reproducible_and_preserves_the_result():
    def increment_four_times(me):
        remaining = 4
        while remaining:
            me.redis.incr("n")
            remaining -= 1
        me.redis.set("out", int(me.name == "A"))

    on, auto, repeated, off = results = [
        explore(increment_four_times, check=out_is_not_one, reductions=mode)
        for mode in ("on", "auto", "auto", "off")
    ]
    assert [result.reduced for result in results] == [True, True, True, False]
    assert on.states < auto.states == repeated.states < off.states
    assert {(result.schedules, result.violating) for result in results} == {(252, 126)}
    assert len({str(result.counterexample) for result in results}) == 1


@pytest.mark.parametrize("mode", ["always", True, None])
def test_an_unknown_mode_is_rejected(mode):
    with pytest.raises(LabkitError, match="reductions.*auto"):
        explore_with_writer(global_variable, reductions=mode)
