"""The few schedules in which a holder stalls past its lease."""

import time
from contextlib import closing

import pytest

from locklab.engine.program import Program
from locklab.engine.search.stalled_holders import find_failing_stall
from locklab.stores import sqlite
from locklab.stores.http_stub import HttpRequest, HttpStub

POST = HttpRequest(b"POST", b"/orders", b"", b"")


def stalls(code, contended=(), pauses=1):
    """Return the schedules that are tried. `code` has one word for each command of both workers."""

    def worker(me):
        commands = {
            "lock": lambda: me.redis.set("lock", 1, ex=10),
            "forever": lambda: me.redis.set("lock", 1),
            "dated": lambda: me.redis.set("lock", int(time.time()) + 10),
            "begin": lambda: me.shared.db.execute("BEGIN"),
            "post": lambda: me.process.ask(POST.command("api", f"{me.name}9")),
            "brief": lambda: me.redis.set("brief", 1, ex=1),
            "read": lambda: me.redis.get("n"),
            "write": lambda: me.redis.append("n", me.name),
            "unlock": lambda: me.redis.delete("lock"),
        }
        for word in code.split():
            commands[word]()

    tried = []

    def record(state, origin):
        tried.append("".join(map(str, origin.find_schedule())))

    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE t (n INT)")
        lab.shared.api = HttpStub(b"", "text/plain")

    program = Program(worker, "AB", setup, None)
    with program.virtual(), closing(program.space(budget={"t": pauses})) as space:
        space.allow_pauses(pauses, long=True)
        assert find_failing_stall(space, record, set(contended), 200) is None
        assert tried or not any(map(space.store_states.now_ms, space.store_states.state_ids))
    return tried


def test_each_worker_stalls_as_the_holder_while_the_other_runs_to_its_end():
    assert stalls("lock read write unlock") == ["AAtBBBBAA", "BBtAAAABB"]


@pytest.mark.parametrize(
    ("code", "steps_before_stalls"),
    [
        ("read write lock read read write write unlock read write", [5]),
        ("lock write read write unlock", [1, 3]),
        ("lock read begin write unlock", [3]),
        ("lock read post unlock", [2]),
        ("lock read unlock", [2]),
        pytest.param("lock" + " read write" * 5 + " unlock", [2, 4, 6], marks=pytest.mark.slow),
        ("dated read write unlock", [2]),
        ("brief forever read write unlock", []),
        ("lock read write", []),  # an ordinary key with a TTL
    ],
)
def test_a_holder_stalls_before_its_first_write_and_after_reads(code, steps_before_stalls):
    assert [each.index("t") for each in stalls(code) if each[0] == "A"] == steps_before_stalls


def test_a_contended_key_is_a_lease_even_if_nobody_releases_it():
    assert stalls("lock read write", contended=["lock"])[0] == "AAtBBBA"


def test_the_stall_outlasts_earlier_deadlines():
    assert stalls("brief lock write unlock")[0] == "AAttBBBBAA"


def test_nothing_is_tried_without_a_pause():
    assert stalls("lock read write unlock", pauses=0) == []
