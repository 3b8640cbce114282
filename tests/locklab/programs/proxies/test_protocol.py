"""The Redis proxy: which commands are steps, and whether its replies match a real server's."""

import os
import socket
import sys
from urllib.parse import urlsplit

import pytest

from locklab import explore, mutual_exclusion, process, replay
from locklab.engine.model import resp
from locklab.engine.redis.store import FakeRedis
from locklab.programs.child_process import loopback_server
from locklab.programs.proxies.redis_proxy import RedisProxy
from locklab.servers import running
from tests.locklab.bank import account, money_is_right
from tests.locklab.engine.programs import withdrawal

#: `tests.locklab.engine.programs.withdrawal`, in PHP.
WITHDRAW = """
if ($redis->get("lock") !== false) exit(0);
$redis->set("lock", $name);
$redis->pexpire("lock", 100);
echo "labkit: enter\\n";
$balance = (int) $redis->get("balance");
$redis->set("balance", $balance - 30);
echo "labkit: leave\\n";
$redis->del("lock");
echo "labkit: returned 1\\n";
"""


def commands(trace):
    return [step.command for step in trace.steps]


def test_a_php_worker_has_the_same_schedules_as_its_python_version(php):
    bounds = {"check": money_is_right, "setup": account}
    script, function = (explore(worker, **bounds) for worker in (php(WITHDRAW), withdrawal()))
    assert (script.schedules, script.violating) == (function.schedules, function.violating)
    # Each path through a worker takes one run, and the checker cannot see which replies PHP
    # ignores. PHP also reads the clock at startup, so each worker is tried with a late start too.
    assert function.runs < script.runs <= 28 + len("AB")
    script, function = script.counterexample.trace, function.counterexample.trace
    assert commands(script) == commands(function)
    assert [step.reply for step in script.steps] == [step.reply for step in function.steps]


def test_a_program_and_a_function_can_share_a_search(php):
    both = {"A": php(WITHDRAW), "B": withdrawal()}
    found = explore(both, check=mutual_exclusion, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (514, 400)
    assert str(found.counterexample.schedule) == "A B B B A A"


def test_housekeeping_commands_take_no_step(php):
    worker = php("""
        $redis->auth("secret"); $redis->select(2); $redis->ping(); $redis->echo("hallo");
        $redis->client("setname", "me"); $redis->script("load", "return 1");
        $redis->incr("n");
    """)
    assert commands(replay(worker, "A", workers="A")) == ["INCR n"]


def test_the_redis_port_can_be_passed_as_an_argument(tmp_path):
    (tmp_path / "worker.py").write_text("""
import socket, sys
client = socket.create_connection(("127.0.0.1", int(sys.argv[1].partition("=")[2])))
client.sendall(b"*2\\r\\n$4\\r\\nINCR\\r\\n$1\\r\\nn\\r\\n")
assert client.recv(9) == b":1\\r\\n"
""")
    worker = process([sys.executable, str(tmp_path / "worker.py"), "--port={REDIS_PORT}"])
    assert replay(worker, "A", workers="A").pending["A"].how == "returned"


def test_markers_are_parsed_after_long_output_and_without_a_final_newline(php):
    worker = php("""
        $redis->incr("n"); echo str_repeat("much\n", 500000), "labkit: enter\n";
        $redis->incr("n"); echo "labkit: leave";
    """)
    notes = [step.notes for step in replay(worker, "A A", workers="A").steps]
    assert notes == [
        ("A enters the critical section",),
        ("A leaves the critical section", "A returned"),
    ]


def test_a_pipeline_takes_one_step_per_command_and_a_transaction_one_in_total(php):
    worker = php("""
        $two = $redis->pipeline()->incr("n")->incr("n")->exec();
        $all = $redis->multi()->incr("n")->set("text", "x")->get("n")->exec();
        echo "labkit: note ", json_encode([$two, $all]), "\\n";
    """)
    trace = replay(worker, "A A A", workers="A")
    assert commands(trace)[2] == "MULTI; INCR n; SET text x; GET n; EXEC"
    assert trace.steps[-1].notes[0] == '[[1,2],[3,true,"3"]]'


def test_a_watched_key_that_changes_aborts_the_transaction(php):
    worker = php("""
        $redis->watch("n");
        $done = $redis->multi()->incr("n")->exec();
        echo "labkit: note ", json_encode($done), "\\n";
    """)
    trace = replay(worker, "A B A B")
    assert [trace.steps[n].notes[0] for n in (2, 3)] == ["[1]", "false"]


def test_a_noscript_reply_takes_no_step(php):
    worker = php("""
        $source = "-- count\\nreturn redis.call('INCR', KEYS[1])";
        $first = $redis->evalSha(sha1($source), ["n"], 1);
        $error = $redis->getLastError();
        $redis->eval($source, ["n"], 1);
        $redis->evalSha(sha1($source), ["n"], 1);
        echo "labkit: note ", json_encode([$first, $error]), "\\n";
    """)
    trace = replay(worker, "A A", workers="A")
    assert commands(trace) == ["EVAL <count> n"] * 2
    assert trace.steps[-1].notes[0].startswith('[false,"NOSCRIPT')


ASKED = """\
SET k v|SET k w NX|GET k|GET none|SET k w GET|EXPIRE k 100|TTL k|TTL none|EXISTS k none|INCR k|GET
SET e v|EXPIRE e 0|GET e|SET e v|PEXPIRE e -5|EXISTS e
HSET h a 1 b 2|HGETALL h|HGET h none|HMGET h a none|HINCRBYFLOAT h a 1.25
SADD s a|SMEMBERS s|SISMEMBER s a|ZADD z 1 a 2.5 b|ZSCORE z b|ZRANGE z 0 -1 WITHSCORES
ZINCRBY z 0.1 a|RPUSH l a b|LRANGE l 0 -1|LPOP none|TYPE l|XADD x 1-1 f v|XREAD STREAMS x 0
MULTI|INCR n|HGETALL h|EXEC|MULTI|SET n 1|DISCARD|WATCH n|UNWATCH|EVALSHA 00 0|PING|PING x|ECHO x
CLIENT SETNAME me|CLIENT NOTHING|SELECT 1|GET k|SCRIPT LOAD return|HELLO 4
XGROUP CREATE y g 0 MKSTREAM|XGROUP CREATE y g 0|XREADGROUP GROUP g c STREAMS y >|XREAD STREAMS y 0
CLIENT GETNAME|SUBSCRIBE|SUBSCRIBE a b|PSUBSCRIBE c*|SSUBSCRIBE d|PING|UNSUBSCRIBE a|UNSUBSCRIBE
UNSUBSCRIBE|PUNSUBSCRIBE|SUNSUBSCRIBE|PING"""


@pytest.mark.needs("redis-server")
@pytest.mark.server
@pytest.mark.parametrize("protocol", [2, 3])
def test_replies_are_byte_for_byte_those_of_a_real_server(protocol):
    asked = [line.encode().split() for line in ASKED.replace("\n", "|").split("|")]
    fake = FakeRedis()
    talk = RedisProxy(lambda command: fake.execute(command, 0), "A1", {})
    with running("redis") as server, socket.socket(socket.AF_UNIX) as real:
        real.connect(urlsplit(server.url).path)
        real.settimeout(5)
        for words in [[b"HELLO", b"%d" % protocol], *asked]:
            sent = resp.encode(words)
            real.sendall(sent)
            answer = real.recv(65_536)
            if words == [b"HELLO", b"%d" % protocol]:  # versions and client IDs differ
                assert talk.respond(sent)[:4] == answer[:4]
            else:
                assert (words, talk.respond(sent)) == (words, answer)


def test_a_program_runs_in_a_process_with_many_open_files(php):
    """A long-running notebook kernel can have more than 1,024 open files."""
    resource = pytest.importorskip("resource")
    worker = php('$redis->incr("n");')
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(limits[0], min(2048, limits[1])), limits[1]))
    opened = [os.open(os.devnull, os.O_RDONLY) for _ in range(1100)]
    try:
        trace = replay(worker, "A B")
    finally:
        for number in opened:
            os.close(number)
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
    assert [step.reply for step in trace.steps] == ["1", "2"]


def test_proxy_ports_avoid_the_range_of_jupyter_kernels():
    """Kernels use ephemeral ports, so the proxy takes a port below that range."""
    with socket.create_server(("127.0.0.1", 0)) as given, loopback_server() as own:
        assert own.getsockname()[1] < given.getsockname()[1]
