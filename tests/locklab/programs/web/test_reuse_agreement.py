"""A check gives the same verdict and the same report with and without the reuse of PHP servers."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.project.source import ROOT

pytestmark = pytest.mark.needs("virtual-time")

PRELUDE = "<?php $r = new Redis(); $r->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));"
INCREMENT = "$r->set('n', $r->get('n') + 1);"
#: Each script has its options and its exit code.
SCRIPTS = {
    "a lost update": (INCREMENT, ["--workers=ABC", "--trace"], 1),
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


def assert_same_result(prepare, tmp_path, arguments, exit_code, **variables):
    """Run a check in both ways, each in a new folder with the same name."""
    results, folder = [], tmp_path / "app"
    for no_reuse in "0", "1":
        prepare(folder)
        result = subprocess.run(
            [sys.executable, "-m", "locklab", "explore", *arguments],
            cwd=folder,
            env=os.environ | variables | {"LABKIT_NO_REUSE": no_reuse},
            capture_output=True,
            text=True,
        )
        assert result.returncode == exit_code, result.stdout + result.stderr
        results.append(result.stdout)
        shutil.rmtree(folder)
    assert results[0] == results[1]


@pytest.mark.needs("php")
@pytest.mark.parametrize("name", SCRIPTS)
def test_a_script(name, tmp_path):
    code, options, exit_code = SCRIPTS[name]

    def prepare(folder):
        folder.mkdir()
        (folder / "index.php").write_text(PRELUDE + code)
        os.utime(folder / "index.php", (1, 1))  # OPcache skips a new file.

    assert_same_result(prepare, tmp_path, ["POST /go", "--app=index.php", *options], exit_code)


@pytest.mark.needs("current-php", "mariadb")
@pytest.mark.parametrize(("fix", "exit_code"), [("lock", 1), ("conditional-update", 0)])
def test_a_laravel_application(fix, exit_code, tmp_path, current_php_on_path):
    def prepare(folder):
        shutil.copytree(ROOT / "examples/laravel-app", folder)
        controller = folder / "app/Http/Controllers/VoucherController.php"
        shutil.copy2(folder / f"fixes/voucher-{fix}.php", controller)

    arguments = ["POST /vouchers/redeem code=XMAS", "--as=A=1", "--as=B=2"]
    assert_same_result(prepare, tmp_path, arguments, exit_code, CACHE_STORE="redis")
