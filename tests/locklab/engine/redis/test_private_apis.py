"""One test per private API in locklab/engine/redis/private_apis.py, to detect breaking upgrades.

These tests also run with the oldest versions that pyproject.toml allows (see
tests/project/test_dependency_versions.py).
"""

import asyncio
import contextlib
import queue
import random
import socket
import socketserver
import struct
import sys
import threading
from functools import partial

import pymysql
import pytest
import redis.asyncio
import redis.client
from fakeredis import FakeServer
from fakeredis._commands import SUPPORTED_COMMANDS

from locklab.engine.model import resp
from locklab.engine.model.commands import Command
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.redis import private_apis
from locklab.engine.runtime import connection
from locklab.engine.runtime.handles import Me
from locklab.engine.runtime.process import Process
from locklab.engine.runtime.virtual_time import virtual_environment

# -- redis-py --------------------------------------------------------------------------------------


def answered(command: Command) -> bytes:
    return b"$5\r\nhello\r\n" if command.name == "GET" else b"+OK\r\n"


async def answered_later(command: Command) -> bytes:
    return answered(command)


def test_redis_py_accepts_the_simulated_socket():
    client = connection.client(answered, lambda: "A")
    assert client.get("greeting") == b"hello"
    assert len(private_apis.connections_of(client)) == 1
    with client.pipeline(transaction=False) as several:
        assert several.get("a").set("b", 1).execute() == [b"hello", True]
    client.close()


def test_the_async_client_accepts_the_simulated_stream():
    async def ask():
        async with connection.client(answered_later, lambda: "A", redis.asyncio) as client:
            several = client.pipeline(transaction=False).get("a").set("b", 1)
            return await client.get("greeting"), await several.execute()

    assert asyncio.run(ask()) == (b"hello", [b"hello", True])


def test_a_redis_py_connection_exposes_its_socket():
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        pool = redis.ConnectionPool(port=port, protocol=2, driver_info=None)
        with contextlib.closing(pool):
            opened = pool.get_connection()
            assert private_apis.socket_of(opened).getpeername() == ("127.0.0.1", port)


@pytest.mark.parametrize("module", [redis, redis.asyncio])
def test_a_copied_client_has_its_own_callbacks(module):
    client = module.Redis()
    twin = private_apis.copy_of(client)
    assert twin.response_callbacks == client.response_callbacks != {}
    assert private_apis.matches_template(twin, client)
    twin.set_response_callback("get", str)
    assert not private_apis.matches_template(twin, client)
    assert twin.response_callbacks["GET"] is str is not client.response_callbacks.get("GET")


@pytest.mark.parametrize("module", [redis, redis.asyncio])
def test_client_settings_carry_over_to_a_custom_connection_class(module):
    client = module.Redis(decode_responses=True, socket_timeout=3, host="example.org")
    settings = private_apis.settings_of(client)
    assert settings["decode_responses"] is True
    assert settings["socket_timeout"] == 3
    assert "retry" in settings
    assert "host" not in settings

    kind = private_apis.Connection if module is redis else private_apis.AsyncConnection
    private_apis.set_connection_class(client, kind, settings)
    made = client.connection_pool.make_connection()
    assert type(made) is kind
    assert made.socket_timeout == 3


def test_client_and_options_are_read_from_the_calling_frame():
    client, found = redis.Redis(), []

    def note(*_, **__):
        found.append(private_apis.client_and_options(sys._getframe(1).f_locals))

    client._execute_command = note
    client.execute_command("GET", "a", keys=["a"], raw=True)
    assert found == [(client, {"raw": True})]


def plain(me):
    me.client().set("a", 1)
    me.client().get("a")


async def asynchronous(me):
    await me.client(asyncio=True).set("a", 1)


@pytest.mark.parametrize("worker", [plain, asynchronous])
def test_redis_py_commands_do_not_count_as_clock_reads(worker):
    """Otherwise every command would appear to depend on the current time."""
    process = Process("A", worker, partial(Me, resources={}))
    with virtual_environment(worker):
        process.start(0)
        while commands := [
            n for n, p in enumerate(process.pending_actions, 1) if isinstance(p, Command)
        ]:
            assert not process.clock_was_read
            process.send(b"+OK\r\n", 0, commands[0])
        assert all(thread.has_ended for thread in process.threads)
        process.close()


# -- fakeredis -------------------------------------------------------------------------------------


class RecordingConnection(private_apis.FakeConnection):
    """Notes what fakeredis tells it."""

    waited = None
    own = None

    def execute(self, *words: bytes):
        self.replies = []
        self.sendall(resp.encode(words))
        return self.replies[-1] if self.replies else None

    def on_reply(self, reply):
        self.replies.append(reply)

    def wait(self, seconds):
        self.waited = seconds

    def custom_command(self, name):
        return self.own and self.own.get(name)


@pytest.fixture
def server():
    return FakeServer((7,), "redis")


@pytest.fixture
def a(server):
    return RecordingConnection(server)


def test_fakeredis_has_no_command_that_we_have_not_reviewed():
    core = [name for name in SUPPORTED_COMMANDS if "." not in name]  # the others are modules'
    assert len(core) <= 312, (
        "Find the new commands in fakeredis's changelog. Add those that the engine does not model "
        "to _HIDDEN in locklab/engine/redis/store.py, and then raise this number."
    )


def test_each_command_of_a_transaction_or_script_is_observed(a):
    calls = []

    def on_call(argv, keys, run, *, in_script):
        calls.append((argv[0], keys, in_script))
        return run()

    a.execute(b"MULTI")
    a.execute(b"EVAL", b"redis.call('MSET', 'j', 1, 'k', 2)", b"0")
    a.on_call = on_call
    a.execute(b"EXEC")
    assert calls == [(b"exec", [], False), (b"eval", [], False), (b"mset", [b"j", b"k"], True)]


def test_function_libraries_can_be_read_and_removed(server, a):
    code = b"#!lua name=shop\nredis.register_function('f', function() end)"
    a.execute(b"FUNCTION", b"LOAD", code)
    assert private_apis.function_libraries(server).pop(b"shop").code == code
    assert a.execute(b"FUNCTION", b"LIST") == []


def test_fakeredis_distinguishes_status_error_and_data_replies(a):
    assert a.execute(b"SET", b"k", b"OK") == resp.Status(b"OK")
    assert isinstance(a.execute(b"SET", b"k", b"OK"), resp.Status)
    assert not isinstance(a.execute(b"GET", b"k"), resp.Status)
    assert str(a.execute(b"INCR", b"k")).startswith("ERR value is not an integer")
    a.execute(b"MULTI")
    a.execute(b"INCR", b"k")
    a.execute(b"SET", b"k", b"1")
    error, status = a.execute(b"EXEC")
    assert isinstance(error, resp.ErrorReply)
    assert isinstance(status, resp.Status)


def test_fakeredis_replies_in_the_selected_protocol(a):
    a.execute(b"HSET", b"h", b"f", b"v")
    assert a.protocol == 2
    assert a.execute(b"HGETALL", b"h") == [b"f", b"v"]
    a.protocol = 3
    assert a.execute(b"HGETALL", b"h") == {b"f": b"v"}


def test_a_fakeredis_connection_exposes_its_database(a, server):
    a.execute(b"SELECT", b"3")
    a.execute(b"SET", b"k", b"v")
    assert a.database_number == 3
    assert a.database is private_apis.databases(server)[3]
    assert a.database.get(b"k").value == b"v"


def test_changing_a_watched_key_marks_the_connection_dirty(a, server):
    b = RecordingConnection(server)
    a.execute(b"WATCH", b"k")
    assert [key for key, _ in a.watched] == [b"k"]
    assert not a.dirty
    b.execute(b"SET", b"k", b"v")
    assert a.dirty
    a.clear_watches()
    assert not a.watched
    a.restore_watches([(b"k", 0)], dirty=False)
    b.execute(b"DEL", b"k")
    assert a.dirty
    a.execute(b"MULTI")
    assert a.execute(b"EXEC") is None


def test_blocking_commands_call_the_wait_hook(a):
    assert a.execute(b"BLPOP", b"q", b"0.5") is None
    assert a.waited == 0.5
    a.execute(b"BLPOP", b"q", b"0")
    assert a.waited == 0
    a.waited = None
    a.execute(b"MULTI")
    a.execute(b"BLPOP", b"q", b"0")
    assert a.execute(b"EXEC") == [None]
    a.execute(b"RPUSH", b"q", b"x")
    a.retrying = True
    assert a.execute(b"BLPOP", b"q", b"0") == [b"q", b"x"]
    assert a.waited is None


def test_a_negative_ttl_deletes_the_key(a):
    a.execute(b"SET", b"k", b"v")
    assert a.execute(b"PEXPIRE", b"k", b"-5") == 1
    assert a.execute(b"EXISTS", b"k") == 0


def test_fakeredis_accepts_custom_commands(a):
    def swap(connection, key, value):
        if key and not isinstance(key.value, bytes):
            raise private_apis.SimpleError(private_apis.messages.WRONGTYPE_MSG)
        if value == b"":
            return private_apis.delete_keys(key)
        before = key.value
        private_apis.set_key(connection, key, value, b"PX", b"100")
        return before

    signature = private_apis.Signature("swap", "swap", (private_apis.Key(), bytes), ())
    a.own = {"swap": (swap, signature)}
    assert a.execute(b"SWAP", b"k", b"new") is None
    assert a.execute(b"SWAP", b"k", b"newer") == b"new"
    assert 0 < a.execute(b"PTTL", b"k") <= 100
    assert a.execute(b"SWAP", b"k", b"") == 1
    a.execute(b"RPUSH", b"k", b"x")
    assert str(a.execute(b"SWAP", b"k", b"")).startswith("WRONGTYPE")
    assert private_apis.messages.SYNTAX_ERROR_MSG == "ERR syntax error"


def test_lua_libraries_can_be_extended(a):
    a.lua_libraries = lambda runtime: {
        b"more": {b"double": lambda x: 2 * x, b"is_table": private_apis.is_table},
        b"math": {b"random": lambda: 4},
    }
    assert (
        a.execute(b"EVAL", b"return more.double(21) + math.random() + math.floor(0.5)", b"0") == 46
    )
    assert a.execute(b"EVAL", b"return {more.is_table({}), more.is_table('')}", b"0") == [1, None]


def test_a_script_returns_only_its_first_value(a):
    assert a.execute(b"EVAL", b"return 'first', 'second'", b"0") == b"first"
    assert a.execute(b"EVAL", b"return {'first', 'second'}", b"0") == [b"first", b"second"]


def test_the_fakeredis_server_version_can_be_changed(server):
    words = b"DELEX", b"k", b"IFEQ", b"v"
    assert "unknown command" in str(RecordingConnection(server).execute(*words))
    private_apis.set_version(server, "redis", (8, 4))
    assert RecordingConnection(server).execute(*words) == 0


def test_database_entries_can_be_read_cleared_and_restored(a, server):
    a.execute(b"SET", b"k", b"v", b"PX", b"100")
    a.execute(b"WATCH", b"k")
    item = private_apis.raw_entries(a.database)[b"k"]
    assert item.value == b"v"
    assert item.expireat > 0
    private_apis.clear(a.database)
    assert private_apis.raw_entries(a.database) == {}
    assert not a.dirty

    a.database[b"k"] = private_apis.Item(b"again")
    assert a.execute(b"GET", b"k") == b"again"
    private_apis.remove(a.database, b"k")
    assert a.execute(b"GET", b"k") is None
    assert a.dirty


def test_fakeredis_uses_the_fake_clock(a):
    clock = private_apis.FakeClock()
    with clock.at(EPOCH_S):
        a.execute(b"SET", b"k", b"v", b"PX", b"100")
        assert int(a.execute(b"TIME")[0]) == EPOCH_S
    with clock.at(EPOCH_S + 0.05):
        assert a.execute(b"PTTL", b"k") == 50
    with clock.at(EPOCH_S + 0.2):
        assert a.execute(b"GET", b"k") is None


# -- asyncio ---------------------------------------------------------------------------------------


class Jumping(private_apis.EventLoop):
    """A loop whose clock jumps to the next timer."""

    now = 0.0

    def __init__(self):
        super().__init__()
        self.waited = []
        self.looks = []

    def time(self):
        self.looks.append(self.is_checking_empty_timer_queue())
        return self.now

    def wait(self, seconds):
        self.waited.append((seconds, self.has_ready_callbacks()))
        self.now += seconds or 0


def test_the_event_loop_calls_the_wait_hook():
    async def work():
        await asyncio.sleep(5)
        await asyncio.sleep(0)
        return await asyncio.get_running_loop().run_in_executor(None, int, "7")

    with contextlib.closing(Jumping()) as loop:
        task = loop.create_task(work())
        loop.call_later(60, lambda: None)
        loop.run_until_complete(asyncio.sleep(5.5))
        assert (5, False) in [(round(seconds or 0), busy) for seconds, busy in loop.waited]
        assert loop.now >= 5.5
        assert loop.run_until_complete(task) == 7
        loop.stop_executor()
        with pytest.raises(RuntimeError):
            loop.run_until_complete(loop.run_in_executor(None, int))


def test_an_event_loop_without_timers_needs_no_clock():
    with contextlib.closing(Jumping()) as loop:
        loop.run_until_complete(asyncio.sleep(0))
        assert loop.looks and all(loop.looks)
        loop.call_later(60, lambda: None)
        loop.looks.clear()
        loop.run_until_complete(asyncio.sleep(0))
        assert loop.looks and not any(loop.looks)


def test_the_running_event_loop_can_be_replaced():
    assert private_apis.running_loop() is None
    with contextlib.closing(Jumping()) as loop:
        private_apis.set_running_loop(loop)
        try:
            assert asyncio.get_running_loop() is private_apis.running_loop() is loop
        finally:
            private_apis.set_running_loop(None)


@pytest.mark.skipif(sys.version_info >= (3, 16), reason="Python 3.16 is to remove the policies")
def test_event_loops_are_created_and_looked_up_through_the_policy(monkeypatch):
    with contextlib.closing(Jumping()) as loop:
        monkeypatch.setattr(private_apis.LoopPolicy, "new_event_loop", lambda policy: loop)
        assert asyncio.new_event_loop() is loop
        monkeypatch.setattr(private_apis.LoopPolicy, "get_event_loop", lambda policy: loop)
        assert asyncio.get_event_loop() is loop
        kept = []
        monkeypatch.setattr(
            private_apis.LoopPolicy, "set_event_loop", lambda _, it: kept.append(it)
        )
        asyncio.set_event_loop(loop)
        assert kept == [loop]


# -- Python's threads, queues and randomness -------------------------------------------------------


@pytest.fixture
def locks(monkeypatch):
    """Record every lock that is created through `threading`."""
    made, original = [], threading.Lock

    def lock():
        made.append(original())
        return made[-1]

    monkeypatch.setattr(threading, "Lock", lock)
    monkeypatch.setattr(*private_apis.LOCK_IN_THREADING, lock)
    return made


def test_pure_python_rlock_and_queue_use_threading_locks(locks):
    with private_apis.PythonRLock():
        assert len(locks) == 1
        assert locks[0].locked()
    waiting = private_apis.PythonSimpleQueue()
    assert len(locks) > 1
    waiting.put("x")
    assert waiting.get() == "x"
    with pytest.raises(queue.Empty):
        waiting.get(block=False)


def test_pure_python_thread_locals_use_current_thread(monkeypatch):
    local = private_apis.PythonLocal()
    local.name = "main"
    assert private_apis.attributes_of_local(local) == {"name": "main"}
    monkeypatch.setattr("_threading_local.current_thread", lambda: other)
    other = threading.Thread()
    assert not hasattr(local, "name")


def test_threads_are_numbered_by_a_counter(monkeypatch):
    monkeypatch.setattr(*private_apis.COUNTER_IN_THREADING, lambda: 77)
    assert threading.Thread().name == "Thread-77"


def test_a_thread_can_be_marked_as_started():
    thread = threading.Thread()
    assert not private_apis.was_started(thread)
    private_apis.mark_started(thread, ident=5)
    assert private_apis.was_started(thread)
    assert thread.ident == 5
    assert not thread.is_alive()
    thread.join()
    with pytest.raises(RuntimeError, match="only be started once"):
        thread.start()


def test_the_functions_of_the_global_random_generator_are_listed():
    shared = private_apis.random_functions()
    assert {"random", "randint", "choice", "shuffle", "seed", "uniform", "getrandbits"} <= {*shared}
    assert not {"Random", "SystemRandom"} & {*shared}
    random.seed(1)
    before = random.getstate()
    assert all(callable(getattr(random, name)) for name in shared)
    assert random.getstate() == before


def test_a_hash_snapshot_keeps_expired_fields(server):
    connection = RecordingConnection(server)
    connection.execute(b"HSET", b"h", b"a", b"1")
    clock = private_apis.FakeClock()
    with clock.at(EPOCH_S):
        connection.execute(b"HPEXPIRE", b"h", b"300", b"FIELDS", b"1", b"a")
        live = private_apis.raw_entries(private_apis.databases(server)[0])[b"h"].value
        rests = private_apis.copy_for_snapshot(live)
        assert list(private_apis.field_expiries(rests)) == [b"a"]
    with clock.at(EPOCH_S + 0.31):
        assert dict(rests.items()) == private_apis.raw_hash_fields(rests) == {b"a": b"1"}
        assert dict(private_apis.copy_from_snapshot(rests).items()) == {}


# -- PyMySQL ---------------------------------------------------------------------------------------

GREETING = b"".join(
    [
        b"\x0a8.0.0\0",
        struct.pack("<I", 1),
        b"saltsalt\0",  # protocol, version, thread
        struct.pack("<HBHHB", 0xF7FF, 33, 2, 0x0008, 21),  # capabilities, utf8, autocommit
        bytes(10),
        b"saltsaltsalt\0",
        b"mysql_native_password\0",
    ]
)


class MySQL(socketserver.StreamRequestHandler):
    """Greets like a MySQL server; a statement of n letters changes n rows."""

    def handle(self):
        self.say(GREETING, 0)
        self.hear()
        self.say(self.ok(0), 2)
        while output := self.hear():
            self.say(self.ok(len(output) - 1), 1)

    def hear(self):
        head = self.rfile.read(4)
        return self.rfile.read(int.from_bytes(head[:3], "little"))

    def say(self, packet, number):
        self.wfile.write(len(packet).to_bytes(3, "little") + bytes([number]) + packet)

    @staticmethod
    def ok(rows):
        return bytes([0, rows, 0, 2, 0, 0, 0])


def test_pymysql_can_pipeline_statements():
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), MySQL) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        port = server.server_address[1]
        with pymysql.connect(host="127.0.0.1", port=port, user="anyone") as opened:
            assert private_apis.socket_of(opened).getpeername() == ("127.0.0.1", port)
            private_apis.send_statements(opened, ["COMMIT", "ROLLBACK"])
            answers = [private_apis.read_result(opened) for _ in range(2)]
        server.shutdown()
    assert [answer.affected_rows for answer in answers] == [6, 8]
    assert [answer.server_status for answer in answers] == [2, 2]
    assert answers[0].description is answers[0].rows is None
