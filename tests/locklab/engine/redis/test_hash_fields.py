"""Hash fields with a TTL, as in Redis 7.4+ and Valkey 9+."""

import socket
from urllib.parse import urlsplit

import pytest

from locklab import explore, mutual_exclusion, replay
from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.redis.store import FakeRedis
from locklab.servers import available, running


def leased(me):
    """A lock that is a field with a lease."""
    if me.redis.hsetnx("locks", "stock", me.name):
        me.redis.hpexpire("locks", 100, "stock")
        with me.critical_section():
            me.redis.incr("work")
        me.redis.hdel("locks", "stock")


def test_a_field_expires_after_its_ttl():
    trace = replay(leased, "A A t B", partial=True, check=mutual_exclusion)
    assert (trace.steps[2].at_ms, trace.steps[2].notes) == (101, ("locks expires",))
    assert trace.steps[3].reply == "1"


def test_the_search_advances_time_to_a_field_expiry():
    found = explore(leased, check=mutual_exclusion)
    assert str(found.counterexample.schedule) == "A A t B B"
    assert found.counterexample.trace.broken == "A and B are both in the critical section"


def test_other_fields_outlive_an_expired_one():
    def worker(me):
        me.redis.hset("h", mapping={"a": 1, "b": 2})
        me.redis.hpexpire("h", 100, "a")
        me.sleep(0.2)
        return me.redis.hgetall("h"), me.redis.ttl("h")

    trace = replay(worker, "A A t t A A", workers="A")
    assert trace.pending["A"].value == ({"b": "2"}, -1)


ASKED = """\
HSET h a 1 b 2 c 3|HEXPIRE h 100 FIELDS 2 a none|HPEXPIRE h 100000 NX FIELDS 1 a
HPEXPIRE h 50000 LT FIELDS 1 a|HPEXPIRE h 60000 GT FIELDS 1 b|HPEXPIRE h 60000 XX FIELDS 1 b
HTTL h FIELDS 3 a b none|HPERSIST h FIELDS 3 a b none|HEXPIRE none 9 FIELDS 1 a|HEXPIRE h 9 a
HEXPIRE h 0 FIELDS 1 a|HGETALL h|HEXPIRE h 0 FIELDS 2 b c|EXISTS h|HSET h a 1
HPEXPIREAT h 99999999999999 FIELDS 1 a|HPEXPIRETIME h FIELDS 1 a|HSET h a 2|HTTL h FIELDS 1 a
TTL h|HSETNX h z 1|HEXPIRE h 10 FIELDS 1 z|HINCRBY h z 1|HTTL h FIELDS 1 z|SET s 1
HEXPIRE s 10 FIELDS 1 z|HSETEX g EX 10 FIELDS 1 f v|HSETEX g FNX EX 10 FIELDS 1 f w
HGETEX g EX 20 FIELDS 1 f|HTTL g FIELDS 1 f|HGETDEL g FIELDS 1 f|EXISTS g"""


@pytest.mark.server
def test_replies_match_a_real_server():
    if "valkey" not in available():
        pytest.skip("hash fields with a TTL (no Valkey)")
    fake, different = FakeRedis(), []
    with running("valkey") as server, socket.socket(socket.AF_UNIX) as real:
        real.connect(urlsplit(server.url).path)
        real.settimeout(5)
        for line in ASKED.replace("\n", "|").split("|"):
            words = tuple(line.encode().split())
            real.sendall(resp.encode(words))
            theirs, ours = real.recv(65_536), fake.execute(Command((words,), "A1"), 0)
            if ours != theirs:
                different.append((line, theirs, ours))
    assert different == []
