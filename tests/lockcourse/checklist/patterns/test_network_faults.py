"""Every pattern survives a late reply from Redis, and Laravel's reconnecting to MySQL."""

import re
import subprocess

import pytest
import redis

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.rendering import INCLUDES
from tests.faulty_proxy import FaultyProxy
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    ADAPTED,
    rendered,
    scenario,
    stacks,
    uses_library_lock,
)
from tests.lockcourse.checklist.patterns.harness.lab import Violation, redis_url
from tests.lockcourse.checklist.patterns.harness.network_faults import (
    LostConnectionLab,
    RedisTimeoutLab,
)
from tests.lockcourse.checklist.patterns.harness.php_runtime import Misuse

pytestmark = [pytest.mark.needs("current-php", "redis", "mysql"), pytest.mark.slow]
USES_REDIS = re.compile(r"\bredis\.\w+\(|Redis \$redis|Cache::|onOneServer")


def first_cases():
    """Yield each pattern's first case for each variant and language, on MySQL if it needs SQL."""
    for pattern in code_ids():
        seen = set()
        for case in scenario(pattern)["CASES"]:
            for language, database in stacks(pattern, case):
                if (
                    language not in ADAPTED
                    and database in ("", "mysql")
                    and (case.variant, language) not in seen
                ):
                    seen.add((case.variant, language))
                    name = f"{pattern}-{case.name}-{language}"
                    stack = pytest.mark.stack(language, preferred=language == "laravel")
                    yield pytest.param(pattern, case, language, database, id=name, marks=stack)


def uses_redis(pattern, case, language, database):
    return USES_REDIS.search(rendered(pattern, language, database, case.variant).source)


#: test_library_locks.py sweeps the others, on the client that they need.
REDIS_RUNS = [
    run
    for run in first_cases()
    if uses_redis(*run.values) and not uses_library_lock(run.values[0], *run.values[2:])
]
SQL_RUNS = [
    run
    for run in first_cases()
    if run.values[2:] == ("laravel", "mysql") and not uses_redis(*run.values)
]
each_run = "pattern, case, language, database"


@pytest.mark.parametrize(each_run, REDIS_RUNS)
def test_late_redis_reply(pattern, case, language, database):
    with RedisTimeoutLab(pattern, case, language, database) as lab:
        # Laravel reconnects at once, so its stall must also cover the new connection's first reply.
        assert lab.sweep("redis", "delay", count=2 if language == "laravel" else 1)


@pytest.mark.needs("php")
@pytest.mark.parametrize(each_run, [run for run in REDIS_RUNS if run.values[2] == "php"])
def test_late_redis_reply_on_the_systems_phpredis(pattern, case, language, database):
    with RedisTimeoutLab(pattern, case, language, database) as lab:
        lab.php = "php"
        assert lab.sweep("redis", "delay")


REQUEST_HELD_LOCK = """
    require $argv[1];
    $redis = new Redis();
    $redis->connect('127.0.0.1', (int) $argv[2]);
    $redis->auth(['shop', 'secret']);
    $redis->select(3);
    $redis->set('held', 'other');
    $redis->setOption(Redis::OPT_READ_TIMEOUT, 0.1);
    $request = fn () => $redis->set('held', 'us', ['nx', 'ex' => 60]);
    for ($attempt = 0; $attempt < 10; $attempt++) {
        try {
            echo callRedis($redis, $request) ? 'granted ' : 'busy ';
        } catch (RedisException) {
            echo 'error ';
        }
    }"""


@pytest.mark.needs("php")
@pytest.mark.parametrize("late_replies", [2, 4])
def test_late_reply_to_auth_on_the_systems_phpredis(late_replies):
    """Even close() reconnects first, and phpredis 5 keeps the socket if that AUTH times out."""
    with redis.Redis.from_url(redis_url()) as server:
        server.execute_command("ACL SETUSER shop on >secret ~* +@all")
        settings = server.connection_pool.connection_kwargs
    with FaultyProxy(settings.get("path") or (settings["host"], settings["port"])) as proxy:
        proxy.arm("delay", after=3, count=late_replies)
        command = ["php", "-r", REQUEST_HELD_LOCK, INCLUDES / "call_redis.php", str(proxy.port)]
        assert set(subprocess.check_output(command, text=True).split()) == {"error", "busy"}


@pytest.mark.parametrize(each_run, SQL_RUNS)
def test_lost_mysql_connection(pattern, case, language, database):
    with LostConnectionLab(pattern, case, language, database) as lab:
        assert lab.sweep("sql", "drop")


@pytest.mark.parametrize(
    "pattern, language, safeguard, message",
    [
        pytest.param(
            "redis_script",
            "php",
            "$redis->close();",
            "earlier command's reply",
            marks=pytest.mark.upstream_bug,
        ),
        ("redis_time_slot", "python", "redis.get(key) in (token, token.encode())", "ran 0 times"),
    ],
)
def test_redis_code_fails_without_its_safeguard(pattern, language, safeguard, message):
    edit = safeguard, "" if safeguard.endswith(";") else "0"
    lab = RedisTimeoutLab(pattern, scenario(pattern)["CASES"][0], language, "", edit)
    with lab, pytest.raises(Violation, match=message):
        lab.sweep("redis", "delay")


@pytest.mark.upstream_bug
def test_laravel_code_fails_without_the_listener(pytestconfig):
    if pytestconfig.getoption("php") == "trixie":
        pytest.skip("Laravel 10 runs on Predis, which needs no listener.")
    edit = "Redis::purge($event->connectionName);", "return;"
    lab = RedisTimeoutLab("redis_lock", scenario("redis_lock")["CASES"][0], "laravel", "", edit)
    with lab, pytest.raises(Violation, match="earlier command's reply"):
        lab.sweep("redis", "delay", count=2)


@pytest.mark.parametrize(
    "pattern, replacement, message",
    [
        ("conditional_update", "value(", "can repeat this write"),
        ("rate_limiter", "$db->beginTransaction() && value(", "not know about the transaction"),
    ],
)
def test_laravel_code_fails_without_its_transaction(pattern, replacement, message):
    edit = "DB::transaction(", replacement
    lab = LostConnectionLab(pattern, scenario(pattern)["CASES"][0], "laravel", "mysql", edit)
    with lab, pytest.raises(Misuse, match=message):
        lab.sweep("sql", "drop")
