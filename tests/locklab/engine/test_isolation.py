"""A Python worker leaves the user's servers and files alone. The tests start every server."""

import contextlib
import csv
import logging
import os
import pdb
import shutil
import socket
import sqlite3
import subprocess
import sys
import tempfile
from io import StringIO, TextIOWrapper
from pathlib import Path
from unittest.mock import Mock

import psycopg
import pymysql
import pytest
import redis

from locklab import LabkitError, NotModelled, explore, process, replay, serializable, simulate
from locklab.engine.isolation.open_handles import OpenHandles
from locklab.engine.run_once import run_once
from locklab.stores import sqlite
from locklab.stores.postgresql.server import database_server
from tests.requirements import linux_only

HOLDS = "holds within bounds"
BLOCKED = "which no worker has created"


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    os.mkdir("data")
    for name in "data/ledger.csv", "clicks.log":
        Path(name).write_text("real")
    with contextlib.closing(sqlite3.connect("dev.db")) as database:
        database.execute("CREATE TABLE orders (item)")


@pytest.fixture
def server():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setblocking(False)
        yield listener


def contents():
    return {path.as_posix(): path.is_file() and path.read_bytes() for path in Path().rglob("*")}


def catching(action):
    def worker(me):
        me.redis.incr("n")
        with contextlib.suppress(Exception):
            action()

    return worker


def search(action, **options):
    return explore(catching(action), check=serializable, **options)


def assert_passes(action, **options):
    def worker(me):
        me.redis.incr("n")
        action()

    result = explore(worker, check=serializable, **options)
    assert result.verdict == HOLDS and not result.raised, result


def write(path, mode):
    with open(path, mode) as file:
        file.write("more")


def empty_while_appending():
    with open("clicks.log", "a+") as file:
        file.truncate(0)


def sell(database):
    with database:
        database.execute("INSERT INTO orders VALUES ('book')")


class TestServers:
    @pytest.mark.parametrize(
        ("call", "connect"),
        [
            ("socket.connect", lambda sock, *address: sock.connect(address)),
            ("socket.create_connection", lambda _, *address: socket.create_connection(address)),
            ("redis.", lambda _, *address: redis.Redis(*address, socket_timeout=1).get("stock")),
            ("pymysql.", lambda _, host, port: pymysql.connect(host=host, port=port)),
            ("psycopg.", lambda _, host, port: psycopg.connect(host=host, port=port)),
        ],
    )
    def test_a_worker_is_stopped_before_it_connects(self, server, call, connect):
        host, port = server.getsockname()
        with socket.socket() as sock:
            reason = search(lambda: connect(sock, host, port)).undecided
        assert f"Worker A called {call}" in reason and "() in test_isolation.py:" in reason
        assert f"allow_connect=['{host}:{port}']" in reason
        with pytest.raises(BlockingIOError):
            server.accept()

    def test_a_connection_from_before_the_search_sends_nothing(self, server):
        with socket.create_connection(server.getsockname()) as client:
            assert "tried to reach" in search(lambda: client.sendall(b"worker")).undecided
            client.sendall(b"test")
        server.setblocking(True)
        with server.accept()[0] as accepted:
            assert accepted.recv(100) == b"test"

    @pytest.mark.server
    @pytest.mark.needs("postgresql")
    @pytest.mark.slow
    def test_a_psycopg_connection_from_before_the_search_sends_nothing(self):
        with psycopg.connect(database_server().url, autocommit=True) as database:
            database.execute("CREATE TEMPORARY TABLE orders (item TEXT)")
            result = search(lambda: database.execute("INSERT INTO orders VALUES ('book')"))
            assert "called psycopg.Connection.execute()" in result.undecided
            assert database.execute("SELECT * FROM orders").fetchall() == []

    def test_an_allowed_server_is_reached_but_rules_out_a_pass(self, server):
        host, port = server.getsockname()

        def connect():
            socket.create_connection((host, port)).close()

        assert "blocked" in search(connect, allow_connect=[f"{host}:1"]).undecided
        result = search(connect, allow_connect=[f"localhost:{port}"])
        assert result.cause.details == {"resources": f"{host}:{port}"}
        server.accept()[0].close()

    def test_a_worker_may_use_its_own_server_and_local_datagrams(self):
        def talk():
            with (
                socket.create_server(("127.0.0.1", 0)) as own,
                socket.create_connection(own.getsockname()) as client,
                own.accept()[0] as accepted,
                socket.socket(type=socket.SOCK_DGRAM) as metrics,
            ):
                client.sendall(b"request")
                accepted.sendall(b"reply")
                metrics.sendto(b"1", statsd.getsockname())

        with socket.socket(type=socket.SOCK_DGRAM) as statsd:
            statsd.bind(("127.0.0.1", 0))
            assert_passes(talk)

    @pytest.mark.slow
    def test_a_driver_is_stopped_if_only_the_worker_imports_it(self, server):
        code = f"""
from locklab import explore, serializable
def worker(me):
    import psycopg
    psycopg.connect("host=127.0.0.1 port={server.getsockname()[1]} connect_timeout=2")
print(explore(worker, check=serializable).undecided)
"""
        assert "tried to reach" in subprocess.check_output([sys.executable, "-c", code], text=True)

    @pytest.mark.parametrize("start", [subprocess.run, lambda words: os.system(words[0])])
    def test_a_worker_starts_no_process(self, start):
        reason = search(lambda: start(["locklab-no-such-program"])).undecided
        assert "tried to start a process" in reason


class TestFiles:
    @pytest.mark.parametrize(
        ("call", "action"),
        [
            ("open", lambda: write("data/ledger.csv", "a")),
            ("open", lambda: write("clicks.log", "w")),
            ("truncate", empty_while_appending),
            ("pathlib.Path.write_text", lambda: Path("data/ledger.csv").write_text("")),
            ("os.truncate", lambda: os.truncate("data/ledger.csv", 0)),
            ("os.remove", lambda: os.remove("clicks.log")),
            ("os.rename", lambda: os.replace("data", "old")),
            ("os.rename", lambda: (write("new", "w"), os.replace("new", "data/ledger.csv"))),
            ("shutil.rmtree", lambda: shutil.rmtree("data")),
            ("sqlite3.connect", lambda: sell(sqlite3.connect("dev.db"))),
            ("sqlite3.connect", lambda: sell(sqlite3.connect("file:dev.db?mode=rw", uri=True))),
        ],
    )
    def test_an_existing_file_is_protected(self, call, action):
        before = contents()
        reason = search(action).undecided
        assert f"Worker A called {call}() in test_isolation.py:" in reason and BLOCKED in reason
        assert contents() == before

    def test_a_file_from_before_the_search_is_protected(self):
        with open("data/ledger.csv", "a", newline="") as ledger:
            writer = csv.writer(ledger)
            assert BLOCKED in search(lambda: writer.writerow(["worker"])).undecided
            ledger.write(" test")
        assert Path("data/ledger.csv").read_text() == "real test"

    def test_a_database_that_the_setup_opens_can_only_be_read(self):
        opened = []

        def setup(lab):
            opened.append(sqlite3.connect("dev.db"))
            sell(opened[-1])  # The worker's statement is now in the connection's cache.

        def count():
            return opened[-1].execute("SELECT count(*) FROM orders").fetchone()[0]

        assert BLOCKED in search(lambda: sell(opened[-1]), setup=setup).undecided
        assert_passes(count)
        sell(opened[-1])
        assert count() == len(opened) + 1
        for database in opened:
            database.close()

    def test_an_ignored_file_changes(self):
        assert_passes(lambda: write("data/ledger.csv", "w"), ignore_files=["data"])
        assert Path("data/ledger.csv").read_text() == "more"

    def test_a_worker_changes_its_own_files_and_the_check_removes_them(self):
        def export():
            os.makedirs("out", exist_ok=True)
            write("out/next", "w")
            os.replace("out/next", "out/report")
            with tempfile.TemporaryDirectory(dir=".") as folder:
                write(os.path.join(folder, "part"), "w")

        before = contents()
        assert_passes(export)
        assert contents() == before

    def test_a_missing_file_is_the_workers_own_error(self):
        trace = replay(lambda me: write("missing/file", "w"), "", workers="A")
        assert isinstance(trace.pending["A"].error, FileNotFoundError)

    @pytest.mark.parametrize(
        "run",
        [lambda worker: replay(worker, "A B"), simulate, run_once],
        ids=["replay", "simulate", "once"],
    )
    def test_a_single_run_is_guarded_too(self, run):
        with pytest.raises(NotModelled, match=BLOCKED):
            run(catching(lambda: os.remove("data/ledger.csv")))

    def test_the_printed_replay_has_the_options(self):
        worker = catching(lambda: write("data/ledger.csv", "w"))
        assert "ignore_files=['data']" in replay(worker, "A B", ignore_files="data").call
        assert simulate(worker, ignore_files=["data"]).complete

    def test_the_cleanup_of_a_discarded_run_is_stopped(self):
        def worker(me):
            try:
                me.redis.incr("n")
            finally:
                os.remove("data/ledger.csv")

        replay(worker, "", partial=True)
        assert os.path.exists("data/ledger.csv")


class TestWhatNeedsNoOption:
    def test_logging(self):
        def log():
            write("clicks.log", "a")
            with contextlib.closing(logging.FileHandler("data/ledger.csv")) as handler:
                handler.emit(logging.makeLogRecord({"msg": "sold"}))

        assert_passes(log)
        assert Path("clicks.log").read_text().startswith("realmore")

    def test_printing_to_a_file(self):
        with open("data/ledger.csv", "a") as output, contextlib.redirect_stdout(output):
            assert_passes(lambda: sys.stdout.write("sold"))

    @pytest.mark.slow
    def test_an_import(self, tmp_path, monkeypatch):
        code = "import subprocess, sys; subprocess.run([sys.executable, '-V'])"
        Path("asks_version.py").write_text(code)
        monkeypatch.syspath_prepend(tmp_path)
        assert_passes(lambda: __import__("asks_version"))
        del sys.modules["asks_version"]

    def test_a_debugger(self):
        def debug():
            commands = StringIO("write('data/ledger.csv', 'w')\ncontinue\n")
            debugger = pdb.Pdb(stdin=commands, stdout=StringIO(), nosigint=True, readrc=False)
            debugger.runcall(lambda: None)

        assert_passes(debug)
        assert Path("data/ledger.csv").read_text() == "more"

    def test_databases_in_memory_or_read_only(self):
        def read():
            for name in ":memory:", "file:dev.db?mode=ro":
                sqlite3.connect(name, uri=True).close()

        assert_passes(read)

    def test_our_own_database_is_not_taken_for_the_users(self):
        with (
            contextlib.closing(sqlite("CREATE TABLE item (stock INT)").store()),
            contextlib.closing(sqlite3.connect("dev.db")),
        ):
            _, databases = OpenHandles().find()
        names = {Path(path).name for path in databases.values()}
        assert "dev.db" in names and "db" not in names


def test_a_stream_without_a_descriptor_is_no_open_file():
    sink = Mock(spec=["readable", "writable", "seekable", "write", "flush", "close"], closed=False)
    sink.seekable.return_value = False
    with TextIOWrapper(sink, "utf-8") as stream, Path("report.txt").open("w") as file:
        files, _ = OpenHandles().find()
    assert file in files and stream not in files


def test_invalid_options_are_rejected():
    with pytest.raises(LabkitError, match="ignore_files must be a list"):
        search(print, ignore_files=True)
    with pytest.raises(LabkitError, match="the port is missing"):
        search(print, allow_connect=["localhost"])


@linux_only("checking a program")
def test_the_options_of_a_program_belong_to_process():
    with pytest.raises(LabkitError, match=r"pass it to process"):
        explore(process([sys.executable, "-V"]), check=serializable, ignore_files=["a"])
