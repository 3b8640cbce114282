"""A check leaves the user's servers and files alone. The tests start every server themselves."""

import contextlib
import os
import platform
import shlex
import shutil
import socket
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest

from locklab import LabkitError, assert_holds, process, request
from locklab.__main__ import main
from locklab.command import php as php_cells
from locklab.engine.isolation.endpoints import Endpoint
from locklab.programs.isolation import file_calls, sandbox, seccomp
from locklab.programs.isolation.policy import Policy
from tests.locklab.programs.isolation.test_sandbox import (
    HOLDS,
    connect,
    count_connections,
    ignoring_errors,
    needs_seccomp,
)
from tests.locklab.programs.python_program import command, search
from tests.project.source import ROOT
from tests.requirements import linux_only

slow = pytest.mark.slow
in_both_roles = pytest.mark.parametrize("role", ["worker", "setup"])
#: The exit code of a check whose program was blocked.
BLOCKED = {"worker": 2, "setup": 3}
#: Two workers leave n at 2.
FAILING = "--check", "final:n=1"
REFUSAL = "Nothing was run"
LEAVE_TRACE = "open('ran.log', 'a').write('ran')"


def program(code=""):
    return shlex.join(command(code))


def connect_unix(path):
    return ignoring_errors(f"socket.socket(socket.AF_UNIX).connect({str(path)!r})")


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def run(monkeypatch, capsys):
    """Run `locklab explore`. Return its exit code, and its output without line breaks."""

    def run(*words):
        monkeypatch.setattr(sys, "argv", ["locklab", "explore", *words, "--pauses", "0"])
        try:
            code = main()
        except SystemExit as stopped:
            code = stopped.code
        return code, " ".join("".join(capsys.readouterr()).split())

    return run


@pytest.fixture
def run_as(run):
    """Like `run`, with Python code as the workers' program or as the setup command."""

    def run_as(role, code, *options):
        words = [program(code)] if role == "worker" else [program(), "--setup", program(code)]
        return run(*words, "--real-time", *options)

    return run_as


@pytest.fixture
def server():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


@contextlib.contextmanager
def unix_server(path):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    with socket.create_server(str(path), family=socket.AF_UNIX) as listener:
        yield listener


@needs_seccomp
class TestServers:
    @in_both_roles
    def test_a_local_server_is_blocked_unless_allowed(self, run_as, role, server):
        """The port does not tell a second database or Redis from a mail or search server."""
        address = Endpoint(*server.getsockname())
        code, output = run_as(role, connect(*address))
        assert (code, count_connections(server)) == (BLOCKED[role], 0)
        assert f"tried to connect to {address}" in output and "--sql schema.sql" in output
        assert f"add --allow-connect {address}" in output

        _, output = run_as(role, connect(*address), "--allow-connect", str(address))
        assert count_connections(server) and "tried to connect" not in output

    @pytest.mark.parametrize(
        ("bound", "used"), [("0.0.0.0", "127.0.0.1"), ("127.0.0.1", "0.0.0.0")]
    )
    def test_a_programs_own_server_is_reachable_through_the_wildcard_address(self, bound, used):
        listen = f"server = socket.create_server(({bound!r}, 0))\n"
        result = search(f"{listen}socket.create_connection(({used!r}, server.getsockname()[1]))")
        assert result.verdict == HOLDS and not result.raised

    def test_allowing_one_server_allows_no_other(self, server, closed_port, tmp_path):
        allowed = [f"127.0.0.1:{closed_port}", str(tmp_path / "other.sock")]
        result = search(connect(*server.getsockname()), allow_connect=allowed)
        assert "blocked" in result.undecided and not count_connections(server)

    @pytest.mark.parametrize(
        ("used", "allowed"), [("run", "run"), ("link", "run"), ("run", "link")]
    )
    def test_a_unix_socket_can_be_allowed_by_any_name(self, tmp_path, used, allowed):
        os.symlink("run", "link")
        path = tmp_path / used / "app.sock"
        with unix_server(tmp_path / "run/app.sock") as server:
            result = search(connect_unix(path), allow_connect=[f"{tmp_path}/run/other.sock"])
            assert f"--allow-connect {path}" in result.undecided and not count_connections(server)

            result = search(connect_unix(path), allow_connect=[f"{tmp_path}/{allowed}/app.sock"])
            assert count_connections(server)
        assert result.verdict == "undecided" and "blocked" not in result.undecided

    @pytest.mark.parametrize("folder", ["resolve", "run/systemd/resolve"])
    def test_a_folders_name_does_not_make_a_socket_the_systems(self, tmp_path, folder):
        with unix_server(f"{folder}/db.sock") as server:
            result = search(connect_unix(f"{folder}/db.sock"))
            assert not count_connections(server)
        assert f"tried to connect to {tmp_path}/{folder}/db.sock" in result.undecided

    @in_both_roles
    def test_an_idle_port_is_only_refused(self, run_as, role, closed_port):
        """A debugger's client tries its port in every run."""
        code = f"assert socket.socket().connect_ex(('127.0.0.1', {closed_port}))"
        assert run_as(role, code)[0] == 0

    def test_a_missing_socket_is_only_refused_unless_it_is_a_databases(self, tmp_path):
        assert search(connect_unix(tmp_path / "agent.sock")).verdict == HOLDS
        assert "real database" in search(connect_unix(tmp_path / "mysqld.sock")).undecided

    def test_an_allowed_port_counts_as_used_without_a_visible_listener(self, closed_port):
        """A container's published port may have none."""
        address = Endpoint("127.0.0.1", closed_port)
        assert str(address) in search(connect(*address), allow_connect=[str(address)]).undecided

    def test_localhost_can_fall_back_from_ipv6_to_the_simulated_server(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            pytest.skip("needs IPv6")
        code = """
port = int(os.environ["REDIS_PORT"])
reserved = socket.socket(socket.AF_INET6); reserved.bind(("::1", port))
assert socket.socket(socket.AF_INET6).connect_ex(("::1", port))
redis = socket.create_connection(("127.0.0.1", port)); incr()
"""
        result = search(code)
        assert result.verdict == HOLDS and not result.raised

    def test_a_local_datagram_is_sent(self):
        with socket.socket(type=socket.SOCK_DGRAM) as statsd:
            statsd.bind(("127.0.0.1", 0))
            code = f"socket.socket(type=socket.SOCK_DGRAM).sendto(b'1', {statsd.getsockname()})"
            assert search(code).verdict == HOLDS
            assert statsd.recv(1, socket.MSG_DONTWAIT) == b"1"

    @pytest.mark.needs("current-php", "mariadb", "virtual-time")
    def test_laravel_ignores_its_cached_configuration(
        self, run, server, monkeypatch, current_php_on_path
    ):
        monkeypatch.chdir(shutil.copytree(ROOT / "examples/laravel-app", "shop"))
        host, port = server.getsockname()
        Path(".env").write_text(
            f"DB_HOST={host}\nDB_PORT={port}\nDB_DATABASE=dev\nREDIS_URL=redis://{host}:{port}\n"
        )
        Path("schema.sql").write_text("CREATE TABLE orders (id SERIAL PRIMARY KEY, item TEXT);")
        Path("routes/api.php").write_text("""<?php
use Illuminate\\Support\\Facades\\{DB, Log, Route};
Route::post('/orders', function () {
    abort_if(DB::table('orders')->exists(), 409);
    DB::table('orders')->insert(['item' => 'last']);
    Log::info('Sold the last item');
    return view('sold');
});""")
        Path("resources/views/sold.blade.php").write_text("Sold by {{ config('app.name') }}")
        Path("storage/logs/laravel.log").write_text("yesterday\n")
        for name in "config:cache", "view:cache":
            subprocess.run(["php", "artisan", name], check=True, capture_output=True)
        for compiled in Path("storage/framework/views").glob("*.php"):
            os.utime(compiled, (0, 0))  # Laravel must be able to replace it.
        cached = Path("bootstrap/cache/config.php").read_text()
        assert str(port) in cached

        options = "--app", "public/index.php", "--sql", "schema.sql", "--first"
        code, output = run("POST /api/orders", *options, "--setup", "php artisan migrate:install")
        assert code == 1 and "both got 200" in output, output
        assert not count_connections(server)
        assert Path("bootstrap/cache/config.php").read_text() == cached

        # A route cache that outlasted the check would hide the user's next edit.
        run("POST /api/orders", *options, "--setup", "php artisan route:cache", "--dry-run")
        assert not list(Path("bootstrap/cache").glob("routes*"))


@pytest.mark.parametrize("port", [25, 587, 1025])
def test_the_advice_for_a_mail_server_is_to_log_the_emails(port):
    reason = Policy().rejection(Endpoint("127.0.0.1", port))
    assert "looks like a mail server" in reason and "to a log" in reason


@needs_seccomp
class TestFiles:
    @in_both_roles
    @pytest.mark.parametrize(
        "code", ["open('uploads/a.csv', 'a').write('more')", "os.system('rm -f uploads/*')"]
    )
    def test_an_existing_file_changes_only_if_it_is_ignored(self, run_as, role, code):
        os.mkdir("uploads")
        (file := Path("uploads/a.csv")).write_text("real")
        exit_code, output = run_as(role, code)
        assert (exit_code, file.read_text()) == (BLOCKED[role], "real")
        assert "add --ignore-file uploads/a.csv" in output

        assert run_as(role, code, "--ignore-file", "uploads/a.csv")[0] == 0
        assert not file.exists() or file.read_text().startswith("realmore")

    @pytest.mark.parametrize("ignored", ["latest", "export.csv"])
    def test_a_linked_file_can_be_ignored_by_either_name(self, ignored):
        Path("export.csv").write_text("old")
        os.symlink("export.csv", "latest")
        search("open('latest', 'w').write('new')", ignore_files=[ignored])
        assert Path("export.csv").read_text() == "new"

    @in_both_roles
    def test_an_sqlite_database_is_not_changed(self, run_as, role):
        with contextlib.closing(sqlite3.connect("app.sqlite")) as database:
            database.execute("CREATE TABLE orders (item)")
        before = Path("app.sqlite").read_bytes()
        code, output = run_as(
            role, "import sqlite3; sqlite3.connect('app.sqlite').execute('DROP TABLE orders')"
        )
        assert (code, Path("app.sqlite").read_bytes()) == (BLOCKED[role], before)
        assert "SQLite cannot be checked" in output and "--sql schema.sql" in output

    @pytest.mark.slow
    def test_workers_can_change_the_setups_file_and_the_check_can_be_repeated(self, run):
        setup = "--setup", program("open('stock.txt', 'w').write('5')")
        for _ in range(2):
            code, output = run(program("open('stock.txt', 'w')"), *setup, *FAILING, "--real-time")
            assert (code, os.listdir()) == (1, []), output

    @slow
    def test_a_log_a_temporary_file_and_a_stub_need_no_option(self, run):
        Path("app.log").write_text("yesterday\n")
        Path("charge.json").write_text("{}")
        code = """
import tempfile, urllib.request
with tempfile.NamedTemporaryFile() as invoice:
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(os.environ["PAYMENT_URL"])
open("app.log", "a").write("paid\\n")
"""
        exit_code, output = run(program(code), "--http", "PAYMENT_URL=charge.json", "--real-time")
        assert exit_code == 0, output
        assert Path("app.log").read_text().startswith("yesterday\npaid\n")

    @slow
    @pytest.mark.parametrize("code", ["", "open('out/race.md', 'w')"], ids=["beside", "same"])
    def test_a_report_survives_the_removal_of_the_checks_files(self, run_as, code):
        code = f"open('out/own', 'w'); {code}"
        os.mkdir("out")
        options = "--save", "out/race.md", "--html", "out/race.html"
        assert run_as("worker", code, *FAILING, *options)[0] == 1
        assert sorted(os.listdir("out")) == ["race.html", "race.md"]
        assert "--replay" in Path("out/race.md").read_text()

    @pytest.mark.needs("php", "virtual-time")
    def test_a_session_file_that_is_named_after_a_cookie_can_change(self):
        os.mkdir("store")
        Path("index.php").write_text("""<?php
$id = $_COOKIE['id'] ?? bin2hex(random_bytes(16));
if (!isset($_COOKIE['id'])) { setcookie('id', $id); file_put_contents("store/$id", '0'); exit; }
file_put_contents("store/$id", $visits = file_get_contents("store/$id") + 1);
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));
$redis->incrBy('total', $visits);
file_put_contents("store/$id", $visits + 1);
""")
        assert_holds("POST /visit", app="index.php", before="GET /", check="final:total=2")
        assert os.listdir("store") == []

    @pytest.mark.needs("current-php", "virtual-time")
    def test_laravel_gets_a_file_cache_of_its_own(self, run, monkeypatch, current_php_on_path):
        monkeypatch.chdir(shutil.copytree(ROOT / "examples/laravel-app", "shop"))
        monkeypatch.setenv("CACHE_STORE", "file")
        Path("routes/console.php").write_text("""<?php
use Illuminate\\Support\\Facades\\{Artisan, Cache, Redis};
Artisan::command('fill', fn () => (int) !Cache::putMany(['vat' => 19, 'token' => 'only copy']));
Artisan::command('seed', function () {
    return (int) (Cache::has('token') || !Cache::flush() || !Cache::forever('vat', 99));
});
Artisan::command('sell', function () {
    Redis::incrby('tax', Cache::get('vat'));
    Cache::forever('sold', true);
});
Artisan::command('total', function () {
    Cache::remember(getenv('LABKIT_WORKER'), 60, fn () => Redis::get('vat'));
    Redis::incr('total');
});""")
        subprocess.run(["php", "artisan", "fill"], check=True)
        cache = Path("storage/framework/cache")
        before = {path: path.is_file() and path.read_bytes() for path in cache.rglob("*")}

        options = "--setup", "php artisan seed", "--check", "final:tax=198"
        code, output = run("php artisan sell", *options)
        assert code == 2 and "between runs: storage/framework/cache/data/" in output, output
        code, output = run("php artisan sell", *options, "--ignore-file", str(cache))
        assert code == 0, output
        code, output = run("php artisan total")  # A second run finds the first one's entry.
        assert code == 2 and "put CACHE_STORE=redis" in output, output
        assert {path: path.is_file() and path.read_bytes() for path in cache.rglob("*")} == before

    def test_a_file_call_that_cannot_be_read_is_refused(self, monkeypatch):
        def deny(call):
            raise PermissionError

        monkeypatch.setattr(file_calls, "changes", deny)
        Path("orders.csv").write_text("real")
        assert "could not read" in search("open('orders.csv', 'w')").undecided
        assert Path("orders.csv").read_text() == "real"


@needs_seccomp
@in_both_roles
def test_a_program_does_not_start_if_its_filter_cannot_be_installed(run_as, role, monkeypatch):
    monkeypatch.setattr(seccomp.Filter, "install", lambda self: False)
    code, output = run_as(role, LEAVE_TRACE)
    assert (code, os.listdir()) == (3, [])
    assert "cannot be intercepted" in output


@needs_seccomp
def test_unprotected_changes_nothing_where_the_sandbox_works(server):
    assert "blocked" in search(connect(*server.getsockname()), unprotected=True).undecided
    assert not count_connections(server)


class TestWithoutSeccomp:
    @pytest.fixture(autouse=True)
    def without_seccomp(self, monkeypatch):
        monkeypatch.setattr(seccomp, "_SUPPORTED", False)
        monkeypatch.setattr(seccomp, "unavailable", lambda: "no seccomp")
        # On macOS, tests/conftest.py has turned the refusal off.
        monkeypatch.setattr(
            "locklab.programs.worker.require_protection", sandbox.require_protection
        )

    @in_both_roles
    @pytest.mark.parametrize("mode", [[], ["--dry-run"], ["--replay", "A B"]], ids=str)
    def test_the_command_runs_nothing(self, run_as, role, mode):
        code, output = run_as(role, LEAVE_TRACE, *mode)
        assert (code, os.listdir()) == (3, [])
        assert all(text in output for text in (REFUSAL, "(no seccomp)", "--unprotected"))

    @pytest.mark.parametrize(
        "call",
        [
            pytest.param(lambda text: assert_holds(text, setup=text), id="assert_holds"),
            pytest.param(process, id="process"),
            pytest.param(
                lambda text: request(text + " {PORT}", "GET /"),
                id="request",
                marks=linux_only("checking a request"),
            ),
        ],
    )
    def test_python_runs_nothing(self, call):
        with pytest.raises(LabkitError, match=f"{REFUSAL}.*unprotected=True"):
            call(program(LEAVE_TRACE))
        assert os.listdir() == []

    @slow
    def test_the_command_runs_if_asked_and_so_does_its_replay_line(self, run_as):
        code, output = run_as("setup", LEAVE_TRACE, *FAILING, "--unprotected")
        assert (code, os.listdir()) == (1, ["ran.log"])
        assert "--unprotected" in output.partition("Replay it")[2]

    @slow
    @pytest.mark.parametrize("is_text", [True, False])
    def test_assert_holds_runs_if_asked_and_so_does_its_replay_line(self, is_text):
        options = {"unprotected": True, "real_time": True}
        worker = program() if is_text else process(program(), **options)
        with pytest.raises(AssertionError, match="(?s)Replay it.*--unprotected"):
            assert_holds(worker, check="final:n=1", pauses=0, **options if is_text else {})

    @linux_only("checking a request")
    def test_a_request_is_accepted_if_asked(self):
        request(program() + " {PORT}", "GET /", unprotected=True)

    @pytest.mark.parametrize(
        ("release", "advice"),
        [("6.6.87.2-microsoft-standard-WSL2", "networkingMode=nat"), ("24.1.0", "Docker image")],
    )
    def test_the_advice_fits_the_system(self, monkeypatch, release, advice):
        monkeypatch.setattr(platform, "release", lambda: release)
        with pytest.raises(LabkitError, match=advice):
            process(program())


@pytest.mark.parametrize(
    ("script", "reason", "opts_out"),
    [("<?php echo 1;", "no seccomp", True), ("own.php", "no seccomp", False), ("<?php", "", False)],
)
def test_check_php_opts_out_only_for_source_text(monkeypatch, capsys, script, reason, opts_out):
    monkeypatch.setattr(seccomp, "unavailable", lambda: reason)
    monkeypatch.setattr(php_cells, "has_php", lambda: True)
    monkeypatch.setattr(php_cells, "_transcript", lambda folder, words: shlex.join(words))
    php_cells.check_php(script, "--set stock=5")
    assert ("--unprotected" in capsys.readouterr().out) == opts_out


@pytest.mark.needs("php")
@linux_only("the simulation of macOS")
def test_on_macos_only_php_source_text_runs_without_an_option(tmp_path, server):
    source = """<?php $r = new Redis(); $r->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));
$r->set('n', $r->get('n') + 1);"""
    Path("worker.php").write_text(source)
    Path("migrate.php").write_text(f"<?php fsockopen{server.getsockname()};")
    code = f"""
from locklab.command.php import check_php
check_php({str(tmp_path / "worker.php")!r}, "--setup 'php migrate.php'")
check_php({source!r}, "--first")
"""
    simulation = [sys.executable, "-m", "tests.project.as_on_macos", "-c", code]
    output = subprocess.check_output(simulation, cwd=ROOT, text=True)
    _, for_file, for_source = output.split("$ locklab explore")
    assert REFUSAL in for_file and not count_connections(server)
    assert "FAILED" in for_source
