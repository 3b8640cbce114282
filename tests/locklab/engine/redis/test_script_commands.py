"""Commands in Lua scripts get the same corrections and checks as those that a client sends."""

from contextlib import suppress

import pytest
from redis import ResponseError

from locklab import explore, replay
from locklab.engine.model.errors import NotModelled


@pytest.mark.parametrize(("command", "ttl", "ttl_ms"), [("psetex", 1500, 1500), ("setex", 2, 2000)])
def test_a_deadline_keeps_its_milliseconds(command, ttl, ttl_ms):
    remaining = []

    def worker(me):
        me.sleep(0.25)
        me.redis.eval(f"return redis.call('{command}', KEYS[1], {ttl}, 'v')", 1, "k")
        remaining.append(me.redis.pttl("k"))

    replay(worker, "t A A", workers="A")
    assert remaining[-1] == pytest.approx(ttl_ms, abs=1)


@pytest.mark.parametrize("call", ["redis.call(", "redis.pcall(", "pcall(redis.call, "])
@pytest.mark.parametrize(("command", "options"), [("SPOP", ""), ("GETEX", ", 'PX', 100")])
def test_an_unsupported_command_is_rejected(call, command, options):
    def worker(me):
        me.redis.eval(f"{call}'{command}', KEYS[1]{options})", 1, "k")

    with pytest.raises(NotModelled, match=command):
        replay(worker, "A", workers="A")


LIBRARY = """#!lua name=shop
redis.register_function('run', function(keys, args) return redis.call(args[1], keys[1]) end)
"""


def test_only_one_worker_can_load_a_library():
    def worker(me):
        with suppress(ResponseError):
            me.redis.function_load(LIBRARY)
            me.redis.incr("loads")

    def loaded_once(lab):
        assert int(lab.redis.get("loads")) == 1

    assert explore(worker, check=loaded_once).verdict == "holds within bounds"


def test_a_function_from_the_setup_gets_the_same_checks():
    def worker(me):
        me.redis.fcall("run", 1, "k", "SPOP")

    with pytest.raises(NotModelled, match="SPOP"):
        replay(worker, "A", workers="A", setup=lambda lab: lab.redis.function_load(LIBRARY))
