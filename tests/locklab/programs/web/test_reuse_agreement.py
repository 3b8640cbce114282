"""A check gives the same verdict and the same report with and without the reuse of PHP servers."""

import contextlib
import os
import shutil

import pytest

from tests.project.source import ROOT

pytestmark = pytest.mark.needs("virtual-time")

PRELUDE = "<?php $r = new Redis(); $r->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));"
INCREMENT = "$r->set('n', $r->get('n') + 1);"
#: Each script has its options and its exit code.
SCRIPTS = {
    "a lost update": (INCREMENT, ["--workers=ABC", "--trace", "--pauses=0"], 1),
    "a waiter that outlasts the lease": (
        """$token = bin2hex(random_bytes(16));
        for ($i = 0; !$r->set('lock', $token, ['nx', 'ex' => 2]); $i++) {
            if ($i === 3) { http_response_code(503); exit; }
            sleep(1);
        }
        try { $r->set('n', $r->get('n') + 1); } finally { $r->del('lock'); }""",
        [],
        1,
    ),
    "a session and a process ID": (
        """session_start(); $_SESSION['seen'] = true;
        $r->set('owner:' . getenv('LABKIT_WORKER'), getmypid() . ' ' . uniqid());
        $r->incr('n'); $r->incr('m'); error_log('counted');""",
        [],
        0,
    ),
    "work after the response": (
        f"fastcgi_finish_request(); register_shutdown_function(fn () => {INCREMENT[:-1]});",
        [],
        1,
    ),
    "a retry after a lost reply": (
        "try { $r->incr('n'); } catch (RedisException $e) { $r->incr('n'); } $r->get('n');",
        ["--faults=?"],
        1,
    ),
}


@pytest.fixture
def assert_same_result(tmp_path, monkeypatch, locklab_explore):
    """Return a function that runs a check in both ways, each in a new folder with the same name."""

    def compare(prepare, arguments, exit_code):
        results, folder = [], tmp_path / "app"
        for no_reuse in "0", "1":
            prepare(folder)
            monkeypatch.setenv("LABKIT_NO_REUSE", no_reuse)
            with contextlib.chdir(folder):
                code, report, errors = locklab_explore(*arguments)
            assert code == exit_code, report + errors
            results.append(report)
            shutil.rmtree(folder)
        assert results[0] == results[1]

    return compare


@pytest.mark.needs("php")
@pytest.mark.parametrize("name", SCRIPTS)
def test_a_script(name, assert_same_result):
    code, options, exit_code = SCRIPTS[name]

    def prepare(folder):
        folder.mkdir()
        (folder / "index.php").write_text(PRELUDE + code)
        os.utime(folder / "index.php", (1, 1))  # OPcache skips a new file.

    assert_same_result(prepare, ["POST /go", "--app=index.php", *options], exit_code)


@pytest.mark.needs("current-php", "mariadb")
def test_a_laravel_application(assert_same_result, current_php_on_path):
    def prepare(folder):
        shutil.copytree(ROOT / "examples/laravel-app", folder)

    arguments = ["POST /vouchers/redeem code=XMAS", "--as=A=1", "--as=B=2", "--pauses=0"]
    assert_same_result(prepare, [*arguments, "--dialect=mariadb"], 1)
