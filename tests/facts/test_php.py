"""Check the claims in docs/facts.toml about phpredis and the Symfony and Laravel locks."""

import json
import shutil
import subprocess
from urllib.parse import urlsplit

import pytest

from locklab.servers import running
from tests.locklab.programs.test_page import blocks
from tests.locklab.servers.lossy_proxy import drop_reply
from tests.php_stacks import current_php

pytestmark = [pytest.mark.server, pytest.mark.needs("current-php")]

PRELUDE = """<?php
error_reporting(E_ALL & ~E_DEPRECATED);
$redis = new Redis();
$redis->connect(getenv("LAB_HOST"), (int) getenv("LAB_PORT"), 1.0, null, 0, 2.0);
"""
SYMFONY = """
require "Symfony/Component/Lock/autoload.php";
use Symfony\\Component\\Lock\\{Key, Lock, Store\\RedisStore};
$store = new RedisStore($redis);
$key = new Key("lock");
"""
LARAVEL = """
require "Illuminate/Cache/autoload.php";
require "Illuminate/Redis/autoload.php";
use Illuminate\\Cache\\PhpRedisLock;
$at = ["host" => getenv("LAB_HOST"), "port" => (int) getenv("LAB_PORT"), "read_timeout" => 2.0];
$redis = (new Illuminate\\Redis\\Connectors\\PhpRedisConnector())->connect($at, []);
"""
#: stalled() runs a function while Redis withholds writes, and returns whether it timed out.
STALLED = """
$other = new Redis();
$other->connect(getenv("LAB_HOST"), (int) getenv("LAB_PORT"));
function stalled(Redis $client, callable $work): bool {
    global $other;
    $client->setOption(Redis::OPT_READ_TIMEOUT, 0.02);
    $other->rawCommand("CLIENT", "PAUSE", 60000, "WRITE");
    try { $work(); return false; } catch (RedisException) { return true; }
    finally {
        $other->rawCommand("CLIENT", "UNPAUSE");
        $client->setOption(Redis::OPT_READ_TIMEOUT, 30);
    }
}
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
def output(server, tmp_path):
    """Return a function that runs PHP code against an empty server and parses its JSON output."""
    server.client().flushdb()

    def run(*code, line=server, php=None):
        script = tmp_path / "said.php"
        script.write_text("".join([PRELUDE, *code]), "utf-8")
        done = subprocess.run(
            [php or current_php(), script],
            capture_output=True,
            text=True,
            timeout=120,
            env=address(line),
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads(done.stdout)

    return run


def test_phpredis_throws_after_a_lost_reply_and_does_not_retry(output, server):
    with drop_reply(server, "SET") as line:
        assert (
            output(
                """
            try { $redis->set("lock", "A", ["nx", "px" => 10000]); $told = "an answer"; }
            catch (RedisException $error) { $told = get_class($error); }
            echo json_encode($told);""",
                line=line,
            )
            == "RedisException"
        )
    assert line.answers == ["OK"], "the server has heard it once"


def test_phpredis_returns_false_on_an_error_and_sets_last_error(output):
    assert output("""
        $redis->rPush("list", "x");
        $told = [$redis->get("list"), $redis->get("nothing"), $redis->getLastError() !== null];
        $redis->clearLastError();
        echo json_encode([...$told, $redis->getLastError()]);""") == [False, False, True, None]


@pytest.mark.upstream_bug
def test_symfony_stores_a_lock_for_300_seconds_and_then_shortens_it(output):
    before, after = output(
        SYMFONY,
        """
        class Watched extends RedisStore {
            public function putOffExpiration(Key $key, float $ttl): void {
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


def test_symfony_locks_with_the_same_key_object_share_ownership(output):
    assert output(
        SYMFONY,
        """
        [$one, $two] = [new Lock($key, $store, 10.0), new Lock($key, $store, 10.0)];
        $other = new Lock(new Key("lock"), $store, 10.0);
        $got = [$one->acquire(), $one->acquire(), $two->acquire(), $other->acquire()];
        echo json_encode($got);""",
    ) == [True, True, True, False]


def test_symfony_ignores_a_stale_release_and_releases_on_destruction(output, server):
    assert output(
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


def test_a_laravel_lock_can_lack_a_ttl_polls_every_250_ms_and_can_be_forced(output):
    assert output(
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


def test_laravel_does_not_report_a_lease_that_expired_during_a_callback(output):
    assert output(
        LARAVEL,
        """
        $lock = new PhpRedisLock($redis, "lock", 10);
        $result = $lock->get(function () use ($redis) { $redis->del("lock"); return "done"; });
        echo json_encode([$result, $lock->release()]);""",
    ) == ["done", False]


def test_laravel_throws_after_a_lost_reply_and_the_orphaned_lock_blocks_a_retry(output, server):
    take = """
        try { $told = (new PhpRedisLock($redis, "lock", 10))->get(); }
        catch (RedisException $error) { $told = "thrown"; }
        echo json_encode($told);"""
    with drop_reply(server, "SET") as line:
        assert output(LARAVEL, take, line=line) == "thrown"
    assert line.answers == ["OK"]
    assert output(LARAVEL, take) is False


@pytest.mark.parametrize(
    ("command", "reply"),
    [
        ('eval("return 7")', 7),
        ('rawCommand("INCRBY", "n", 7)', 7),
        ('set("n", 7)', 1),
    ],
)
@pytest.mark.upstream_bug
def test_phpredis_reads_a_late_reply_after_a_timeout_in_eval_or_raw_command(output, command, reply):
    code = f"""
        $timedOut = stalled($redis, fn () => $redis->{command});
        echo json_encode([$timedOut, $redis->incr("next")]);"""
    assert output(STALLED, code) == [True, reply]


@pytest.mark.needs("php")
@pytest.mark.parametrize("on_path", [False, True], ids=["current", "system"])
def test_phpredis_selects_the_database_again_only_since_version_6(output, on_path):
    major, *databases = output(
        STALLED,
        """
        $redis->select(1);
        stalled($redis, fn () => $redis->set("n", 7));
        $afterTimeout = $redis->rawCommand("CLIENT", "INFO");
        $redis->select(1);
        $redis->close();
        $afterClose = $redis->rawCommand("CLIENT", "INFO");
        echo json_encode([(int) phpversion("redis"), $afterTimeout, $afterClose]);""",
        php=on_path and shutil.which("php"),
    )
    assert [" db=1 " in info for info in databases] == [major >= 6] * 2


def test_the_guides_fixed_lock_refuses_a_held_lock_after_a_timeout(output):
    lock, _, fix, _ = blocks("php")
    fixed = lock[len("<?php") : lock.index("    public function release")] + fix + "}"
    code = """
        $other->set("held", "B");
        $lock = new RedisLock($redis, "lock", 60000);
        $lock->acquire();
        ini_set('error_log', $log = stream_get_meta_data($file = tmpfile())['uri']);
        $got = [stalled($redis, $lock->release(...))];
        $got[] = str_contains(file_get_contents($log), 'Could not release lock');
        foreach (["free", "held"] as $key) $got[] = (new RedisLock($redis, $key, 60000))->acquire();
        echo json_encode($got);"""
    has_thrown, is_logged, got_free, got_held = output(STALLED, fixed, code)
    assert (has_thrown, is_logged, got_free, got_held) == (False, True, True, False)


@pytest.mark.upstream_bug
def test_symfony_grants_a_held_lock_after_two_timeouts(output):
    assert output(
        SYMFONY,
        STALLED,
        """
        $holder = new Lock(new Key("held"), new RedisStore($other), 60.0);
        $holder->acquire();
        $lock = new Lock($key, $store, 60.0);
        $lock->acquire();
        $timedOut = stalled($redis, function () use ($store, $key) {
            try { $store->putOffExpiration($key, 60); }
            catch (RedisException) { $store->putOffExpiration($key, 60); }
        });
        $second = new Lock(new Key("held"), $store, 60.0, false);
        echo json_encode([$timedOut, $second->acquire(), $holder->isAcquired()]);
        $redis->close();""",
    ) == [True, True, True]


@pytest.mark.upstream_bug
def test_laravel_grants_a_held_lock_if_its_reconnect_also_fails(output):
    """The connector stands for one whose SELECT or AUTH times out."""
    assert output(
        LARAVEL,
        STALLED,
        """
        $client = $redis->client();
        $connector = fn () => throw new RedisException("read error on connection");
        $redis = new Illuminate\\Redis\\Connections\\PhpRedisConnection($client, $connector);
        $other->set("held", "B");
        $lock = new PhpRedisLock($redis, "lock", 60);
        $lock->get();
        $got = [stalled($client, $lock->release(...))];
        foreach (["free", "held"] as $key) $got[] = (new PhpRedisLock($redis, $key, 60))->get();
        echo json_encode($got);""",
    ) == [True, False, True]


def test_laravel_refresh_returns_false_for_a_lost_lock(output):
    version, replies = output(
        LARAVEL,
        """
        require "Illuminate/autoload.php";
        $lock = new PhpRedisLock($redis, "lock", 60);
        $got = [];
        if (method_exists($lock, "refresh")) {
            $got = [$lock->get(), $lock->refresh(60), $lock->release(), $lock->refresh(60)];
        }
        echo json_encode([(int) Illuminate\\Foundation\\Application::VERSION, $got]);""",
    )
    assert replies == ([True, True, True, False] if version >= 12 else [])
