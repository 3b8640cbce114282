"""Stream consumer groups in the simulation, compared with real servers by `replay_on`."""

import contextlib

import pytest
from redis import ResponseError

from locklab.servers import replay_on
from tests.locklab.servers.kinds import on_both_servers

READ = "XREADGROUP GROUP g"
#: "t" sleeps for an hour.
COMMANDS = f"""\
{READ} a STREAMS none >|XREAD STREAMS s 0|XPENDING s g|XGROUP CREATE s g 0|SET k v
XREAD STREAMS k 0|{READ} a STREAMS k >|XADD s * n 1|XADD s MAXLEN ~ 9 * n 2|XADD s * n 3
{READ} b COUNT 1 STREAMS s >|{READ} a BLOCK 1 STREAMS s >|{READ} a STREAMS s >|XPENDING s g
XAUTOCLAIM s g c 3600000 -|t|XPENDING s g IDLE 3600000 - + 9|{READ} b BLOCK 1 STREAMS s 0
XCLAIM s g c 3600000 @0 @1 JUSTID|XAUTOCLAIM s g d 3600000 0|XPENDING s g - + 9|XACK s g @0 @0
XDEL s @1|{READ} c STREAMS s 0|XPENDING s g - + 9|XAUTOCLAIM s g d 0 0|{READ} e STREAMS s 0
XGROUP DELCONSUMER s g d|XPENDING s g"""


def group(lab):
    lab.redis.xgroup_create("s", "g", "0", mkstream=True)


def sends(*commands):
    def worker(me):
        me.redis.response_callbacks.clear()
        for command in commands:
            if command == "t":
                me.sleep(3600)
                continue
            with contextlib.suppress(ResponseError):
                me.redis.execute_command(*command.replace("@", "1767225600000-").split())

    return worker


@on_both_servers
def test_pending_entries_and_claims(server):
    commands = COMMANDS.replace("\n", "|").split("|")
    schedule = " ".join("t" if command == "t" else "A" for command in commands)
    assert replay_on(server, {"A": sends(*commands)}, schedule, setup=group).complete


@pytest.mark.parametrize(
    ("read", "write", "schedule"),
    [
        (f"{READ} a BLOCK 50 STREAMS s >", "XADD s * n 1", "B A C t"),
        ("XREAD BLOCK 0 STREAMS other s $ $", "XADD s * n 1", "B A C"),
        (f"{READ} a BLOCK 0 STREAMS s >", "XGROUP DESTROY s g", "B A C"),
    ],
)
def test_blocking_reads(server, read, write, schedule):
    workers = {"A": sends(read), "B": sends(read), "C": sends(write)}
    trace = replay_on(server, workers, schedule, setup=group)
    assert trace.steps[2].notes[1].startswith("B's XREAD")
