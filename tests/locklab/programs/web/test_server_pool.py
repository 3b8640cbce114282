"""A PHP server serves many runs, unless one of them may have left something in it."""

import os
import re
import socket
import time
from unittest.mock import Mock

import pytest

from locklab import explore, request
from locklab.engine.model.commands import Command, Ended, Waiting
from locklab.engine.model.errors import NondeterminismError, NotModelled
from locklab.programs import capture, program_run
from locklab.programs.determinism import clock
from locklab.programs.web import icu_state, php_server, server_pool, threads
from locklab.programs.web.lone_thread import LoneThread, NotAlone

pytestmark = [pytest.mark.needs("php", "virtual-time"), pytest.mark.slow]

CONNECT = "$redis = new Redis(); $redis->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));"
GET = "$redis->get('n');"
NIL = b"$-1\r\n"


class Site:
    """Runs a front controller step by step, as a reply tree does."""

    def __init__(self, folder, cleanup):
        self.folder, self._cleanup = folder, cleanup

    def serve(self, code, **options):
        self.write("index.php", f"<?php {CONNECT} {code}")
        self.worker = request(self.folder / "index.php", "GET /", **options)
        self.worker.__enter__()
        self._cleanup(lambda: self.worker.__exit__(None, None, None))

    def write(self, name, text, age_s=100):
        """OPcache keeps only a file that is a few seconds old."""
        (self.folder / name).write_text(text)
        os.utime(self.folder / name, (time.time() - age_s,) * 2)

    def run(self, steps=None, name="A", now_ms=0):
        """Return a run that has ended, or has been evicted after some steps, and its actions."""
        controller = self.worker._start(name, now_ms, 0)
        actions = [controller.resume(None, now_ms)]
        while len(actions) != steps and not isinstance(actions[-1].pending, Ended):
            is_command = isinstance(actions[-1].pending, Command)
            actions.append(controller.resume(NIL if is_command else None, now_ms))
        controller.terminate()
        return controller.run, actions

    def reuses(self, steps=None):
        """Whether the next run gets the server of a run that ends after this many steps."""
        return self.run(steps)[0].process is self.run(steps)[0].process

    def bodies(self, count):
        return [self.run()[1][-1].result.body for _ in range(count)]


@pytest.fixture
def site(tmp_path, monkeypatch, request):
    monkeypatch.setattr(server_pool, "_SINGLE_USE_RUNS", 0)
    monkeypatch.delenv(server_pool.NO_REUSE, raising=False)
    monkeypatch.delenv("PHP_INI_SCAN_DIR")  # Other tests leave out extensions such as intl.
    monkeypatch.chdir(tmp_path)
    return Site(tmp_path, request.addfinalizer)


def with_settings(site, settings):
    (site.folder / "ini").mkdir()
    (site.folder / "ini/own.ini").write_text(settings)
    return {"PHP_INI_SCAN_DIR": f":{site.folder / 'ini'}"}


def test_a_used_server_behaves_like_a_new_one(site):
    site.serve(
        """function calls() { static $count = 0; return ++$count; }
        error_log('working');
        $redis->get(json_encode([
            calls(), getenv('LEFT'), ini_get('precision'), umask(), date_default_timezone_get(),
            setlocale(LC_CTYPE, 0), textdomain(null), openssl_error_string(), pcntl_alarm(0),
            mt_rand(), bin2hex(random_bytes(16)), time(), error_get_last(),
            memory_get_usage(true), memory_get_peak_usage(true),
        ]));
        putenv('LEFT=1'); ini_set('precision', 3); umask(0); date_default_timezone_set('Japan');
        setlocale(LC_CTYPE, 'C'); textdomain('shop'); openssl_pkey_get_public('x'); pcntl_alarm(99);
        $rows = array_map(fn ($n) => [$n], range(1, 40000)); mt_srand(1); @trigger_error('last');"""
    )
    (first, expected), (second, actions) = site.run(), site.run()
    assert first.process is second.process
    assert actions[-1].result.status == 200
    assert [each.signature for each in actions] == [each.signature for each in expected]
    assert [each.produced for each in actions] == [each.produced for each in expected]
    assert not any("extensions" in line for line in second.last_lines)


def test_each_run_has_its_own_start_time_and_each_worker_its_own_server(site):
    site.serve(f"{GET} echo time() % 100, getenv('LABKIT_WORKER');")
    runs = [site.run(now_ms=7_000), site.run(), site.run(name="B")]
    assert [actions[-1].result.body for _, actions in runs] == ["7A", "0A", "0B"]
    assert runs[0][0].process is runs[1][0].process is not runs[2][0].process


@pytest.mark.parametrize(
    "code",
    [
        "(new Redis())->pconnect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));",
        "file_put_contents('job-' . getmypid(), 'x');",
        "exec('true');",
        "exec('sleep 1000 >/dev/null 2>&1 &');",
        "pcntl_fork() || sleep(1000);",
        "pcntl_signal(SIGCHLD, SIG_IGN);",
        "posix_setrlimit(POSIX_RLIMIT_NOFILE, 99, 99);",
        "proc_nice(1);",
        "pcntl_signal(SIGPIPE, fn () => null);",
        "openssl_random_pseudo_bytes(16);",
        "mkdir('ignored-' . getmypid());",
        "pcntl_sigprocmask(SIG_BLOCK, [SIGWINCH]);",
        "register_shutdown_function('chdir', '/');",
    ],
    ids=lambda code: code[:24],
)
def test_a_server_that_a_run_has_changed_is_killed(site, code):
    site.serve(f"{code} {GET}", ignore_files=["*/ignored-*"])
    run, _ = site.run(steps=1 if "sleep" in code else None)  # The child's sleep would be a step.
    assert run.process.exit_code is not None


@pytest.mark.parametrize("steps", [None, 1], ids=["finished", "evicted"])
@pytest.mark.parametrize(
    ("variable", "value", "default"),
    [
        ("TZ", "Japan", "IntlTimeZone::createDefault()->getID()"),
        ("LC_ALL", "de_DE", "Locale::getDefault()"),
    ],
)
def test_no_run_finds_the_defaults_that_intl_took_in_an_earlier_one(
    site, steps, variable, value, default
):
    change = f"is_file('go') && putenv('{variable}={value}');"
    site.serve(f"{change} $default = {default}; putenv('{variable}'); {GET} echo $default;")
    site.run(steps)
    site.write("go", "")
    assert site.bodies(1) == [value]


def test_intl_prevents_reuse_only_if_its_use_cannot_be_seen(site, monkeypatch):
    site.serve(f"{GET} echo extension_loaded('intl');")
    assert site.bodies(1) == ["1"] and site.reuses()
    monkeypatch.setattr(icu_state, "_STATIC_DATA", re.compile("no such library"))
    assert site.run(name="B")[0].process.exit_code is not None


def test_objects_have_the_same_ids_as_in_a_single_use_server(site, monkeypatch):
    monkeypatch.setattr(server_pool, "_SINGLE_USE_RUNS", 1)
    site.serve(f"{GET} echo spl_object_id(new stdClass());")
    assert len(set(site.bodies(3))) == 1


def test_the_server_of_a_rejected_run_is_killed(site):
    site.write("precious", "data")
    site.serve(f"{GET} unlink('precious');")
    controller = site.worker._start("A", 0, 0)
    controller.resume(None, 0)
    with pytest.raises(NotModelled, match="precious"):
        controller.resume(NIL, 0)
    controller.wait_until_blocked()
    controller.terminate()
    assert controller.run.process.exit_code is not None


def test_each_run_has_its_own_output_limit(site, monkeypatch):
    monkeypatch.setattr(capture, "MAX_BYTES", 10_000)
    site.serve(f"error_log(str_repeat('x', 6000)); {GET}")
    assert site.reuses()


def test_a_server_with_an_unknown_extension_is_not_reused(site, monkeypatch):
    known = php_server.STATELESS_EXTENSIONS - {"ctype"}
    monkeypatch.setattr(php_server, "STATELESS_EXTENSIONS", known)
    site.serve(GET)
    assert not site.reuses()


@pytest.mark.parametrize(
    "setting", ["ffi.enable=true", "disable_functions=ini_set", "open_basedir=/"]
)
def test_a_server_with_a_doubtful_setting_is_not_reused(site, setting):
    site.serve(f"{GET} echo 'done';", **with_settings(site, setting))
    assert not site.reuses()
    assert site.bodies(1) == ["done"]


def test_reuse_can_be_turned_off(site, monkeypatch):
    monkeypatch.setenv("LABKIT_NO_REUSE", "1")
    site.serve(GET)
    assert not site.reuses()


def test_servers_on_the_real_clock_are_not_reused(site):
    site.serve(GET, real_time=True)
    assert not site.run()[0].shares_process


def test_a_pool_gives_up_on_an_application_that_always_spoils_its_server(site):
    site.serve(f"exec('true'); {GET}")
    assert [site.run()[0].shares_process for _ in range(5)] == [True] * 4 + [False]


def test_an_idle_server_that_has_died_is_replaced(site):
    site.serve(f"{GET} echo 'done';")
    process = site.run()[0].process
    process._popen.kill()
    process._popen.wait()
    assert site.bodies(1) == ["done"]


def test_no_server_outlives_the_search(site):
    site.serve(GET)
    process = site.run()[0].process
    assert process.exit_code is None
    site.worker.__exit__(None, None, None)
    assert process.exit_code is not None
    site.worker.__enter__()


# -- eviction -------------------------------------------------------------------------------------

CLEANUP = """
function leave($name) {
    @file_put_contents($name, 'x');
    @unlink('precious');
    @fsockopen('127.0.0.1', getenv('OTHER_PORT'));
    @fsockopen('127.0.0.1', getenv('REDIS_PORT'));
}
class Guard { function __destruct() { leave('destructor'); } }
$guard = new Guard();
register_shutdown_function(function () { leave('shutdown'); usleep(1000000); });
ob_start(function () { leave('callback'); return ''; });
try { %s } catch (Throwable $e) { leave('catch'); } finally { leave('finally'); }
"""


@pytest.mark.parametrize(("code", "pending"), [(GET, Command), ("sleep(5);", Waiting)])
def test_an_evicted_run_changes_nothing_and_leaves_its_server_usable(site, code, pending):
    site.write("precious", "data")
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        site.serve(CLEANUP % code, OTHER_PORT=str(port), allow_connect=[f"127.0.0.1:{port}"])
        (first, _), (second, actions) = site.run(steps=1), site.run(steps=1)
        other.setblocking(False)
        with pytest.raises(BlockingIOError):
            other.accept()
    assert first.process is second.process
    assert isinstance(actions[0].pending, pending)
    assert not any("Maximum execution time" in line for line in second.last_lines)
    assert sorted(os.listdir(site.folder)) == ["index.php", "precious"]
    assert not site.worker.changed_files
    assert not site.worker.elsewhere


def test_an_evicted_run_with_an_open_file_is_killed(site):
    site.serve(f"$log = fopen('app.log', 'a'); ob_start(fn () => fwrite($log, 'late')); {GET}")
    assert not site.reuses(steps=1)
    assert (site.folder / "app.log").read_text() == ""


def test_an_evicted_run_with_a_connection_to_a_real_server_is_killed(site):
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        code = f"$s = fsockopen('127.0.0.1', {port}); ob_start(fn () => fwrite($s, 'late')); {GET}"
        site.serve(code, allow_connect=[f"127.0.0.1:{port}"])
        site.run(steps=1)
        with other.accept()[0] as connection:
            assert connection.recv(4) == b""


def test_an_evicted_run_that_goes_on_waiting_is_killed(site):
    site.serve(f"ob_start(fn () => sleep(5)); {GET}")
    assert not site.reuses(steps=1)


def test_a_timeout_of_the_script_itself_still_runs_its_shutdown_functions(site):
    site.serve(f"register_shutdown_function(fn () => {GET[:-1]}); posix_kill(getmypid(), SIGPROF);")
    assert isinstance(site.run()[1][0].pending, Command)


# -- edits ----------------------------------------------------------------------------------------


def test_an_edit_from_outside_is_seen_by_the_next_run(site):
    site.write("view.tpl", "<?php echo 'old';")
    site.serve(
        f"{GET} require $file = __DIR__ . '/view.tpl'; echo +opcache_is_script_cached($file);"
    )
    assert site.bodies(2) == ["old1", "old1"]
    for text in "new", "now":  # within one second, and with the same length
        site.write("view.tpl", f"<?php echo '{text}';", age_s=0)
        assert site.bodies(1) == [f"{text}0"]


def test_an_edit_by_the_application_is_seen_by_the_same_run(site):
    site.write("code.php", "<?php echo 'old';")
    code = """require 'code.php';
        if (is_file('go')) { file_put_contents('code.php', "<?php echo 'new';"); }
        require 'code.php';"""
    site.serve(GET + code, ignore_files=["code.php"])
    assert site.bodies(2) == ["oldold"] * 2
    site.write("go", "")
    assert site.bodies(2) == ["oldnew", "newnew"]


@pytest.mark.parametrize("keyword", ["require", "require_once"])
def test_a_switched_symbolic_link_is_followed(site, keyword):
    for release in "one", "two":
        (site.folder / release).mkdir()
        site.write(f"{release}/app.php", f"<?php echo '{release}';")
    (site.folder / "current").symlink_to("one")
    site.serve(f"{GET} {keyword} __DIR__ . '/current/app.php';")
    assert site.bodies(2) == ["one"] * 2
    (site.folder / "current").unlink()
    (site.folder / "current").symlink_to("two")
    assert site.bodies(1) == ["two"]


# -- searches -------------------------------------------------------------------------------------


def search(site, code, check, **options):
    site.write("index.php", f"<?php {CONNECT} {code}")
    return explore(request(site.folder / "index.php", "GET /"), check=check, pauses=0, **options)


def test_the_run_that_checks_determinism_has_another_process_id(site):
    site.serve(f"{GET} file_put_contents('pids.log', getmypid() . ' ', FILE_APPEND);")
    tree = site.worker._new_tree(lambda variant: site.worker._start("A", 0, variant), 0)
    tree.action_at(tree.first)
    tree.action_at(tree.first.child(NIL, 0))
    first, second = (site.folder / "pids.log").read_text().split()
    assert first != second


def test_a_run_with_another_seed_has_another_process_id(site):
    site.serve(GET)
    process = site.run()[0].process
    assert site.worker.reseeded()._start_run("A", 0, 0).run.process is not process


def test_a_counterexample_that_needs_a_used_server_is_not_reported(site):
    """The counter of OPcache's hits is one of the known gaps."""
    code = """$n = $redis->get('n');
        $isUsed = opcache_get_status(false)['opcache_statistics']['hits'] ?? 0;
        $redis->set('n', $isUsed && $n === '7' ? 0 : 7);"""
    with pytest.raises(NondeterminismError, match="SET n 0: OK. Then: B runs SET n 7"):
        search(site, code, lambda lab: "it is 0" if lab.redis.get("n") == "0" else None)


def test_a_difference_between_runs_names_the_way_to_turn_reuse_off(site):
    code = """$hits = opcache_get_status(false)['opcache_statistics']['hits'];
        $hits > 1 ? $redis->get('n') : $redis->del('m');"""
    with pytest.raises(NondeterminismError, match="LABKIT_NO_REUSE=1"):
        search(site, code + "$redis->incr('n');", lambda _: None, workers="ABC")


def test_more_runs_may_stay_suspended_after_many_evictions(site):
    site.serve(GET)
    limits = [site.run(steps=1)[0].max_suspended for _ in range(11)]
    assert limits == [2] * 10 + [3]


# -- inspection -----------------------------------------------------------------------------------


def test_a_command_in_flight_is_looked_for_only_while_a_connection_may_be_open(site, monkeypatch):
    site.serve(GET)
    controller = site.worker._start("A", 0, 0)
    controller.resume(None, 0)
    run, port = controller.run, controller.run.process.redis_port
    sending = [Mock(port=port, remote_port=1)]
    monkeypatch.setattr(program_run, "sending_sockets", lambda: sending)
    assert not run.has_data_in_flight()  # That is a reply.
    sending.append(Mock(port=1, remote_port=port))
    assert run.has_data_in_flight()
    controller.resume(NIL, 0)
    assert not run.has_data_in_flight()
    run.process.sandbox.connect_count += 1
    assert run.has_data_in_flight()


@pytest.mark.parametrize("code", [GET, "sleep(5);"])
def test_a_lone_thread_is_described_as_any_other(site, code):
    site.serve(code)
    controller = site.worker._start("A", 0, 0)
    controller.resume(None, 0)
    pid = controller.run.pid
    lone = LoneThread.of(pid)
    expected = threads.blocked_threads(clock.session_members(pid), lambda: False)
    assert expected
    assert lone.blocked(lambda: False) == expected
    assert lone.blocked(lambda: True) is None
    controller.run.process.kill()
    with pytest.raises(NotAlone):
        lone.blocked(lambda: False)
    lone.close()
