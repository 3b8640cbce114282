"""Delay each Redis reply past the timeout, in every listing, and keep using the connection.

The checks also hold if a slow machine causes further timeouts.
"""

import itertools
import re
from contextlib import suppress
from typing import NamedTuple

import pytest
import redis

from tests.notebooks.contents import NOTEBOOKS, block, cells
from tests.notebooks.listings import LISTINGS, listing, with_dependencies
from tests.requirements import php_of

USES_REDIS = re.compile(r"(?i)redis|cache\b|\$\w*lock->(?!execute|fetch)|createLock")


class Driver(NamedTuple):
    """How to use a listing. `call` must run `$work` if it acquires the lock `key`."""

    chapter: str
    quote: str
    key: str
    call: str = ""
    client: str = "phpredis"


DRIVERS = {
    "withLock": Driver(
        "notes", "function withLock", "lock", "withLock($redis, 'lock', 600_000, $work);"
    ),
    "02-Laravel": Driver("02", "Cache::lock(", "lock:credit", client="Laravel"),
    "one-hour-Laravel": Driver("one", "Cache::lock(", "lock:report", client="Laravel"),
    "importCatalog": Driver(
        "notes", "function importCatalog", "lock:import", "importCatalog($redis, [1], $work);"
    ),
    "03-Laravel": Driver("03", "Cache::lock(", "lock:import", client="Laravel"),
    "Symfony-refresh": Driver("notes", "$refresh();", "lock:import", client="Symfony"),
    "06-acquireWithRetry": Driver(
        "06",
        "function acquireWithRetry",
        "lock",
        "if (acquireWithRetry($redis, 'lock', 0)) $work();",
    ),
    "06b-remember": Driver("06b", "remember(", "lock:report", client="Laravel"),
    "06b-flexible": Driver("06b", "flexible(", "lock:sales", client="Laravel"),
    "acquireOrRecover": Driver(
        "notes",
        "function acquireOrRecover",
        "lock",
        "if (acquireOrRecover($redis, 'lock', 600_000)) $work();",
    ),
    "withMeasuredLock": Driver(
        "notes",
        "function withMeasuredLock",
        "lock:credit:1",
        """$metrics = new class implements Metrics {
            public function count(string $metric, array $labels): void {}
            public function observe(string $metric, float $value, array $labels): void {}
        };
        withMeasuredLock($redis, $metrics, 'credit', 1, 600_000, $work);""",
    ),
    "10-handleWebhook": Driver(
        "10", "function handleWebhook", "lock:credit:1", "handleWebhook($redis, $watchedDb, 1, 0);"
    ),
}

SETUP = ("notes", "function protectRedisLocks")
OLDER_SETUP = ("notes", "$exceptions->report(")
PREDIS_FACTORY = ("notes", "read_write_timeout")  # See test_predis.py.

WORKER = r"""
const TIMEOUT = 0.02;
$observer = $redis;
$observer->select($number);
[$id, $price, $batches] = [1, 0, [1]];

// Notes whose lock is in the selected database while the listing is in its critical section.
$work = $checkout = $import = $buildReport = function () use ($observer, $key, &$holders) {
    $holders[] = $observer->exists($key) ? ($GLOBALS['held'] ? 'another worker' : 'us') : 'nobody';
    return 0;
};
$watchedDb = new class($dsn) extends PDO {
    public function prepare(string $query, array $options = []): PDOStatement|false {
        $GLOBALS['work']();
        return parent::prepare($query, $options);
    }
};

$connect = function () use ($client, $port, $number, &$redis) {
    $redis = new Redis();
    $redis->connect('127.0.0.1', $port, 60, null, 0, 60);
    $redis->select($number);
    $redis->setOption(Redis::OPT_READ_TIMEOUT, TIMEOUT);
    if ($client === 'Symfony') {
        require_once 'Symfony/Component/Lock/autoload.php';
        require_once 'Symfony/Component/Cache/autoload.php';
        $GLOBALS['lockDsn'] = "redis://127.0.0.1:$port/$number?read_timeout=" . TIMEOUT;
    } elseif ($client !== 'phpredis') {
        $settings = ['host' => '127.0.0.1', 'port' => $port, 'database' => $number];
        $settings += ['read_timeout' => TIMEOUT, 'read_write_timeout' => TIMEOUT];
        bootLaravel($settings, client: $client === 'Predis' ? 'predis' : 'phpredis');
        if ($client !== 'Laravel 10') {
            return protectRedisLocks();
        }
        $handler = new \Illuminate\Foundation\Exceptions\Handler(app());
        app()->instance(\Illuminate\Contracts\Debug\ExceptionHandler::class, $handler);
        olderSetup($handler);
    }
};
$attempt = function (bool $isHeld) use ($observer, $key, $client, &$run, &$holders, &$held) {
    [$holders, $held] = [[], $isHeld];
    $observer->flushAll();
    if ($held) { // Symfony stores its lock as a sorted set, with each owner's expiry as the score.
        $client === 'Symfony'
            ? $observer->zAdd($key, 1e15, 'other', 1e15, '__write__')
            : $observer->set($key, 'other');
    }
    try { $run(); } catch (Exception $error) { $client === 'Laravel 10' && report($error); }
    return array_values(array_unique($holders));
};
$readsLateReply = function () use ($client, &$redis) {
    try {
        $used = in_array($client, ['phpredis', 'Symfony']) ? $redis : Cache::lockConnection();
        return $used->echo('probe') !== 'probe';
    } catch (RedisException | \Predis\Connection\ConnectionException $error) {
        $client === 'Laravel 10' && report($error);
        return false;
    }
};
"""


def cases():
    older = DRIVERS["02-Laravel"]._replace(client="Laravel 10")
    marks = pytest.mark.needs("laravel-10")
    yield pytest.param(older, php_of("trixie"), id="older-setup", marks=marks)
    for name, driver in DRIVERS.items():
        marks = pytest.mark.needs("current-php")
        if driver.client == "Laravel":
            # Laravel 10 has no CommandFailed event, and lacks two methods.
            yield pytest.param(driver, php_of("testing"), id=name, marks=marks)
            program = php_of("testing") if name in ("03-Laravel", "06b-flexible") else None
            predis = driver._replace(client="Predis")
            yield pytest.param(predis, program, id=f"{name}-Predis", marks=marks)
            continue
        yield pytest.param(driver, None, id=name, marks=marks)
        if driver.client == "Symfony":
            continue  # It never reuses a connection.
        # phpredis 5 forgets its database after a timeout.
        marks = pytest.mark.needs("php", "laravel-framework")
        yield pytest.param(driver, "php", id=f"{name}-system-php", marks=marks)


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(("driver", "program"), list(cases()))
@pytest.mark.parametrize("number", [0, 3])  # In database 3, a SELECT can absorb the late reply.
def test_a_timeout_never_leads_to_a_wrong_answer(php_worker, real, proxy, driver, program, number):
    database = real(
        "MariaDB",
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT, fence BIGINT)",
        "INSERT INTO customers VALUES (1, 100, 0)",
    )
    worker = php_worker(
        f"[$client, $key, $port] = ['{driver.client}', '{driver.key}', {proxy.port}];",
        f"$number = {number};",
        listing(*SETUP),
        "function olderSetup($exceptions) {",
        listing(*OLDER_SETUP).replace("->report(", "->reportable(") + "}",
        WORKER,
        "$run = function () { extract($GLOBALS);",
        listing(driver.chapter, driver.quote),
        driver.call + "};",
        dsn=database.dsn,
        program=program,
    )
    # A second delay in a row hits the reconnect, as when Redis is still stalled.
    for count in (1, 2):
        for position in itertools.count():
            proxy.disarm()
            worker("connect")
            proxy.arm("delay", position, count)
            where = f"after {count} late replies from number {position}"
            for _ in range(100):  # On a busy machine, the client can time out before the fault.
                holders = worker("attempt", False)
                assert holders in ([], ["us"]), where
                if holders or proxy.fired:
                    break
            if not proxy.fired:
                assert position, "No command went through the proxy."
                break
            assert worker("attempt", True) == [], f"A held lock was granted {where}."
            retries = (worker("attempt", False) for _ in range(100))
            assert next(filter(None, retries), None) == ["us"], f"A free lock failed {where}."
            assert not worker("readsLateReply"), f"The replies are out of step {where}."


def test_every_listing_that_uses_redis_has_a_driver():
    entries = [block(*SETUP), block(*OLDER_SETUP), block(*PREDIS_FACTORY)]
    entries += [block(driver.chapter, driver.quote) for driver in DRIVERS.values()]
    driven = {code for entry in entries for code in with_dependencies(entry)}
    assert {code for code in LISTINGS if USES_REDIS.search(code)} == {
        code for code in driven if USES_REDIS.search(code)
    }


def test_the_checkers_scripts_end_with_their_first_redis_exception():
    """These scripts are Python strings. They need no driver, because they never continue."""
    text = "\n".join(source for path in NOTEBOOKS for _, source in cells(path))
    scripts = re.findall(r'(?s)"""<\?php\n(.*?)"""', text)
    assert scripts
    for script in scripts:
        assert "catch" not in script, script


@pytest.mark.slow
@pytest.mark.parametrize(("as_printed", "credit"), [(True, -30), (False, -60)])
def test_redis_py_resends_a_command_unless_configured_as_in_the_library_notes(
    redis_server, proxy, as_printed, credit
):
    names = {"host": "127.0.0.1", "port": proxy.port}
    exec(block("notes", "NoBackoff", "python"), names)
    with names["client"] if as_printed else redis.Redis("127.0.0.1", proxy.port) as client:
        client.connection_pool.connection_kwargs["socket_timeout"] = 1
        client.ping()
        proxy.arm("delay", 0)
        with suppress(redis.TimeoutError):
            client.decrby("credit", 30)
        assert int(client.get("credit")) == credit
