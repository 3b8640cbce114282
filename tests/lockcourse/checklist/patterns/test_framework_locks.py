"""After a Redis timeout, no lock of a whole Laravel application is granted while it is held."""

import functools
import json
import os
import subprocess
from pathlib import Path

import pytest
import redis

from lockcourse.checklist.code.rendering import INCLUDES, render
from tests.faulty_proxy import FaultyProxy
from tests.lockcourse.checklist.patterns.harness.lab import redis_url
from tests.lockcourse.checklist.patterns.harness.network_faults import REDIS_DATABASE
from tests.notebooks.contents import block
from tests.php_stacks import current_php

pytestmark = [pytest.mark.needs("current-php", "redis"), pytest.mark.slow]
SCRIPT = Path(__file__).parent / "harness/framework_locks.php"
TIMEOUT_SECONDS = 0.5
LARAVELS_LOCKS = [
    *("Cache::lock()", "older lock object", "WithoutOverlapping"),
    *("onOneServer()", "withoutOverlapping()", "ShouldBeUnique"),
]
FUNCTION = block("notes", "function protectRedisLocks").removeprefix("<?php")
SETUP = "protectRedisLocks();"
OPEN_FIRST = "Redis::connection(); Redis::connection('locks'); " + SETUP
LOCK_CONNECTION = "cache.stores.redis.lock_connection"
SHARED = {LOCK_CONNECTION: "default"}
PREDIS = {"database.redis.client": "predis"}
each_stall = pytest.mark.parametrize("stall", ["release", "two releases", "queue pop", "pipeline"])


@functools.cache
def has_failure_event():
    code = r"""require 'Illuminate/autoload.php';
        echo (int) class_exists(Illuminate\Redis\Events\CommandFailed::class);"""
    return subprocess.check_output([current_php(), "-r", code]) == b"1"


@pytest.fixture
def failure_event():
    if not has_failure_event():
        pytest.skip("This Laravel has no CommandFailed event.")


def application_config(port, password):
    server = {"host": "127.0.0.1", "port": port, "password": password, "database": REDIS_DATABASE}
    server |= {"read_timeout": TIMEOUT_SECONDS, "read_write_timeout": TIMEOUT_SECONDS}
    return {
        "database.redis": {"client": "phpredis", "options": {"prefix": "shop:"}}
        | dict.fromkeys(["default", "cache", "locks"], server),
        "cache.default": "redis",
        "cache.stores.redis": {"driver": "redis", "connection": "cache"},
        LOCK_CONNECTION: "locks",
        "queue.connections.sync": {"driver": "sync"},
        "queue.connections.redis": {"driver": "redis", "connection": "default", "queue": "jobs"},
    }


def write_application(folder, config, boot, client, edit):
    for name in ("config", "bootstrap/cache"):
        (folder / name).mkdir(parents=True)
    (folder / "config/app.php").write_text("<?php return ['timezone' => 'UTC'];")
    (folder / "config.json").write_text(json.dumps(config))
    assert edit[0] in FUNCTION
    sources = [
        FUNCTION.replace(*edit),
        f"function bootProvider() {{ {boot} }} function clientForListing() {{ return {client}; }}",
        (INCLUDES / "dedicated_redis.php").read_text(),
        render("redis_lock/busy_reply", "php").source,
    ]
    code = "".join(source.removeprefix("<?php") for source in sources)
    (folder / "code.php").write_text(f"<?php namespace App; {code}")


@pytest.fixture
def run(tmp_path):
    """Return a function that runs the application, and returns what it reports."""
    with redis.Redis.from_url(redis_url()) as server:
        server.flushall()
        settings = server.connection_pool.connection_kwargs

    def run(stall="release", config=None, boot=SETUP, client="dedicatedRedis()", edit=("", "")):
        with FaultyProxy(settings.get("path") or (settings["host"], settings["port"])) as proxy:
            config = application_config(proxy.port, settings.get("password")) | (config or {})
            write_application(tmp_path, config, boot, client, edit)
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
            with subprocess.Popen([current_php(), SCRIPT, tmp_path, stall], **pipes) as php:
                while (line := php.stdout.readline()) in ("stall\n", "resume\n"):
                    proxy.arm("delay", 0, count=1000 if line == "stall\n" else 0)
                    print(file=php.stdin, flush=True)
                output = line + php.communicate()[0]
        assert output.startswith("{"), output
        report = json.loads(output)
        if "refusal" not in report:
            assert all(report["wereFree"])
            assert "read" in str(report["error"]), "Nothing timed out."
        return report

    return run


@each_stall
@pytest.mark.parametrize(
    "options",
    [
        pytest.param({}, id="as advised"),
        pytest.param({"boot": OPEN_FIRST}, id="connected before the setup"),
        pytest.param({"config": {"database.redis.options.persistent": True}}, id="persistent"),
    ],
)
def test_the_setup_protects_laravels_locks(run, failure_event, stall, options):
    report = run(stall, **options)
    assert (report["granted"], report["refused"]) == ([], [])


@each_stall
def test_predis_protects_laravels_locks_on_a_shared_connection(run, stall):
    report = run(stall, PREDIS | SHARED)
    assert (report["granted"], report["refused"]) == ([], [])


@each_stall
@pytest.mark.upstream_bug
def test_laravel_grants_held_locks_without_the_setup(run, stall):
    # Laravel 10 keeps the mutex of onOneServer() on the cache's connection.
    config = SHARED | {"cache.stores.redis.connection": "default"}
    assert run(stall, config, boot="")["granted"] == LARAVELS_LOCKS


@pytest.mark.parametrize(
    "stall, options, safeguard",
    [
        ("release", {}, "Redis::enableEvents();"),
        ("release", {"boot": OPEN_FIRST}, "$connection->setEventDispatcher(app('events'));"),
        ("release", {}, "$event->connection->disconnect();"),
        ("pipeline", {"config": SHARED}, "in_array($locks, $shared, true)"),
    ],
)
@pytest.mark.upstream_bug
def test_laravel_needs_each_part_of_the_setup(run, failure_event, stall, options, safeguard):
    edit = safeguard, "" if safeguard.endswith(";") else "false"
    assert "older lock object" in run(stall, edit=edit, **options)["granted"]


@pytest.mark.parametrize(
    "client, granted",
    [
        pytest.param("Redis::connection()->client()", ["listing"], marks=pytest.mark.upstream_bug),
        ("dedicatedRedis()", []),
    ],
)
def test_a_listing_cannot_share_laravels_client(run, failure_event, client, granted):
    config = {"database.redis.default.database": 0}  # Laravel's default
    assert run("pipeline", config, client=client)["granted"] == granted


@pytest.mark.parametrize(
    "config, connection",
    [
        (SHARED, "default"),
        ({LOCK_CONNECTION: None}, "cache"),
        ({LOCK_CONNECTION: "cache"}, "cache"),
        ({"queue.connections.redis.connection": "locks"}, "locks"),
        ({"cache.stores.other": {"driver": "redis"}}, "default"),
    ],
)
def test_laravel_refuses_to_boot_with_a_shared_connection(run, failure_event, config, connection):
    assert f"Locks share the Redis connection '{connection}'" in run(config=config)["refusal"]


def test_laravel_refuses_to_boot_without_the_event(run):
    edit = ("Events\\CommandFailed;", "Events\\Missing as CommandFailed;")
    report = run(edit=edit) if has_failure_event() else run()
    assert "CommandFailed" in report["refusal"]


def test_laravel_boots_without_phpredis():
    """As in a CI job or an image build that never connects to Redis."""
    code = r"""require 'Illuminate/autoload.php';
        eval($argv[1]);
        $app = new Illuminate\Foundation\Application();
        $app->instance('config', new Illuminate\Config\Repository());
        config(['database.redis.client' => 'phpredis']);
        protectRedisLocks();
        echo extension_loaded('redis') ? 'phpredis is loaded' : 'booted';"""
    include_path = subprocess.check_output([current_php(), "-r", "echo get_include_path();"])
    command = [current_php(), "-n", "-c", os.devnull, "-d", f"include_path={include_path.decode()}"]
    command += ["-r", code, FUNCTION]
    php = subprocess.run(command, capture_output=True, text=True, check=False)
    assert php.stdout + php.stderr == "booted"


def test_laravel_refuses_to_boot_with_phpredis_5(run, failure_event):
    assert "phpredis 6" in run(edit=("phpversion('redis')", "'5.3.7'"))["refusal"]
