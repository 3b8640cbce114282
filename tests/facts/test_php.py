"""Check the claims in docs/facts.toml about phpredis and the Symfony and Laravel locks."""

import json
import subprocess
from urllib.parse import urlsplit

import pytest

from locklab.servers import drop_reply, running

pytestmark = [pytest.mark.server, pytest.mark.needs("php")]

PRELUDE = """<?php
error_reporting(E_ALL & ~E_DEPRECATED);
$redis = new Redis();
$redis->connect(getenv("LAB_HOST"), (int) getenv("LAB_PORT"), 1.0, null, 0, 2.0);
"""
SYMFONY = """
require "/usr/share/php/Symfony/Component/Lock/autoload.php";
use Symfony\\Component\\Lock\\{Key, Lock, Store\\RedisStore};
$store = new RedisStore($redis);
$key = new Key("lock");
"""
LARAVEL = """
require "/usr/share/php/Illuminate/Cache/autoload.php";
require "/usr/share/php/Illuminate/Redis/autoload.php";
use Illuminate\\Cache\\PhpRedisLock;
$at = ["host" => getenv("LAB_HOST"), "port" => (int) getenv("LAB_PORT"), "read_timeout" => 2.0];
$redis = (new Illuminate\\Redis\\Connectors\\PhpRedisConnector())->connect($at, []);
"""


@pytest.fixture(scope="module")
def server():
    with running() as server:
        yield server


def address(server):
    """phpredis takes the path of a Unix socket as the host, with port 0."""
    url = urlsplit(server.url)
    return {"LAB_HOST": url.hostname or url.path, "LAB_PORT": str(url.port or 0)}


@pytest.fixture
def said(server, tmp_path):
    """Return a function that runs PHP code against an empty server and parses its JSON output."""
    server.client().flushdb()

    def run(*code, line=server):
        script = tmp_path / "said.php"
        script.write_text("".join([PRELUDE, *code]), "utf-8")
        done = subprocess.run(
            ["php", script], capture_output=True, text=True, timeout=120, env=address(line)
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads(done.stdout)

    return run


def test_phpredis_throws_after_a_lost_reply_and_does_not_retry(said, server):
    with drop_reply(server, "SET") as line:
        assert (
            said(
                """
            try { $redis->set("lock", "A", ["nx", "px" => 10000]); $told = "an answer"; }
            catch (RedisException $error) { $told = get_class($error); }
            echo json_encode($told);""",
                line=line,
            )
            == "RedisException"
        )
    assert line.answers == ["OK"], "the server has heard it once"


def test_phpredis_returns_false_on_an_error_and_sets_last_error(said):
    assert said("""
        $redis->rPush("list", "x");
        $told = [$redis->get("list"), $redis->get("nothing"), $redis->getLastError() !== null];
        $redis->clearLastError();
        echo json_encode([...$told, $redis->getLastError()]);""") == [False, False, True, None]


def test_phpredis_raw_commands_skip_the_prefix_and_serializer(said, server):
    said("""
        $redis->setOption(Redis::OPT_PREFIX, "app:");
        $redis->setOption(Redis::OPT_SERIALIZER, Redis::SERIALIZER_PHP);
        $redis->rawCommand("SET", "raw", "A");
        echo json_encode($redis->set("cooked", "A"));""")
    client = server.client()
    assert (client.get("raw"), client.get("app:cooked")) == ("A", 's:1:"A";')


def test_symfony_stores_a_lock_for_300_seconds_and_then_shortens_it(said):
    before, after = said(
        SYMFONY,
        """
        class Watched extends RedisStore {
            public function putOffExpiration(Key $key, float $ttl) {
                global $redis, $before;
                $before = $redis->ttl("lock");
                parent::putOffExpiration($key, $ttl);
            }
        }
        $lock = new Lock($key, new Watched($redis), 10.0);
        $lock->acquire();
        echo json_encode([$before, $redis->ttl("lock")]);""",
    )
    assert after <= 10 < 200 < before <= 300


def test_symfony_locks_with_the_same_key_object_share_ownership(said):
    assert said(
        SYMFONY,
        """
        [$one, $two] = [new Lock($key, $store, 10.0), new Lock($key, $store, 10.0)];
        $other = new Lock(new Key("lock"), $store, 10.0);
        $got = [$one->acquire(), $one->acquire(), $two->acquire(), $other->acquire()];
        echo json_encode($got);""",
    ) == [True, True, True, False]


def test_symfony_ignores_a_stale_release_and_releases_on_destruction(said, server):
    assert said(
        SYMFONY,
        """
        $late = new Lock($key, $store, 10.0);
        $late->acquire();
        $redis->del("lock");                              // its lease has ended
        $next = new Lock(new Key("lock"), $store, 10.0);
        $got = $next->acquire();
        $late->release();
        $still = $next->isAcquired();
        unset($next);
        echo json_encode([$got, $still, $redis->exists("lock")]);""",
    ) == [True, True, 0]


def test_a_laravel_lock_can_lack_a_ttl_polls_every_250_ms_and_can_be_forced(said):
    assert said(
        LARAVEL,
        """
        $lasting = new PhpRedisLock($redis, "lock", 0);
        $other = new PhpRedisLock($redis, "lock", 10);
        $got = [$lasting->get(), $redis->ttl("lock"), $other->get()];
        try { $other->block(0); } catch (Exception $error) { $got[] = get_class($error); }
        $every = (new ReflectionProperty($other, "sleepMilliseconds"));
        $every->setAccessible(true);
        $other->forceRelease();
        echo json_encode([...$got, $every->getValue($other), $redis->exists("lock")]);""",
    ) == [
        True,
        -1,
        False,
        "Illuminate\\Contracts\\Cache\\LockTimeoutException",
        250,
        0,
    ]


def test_laravel_does_not_report_a_lease_that_expired_during_a_callback(said):
    assert said(
        LARAVEL,
        """
        $lock = new PhpRedisLock($redis, "lock", 10);
        $result = $lock->get(function () use ($redis) { $redis->del("lock"); return "done"; });
        echo json_encode([$result, $lock->release()]);""",
    ) == ["done", False]


def test_laravel_throws_after_a_lost_reply_and_the_orphaned_lock_blocks_a_retry(said, server):
    take = """
        try { $told = (new PhpRedisLock($redis, "lock", 10))->get(); }
        catch (RedisException $error) { $told = "thrown"; }
        echo json_encode($told);"""
    with drop_reply(server, "SET") as line:
        assert said(LARAVEL, take, line=line) == "thrown"
    assert line.answers == ["OK"]
    assert said(LARAVEL, take) is False
