"""Check the claims in docs/facts.toml about Laravel's transactions, in the example application."""

import json
import shutil
import subprocess

import pytest

from tests.faulty_proxy import FaultyProxy
from tests.php_stacks import current_php
from tests.project.source import ROOT

pytestmark = [pytest.mark.server, pytest.mark.needs("current-php", "mariadb")]

BOOT = r"""<?php
use Illuminate\Support\Facades\{Cache, DB};
require "bootstrap/autoload.php";
$app = require "bootstrap/app.php";
$app->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();
"""


@pytest.fixture
def shop(real):
    return real(
        "MariaDB",
        "CREATE TABLE products (id INT PRIMARY KEY, stock INT, updated_at DATETIME)",
        "INSERT INTO products VALUES (1, 100, NULL)",
        "CREATE TABLE cache_locks (`key` VARCHAR(99) PRIMARY KEY, owner TEXT, expiration INT)",
    )


@pytest.fixture
def settings(shop):
    return dict(part.split("=") for part in shop.dsn.removeprefix("mysql:").split(";"))


@pytest.fixture
def proxy(settings):
    upstream = settings.get("unix_socket") or (settings["host"], int(settings["port"]))
    with FaultyProxy(upstream) as proxy:
        yield proxy


@pytest.fixture
def laravel(settings, proxy, tmp_path):
    """Return a function that runs PHP code in the application and parses its JSON output."""
    folder = shutil.copytree(ROOT / "examples/laravel-app", tmp_path / "shop")
    environment = {
        "DB_HOST": "127.0.0.1",
        "DB_PORT": str(proxy.port),
        "DB_DATABASE": settings["dbname"],
        "DB_USERNAME": settings["user"],
        "DB_PASSWORD": settings.get("password", ""),
    }

    def run(code):
        (folder / "fact.php").write_text(BOOT + code, "utf-8")
        command = [current_php(), "fact.php"]
        done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads(done.stdout)

    return run


RESTOCK = r"$app->make(Illuminate\Console\Scheduling\Schedule::class)->events()[0]->run($app);"


@pytest.mark.parametrize(
    ("write", "stocks"),
    [("DB::table('products')->increment('stock', 10);", {110, 120}), (RESTOCK, {100, 110})],
    ids=["one statement", "the example's task"],
)
def test_laravel_repeats_a_write_after_a_lost_connection_unless_in_a_transaction(
    write, stocks, laravel, proxy, shop
):
    seen = set()
    for _ in proxy.each_reply("drop"):
        shop.execute("UPDATE products SET stock = 100")
        laravel(f"try {{ {write} }} catch (PDOException) {{}} echo 0;")
        seen.add(shop.execute("SELECT stock FROM products").fetchone()[0])
    assert seen == stocks


def test_laravel_does_not_know_about_a_pdo_transaction(laravel, shop):
    assert laravel("""
        DB::getPdo()->beginTransaction();
        DB::afterCommit(function () use (&$ranAtOnce) { $ranAtOnce = true; });
        DB::table("products")->increment("stock", 10);
        try { DB::getPdo()->exec("KILL CONNECTION_ID()"); } catch (PDOException) {}
        DB::table("products")->increment("stock", 1);
        echo json_encode([DB::transactionLevel(), $ranAtOnce]);""") == [0, True]
    assert shop.execute("SELECT stock FROM products").fetchone() == (101,)


def test_refresh_database_opens_a_transaction(laravel):
    level = laravel(r"""
        $test = new class ($app) {
            use Illuminate\Foundation\Testing\RefreshDatabase;
            public function __construct(public $app) {}
            public function beforeApplicationDestroyed() {}
        };
        $test->beginDatabaseTransaction();
        echo DB::transactionLevel();""")
    assert level == 1


def test_a_laravel_database_lock_joins_the_open_transaction(laravel):
    assert laravel("""
        $acquire = fn () => Cache::store("database")->lock("order", 600)->get();
        DB::beginTransaction();
        $got = [$acquire(), $acquire()];
        DB::rollBack();
        echo json_encode([...$got, $acquire()]);""") == [True, False, True]


def test_laravels_worker_has_a_timeout_of_60_seconds(laravel):
    timeout = laravel(r"""
        $command = $app->make(Illuminate\Queue\Console\WorkCommand::class);
        echo $command->getDefinition()->getOption("timeout")->getDefault();""")
    assert timeout == 60
