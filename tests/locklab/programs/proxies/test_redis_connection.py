"""What a program learns about its server and connection, and idle subscriptions."""

import sys

import pytest

from locklab import explore, process, replay, serializable
from tests.locklab.engine.programs import anything

pytestmark = pytest.mark.needs("php")
LISTEN = r"""
$listener = fsockopen(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
fwrite($listener, "*2\r\n\$10\r\nPSUBSCRIBE\r\n\$2\r\ns*\r\n");
fread($listener, 100);
"""


@pytest.mark.parametrize(
    ("code", "is_idle"),
    [
        (LISTEN + "$redis->publish('other', 'x');", True),
        (LISTEN + """$redis->eval("redis.pcall('PUBLISH', 'stop', 1)");""", False),
        ("$redis->publish('stop', 'x');" + LISTEN, False),
    ],
    ids=["another channel", "from a script", "published first"],
)
def test_a_subscription_must_stay_idle(php, code, is_idle):
    result = explore(php("$redis->incr('n');" + code), check=anything)
    assert result.verdict == ("holds within bounds" if is_idle else "undecided")
    assert is_idle or '"PUBLISH stop" could reach' in result.undecided


def test_client_list_rules_out_holds(php):
    worker = php("if (count($redis->client('list')) > 1) $redis->set('n', 9); $redis->incr('n');")
    assert explore(worker, check=lambda lab: None, pauses=0).cause.reason == "client_list"


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize(
    ("other", "reason"),
    [(["GET", "k"], None), (["EXISTS", "n"], "parallel_reads"), (["DEL", "k"], "simulation_error")],
)
def test_commands_on_two_connections_at_once(php, other, reason):
    worker = php(rf"""
        $open = fn() => fsockopen(getenv('REDIS_HOST'), getenv('REDIS_PORT'));
        [$one, $two] = [$open(), $open()];
        fwrite($two, "*2\r\n\${len(other[0])}\r\n{other[0]}\r\n$1\r\n{other[1]}\r\n");
        fwrite($one, "*2\r\n$3\r\nGET\r\n$1\r\nn\r\n");
        fgets($one); fgets($two); $redis->incr('n');
    """)
    cause = explore(worker, check=lambda lab: None, pauses=0).cause
    assert (cause and cause.reason) == reason


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize(
    ("key", "value", "verdict", "message"),
    [
        ("k", "$redis->get('n') + 1", "violated", ""),
        ("k", "1", "undecided", "only this order was checked"),
        ("n", "$redis->get('n') + 1", "undecided", "different tables or keys"),
    ],
    ids=["a race", "no race in this order", "the same key"],
)
def test_concurrent_writes_can_fail_a_check_but_not_pass_it(php, key, value, verdict, message):
    worker = php(rf"""
        $value = {value};
        $open = fn() => fsockopen(getenv('REDIS_HOST'), getenv('REDIS_PORT'));
        [$one, $two] = [$open(), $open()];
        fwrite($two, "*2\r\n$4\r\nINCR\r\n$1\r\n{key}\r\n");
        fwrite($one, "*3\r\n$3\r\nSET\r\n$1\r\nn\r\n$1\r\n$value\r\n");
        fgets($one); fgets($two);
    """)
    result = explore(worker, check=serializable, pauses=0, first=True)
    assert result.verdict == verdict
    assert message in (result.undecided or "")


def test_info_and_client_list_describe_the_server_and_the_connection(php):
    def setup(lab):
        lab.server = "redis 8.4"

    worker = php(
        "$redis->client('setname', 'me');"
        "$redis->set($redis->client('list')[0]['name'], $redis->info()['redis_version']);"
    )
    assert "SET me 7.0.0" in str(replay({"A": worker}, "A"))
    assert "SET me 8.4.0" in str(replay({"A": worker}, "A", setup=setup))


#: The second connection answers its handshake slowly, while the first has a command pending.
HANDSHAKE = r"""
import os, socket, threading
def connect(): return socket.create_connection(("127.0.0.1", os.environ["REDIS_PORT"]))
def call(connection, *words):
    items = (b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
    connection.sendall(b"*%d\r\n" % len(words) + b"".join(items))
    return connection.recv(99)
def open_second():
    call(second, b"PING"), sum(range(10**6)), call(second, b"SELECT", b"0")
    if OVERLAPS: call(second, b"INCR", b"b")
first, second = connect(), connect()
threads = [
    threading.Thread(target=call, args=(first, b"INCR", b"a")),
    threading.Thread(target=open_second),
]
[thread.start() for thread in threads], [thread.join() for thread in threads]
if not OVERLAPS: call(second, b"INCR", b"b")
"""


@pytest.mark.needs("virtual-time")
@pytest.mark.parametrize("overlaps", [True, False], ids=["overlap", "warm-up"])
def test_a_handshake_does_not_hide_an_overlap(tmp_path, overlaps):
    (tmp_path / "worker.py").write_text(f"OVERLAPS = {overlaps}{HANDSHAKE}")
    worker = process([sys.executable, "-S", str(tmp_path / "worker.py")])
    result = explore(worker, check=serializable, pauses=0)
    assert result.verdict == ("undecided" if overlaps else "holds within bounds")
    assert not overlaps or '"INCR a" and "INCR b" concurrently' in result.undecided
