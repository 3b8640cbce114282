"""The commands and script features of each simulated version, compared with real servers."""

import pytest

from locklab.servers import replay_on
from tests.locklab.servers.kinds import on_both_servers
from tests.locklab.servers.test_ladder import (
    NEEDS_REDIS_8_4,
    answer,
    assert_matches_simulation,
    filled,
)

SHEBANGS = ["lua", "lua flags=", "lua flags=allow-oom,no-cluster", "lua flags=no-writes"]
SHEBANGS += ["lua flags=bogus", "lua name=x", "perl"]
CALLS = ["'GET', 'text'", "'INCR', 'n'", "'PUBLISH', 'c', 1"]


def compare(server, version, commands):
    def worker(me):
        return [answer(me, words) for words in commands]

    assert replay_on(server, {"A": worker}, "A" * len(commands), setup=filled(version)).complete


@on_both_servers
def test_script_flags(server):
    scripts = [f"#!{line}\nreturn redis.call({call})" for line in SHEBANGS for call in CALLS]
    scripts += ["#!lua", "return server.call('GET', 'text')"]
    version = "valkey-9" if server.kind == "valkey" else "redis-7"
    compare(server, version, [("EVAL", script, 0) for script in scripts])


@pytest.mark.needs("redis-8")
def test_delex_and_set_ifeq(redis_8):
    arguments = ["text IFEQ no", "text IFNE abc", "none IFEQ x", "list IFEQ x", "text IFEQ"]
    arguments += ["text BOGUS x", "text IFEQ abc", "list"]
    compare(redis_8, "redis-8.4", [("DELEX", *words.split()) for words in arguments])
    arguments = ["text 1 IFEQ no", "text 2 IFEQ abc PX 100", "text 3 IFEQ 2 KEEPTTL GET"]
    arguments += ["text 4 GET IFEQ no", "none 1 IFEQ x", "list 1 IFEQ x", "text 1 IFEQ"]
    compare(redis_8, "redis-8.4", [("SET", *words.split()) for words in arguments])
    assert_matches_simulation([redis_8], NEEDS_REDIS_8_4)
