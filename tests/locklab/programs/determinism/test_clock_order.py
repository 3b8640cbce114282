"""A worker never reads a time that is earlier than one that is already stored."""

import pytest

from locklab import explore, process, replay, serializable
from locklab.command.report.diagnosis import diagnose
from tests.locklab.programs.python_program import command

pytestmark = pytest.mark.needs("virtual-time")

CLIENT = r"""
import select, time
def call(*words):
    parts = (f"${len(str(word))}\r\n{word}\r\n" for word in words)
    redis.sendall(f"*{len(words)}\r\n{''.join(parts)}".encode())
    return redis.recv(100).split()[-1]
def now():
    return f"{time.time():.6f}"
"""
SPEND_LINK = """
expires_at = call("GET", "expires_at")
if expires_at == b"$-1" or float(expires_at) > time.time():
    call("SET", "expires_at", now())
    call("INCRBY", "credit", 50)
"""
LOCKED = f'call("BLPOP", "free", 0){SPEND_LINK}call("RPUSH", "free", 1)'


def program(code):
    return process(command(CLIENT + code))


def test_a_link_that_expires_now_cannot_be_spent_twice_in_a_serial_run():
    result = explore(program(SPEND_LINK), check=serializable, pauses=0, first=True)
    assert "credit is 100 at the end, but would be 50" in str(result)


def test_the_skew_does_not_break_a_users_invariant_under_a_lock():
    def credited_once(lab):
        assert int(lab.redis.get("credit")) == 50

    result = explore(
        program(LOCKED), setup=lambda lab: lab.redis.rpush("free", 1), check=credited_once, pauses=0
    )
    assert result.verdict == "holds within bounds"


def test_a_time_that_nothing_compares_is_written_instantly():
    trace = replay(program('call("GET", "seen"); call("SET", "seen", now())'), "B B B A A A")
    assert trace.steps[-1].at_ms == 0


def test_a_sleep_that_writes_have_outlasted_does_not_turn_the_clock_back():
    code = SPEND_LINK + '    call("SET", "seen", now())\n'
    sleep = 'if os.environ["LABKIT_WORKER"] == "A": select.select([], [], [], 0.001)'
    trace = replay(program(sleep + code), "A C C C C C t", workers="ABC", partial=True)
    assert [step.at_ms for step in trace.steps[-2:]] == [2, 2]


def test_a_reading_from_before_the_first_step_is_explained(php):
    worker = php("""
        $redis->zAdd('line', microtime(true), $me = getenv('LABKIT_WORKER'));
        if ($redis->zRank('line', $me) === 0) $redis->incr('prizes');
    """)
    trace = replay(worker, "B B B A A A", check=serializable)
    assert "A read its clock before B stored a time" in diagnose(trace).explanation
