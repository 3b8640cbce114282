"""Run the PHP in chapter 02 on a real Redis."""

import pytest

from tests.notebooks.listings import listing

pytestmark = pytest.mark.needs("current-php", "redis-server")

SYMFONY = r"""require 'Symfony/Component/Lock/autoload.php';
$store = new \Symfony\Component\Lock\Store\RedisStore($redis);
$locks = new \Symfony\Component\Lock\LockFactory($store);
"""
# Symfony stores its lock as a sorted set, with each owner's expiry as the score.
OTHER_OWNER = {
    "phpredis": "$redis->set('lock:credit', 'other');",
    "Laravel": "$redis->set('lock:credit', 'other');",
    "Symfony": "$redis->zAdd('lock:credit', 1e15, 'other', 1e15, '__write__');",
}
REPORT = "echo json_encode([$bought, $ran, $redis->exists('lock:credit')]);"
each_client = pytest.mark.parametrize("client", OTHER_OWNER)


def checkout(client, work=""):
    """The chapter's locked checkout for this client, with `work` as its critical section."""
    setup = f"""$ran = false;
        $checkout = function () use ($redis, &$ran) {{ $ran = true; {work} return true; }};"""
    if client == "Laravel":
        return setup + "bootLaravel();" + listing("02", "Cache::lock(")
    function, first, ttl = {
        "phpredis": ("withLock", "$redis", 10_000),
        "Symfony": ("runWithLock", "$locks", 10),
    }[client]
    call = f"""try {{ $bought = {function}({first}, 'lock:credit', {ttl}, $checkout); }}
        catch (LockBusy) {{ $bought = false; }}"""
    return setup + SYMFONY + listing("02", f"function {function}") + call


@each_client
def test_checkout_runs_under_an_expiring_lock_and_releases_it(php, client):
    work = "$ran = in_array($redis->ttl('lock:credit'), range(0, 10));"
    assert php(checkout(client, work), REPORT) == [True, True, 0]


@each_client
def test_busy_lock_skips_the_checkout(php, client):
    assert php(OTHER_OWNER[client], checkout(client), REPORT) == [False, False, 1]


@each_client
def test_a_declined_checkout_is_not_reported_as_bought(php, client):
    assert php(checkout(client, "return false;"), REPORT) == [False, True, 0]


@each_client
def test_late_release_keeps_the_next_owners_lock(php, client):
    work = "$redis->del('lock:credit');" + OTHER_OWNER[client]
    assert php(checkout(client, work), REPORT) == [True, True, 1]


@each_client
def test_exception_releases_the_lock(php, client):
    handler = """set_exception_handler(function ($error) use ($redis) {
        echo json_encode([$error->getMessage(), $redis->exists('lock:credit')]);
        exit(0);
    });"""
    assert php(handler, checkout(client, "throw new Exception('declined');")) == ["declined", 0]


@each_client
def test_release_error_does_not_fail_a_completed_purchase(php, client):
    work = "$redis->del('lock:credit'); $redis->lPush('lock:credit', 'wrong type');"
    assert php(checkout(client, work), "unset($lock);", REPORT) == [True, True, 1]


@pytest.mark.parametrize(
    "setup",
    [
        "$redis->evalSha('00', [], 0);",
        "$redis->setOption(Redis::OPT_SERIALIZER, Redis::SERIALIZER_PHP);",
        "$redis->setOption(Redis::OPT_PREFIX, 'shop:');",
        "$redis->setOption(Redis::OPT_REPLY_LITERAL, true);",
    ],
)
def test_lock_works_with_client_options_and_earlier_errors(php, setup):
    calls = """$token = acquireLock($redis, 'lock', 600000);
    echo json_encode([acquireLock($redis, 'lock', 600000), releaseLock($redis, 'lock', 'other'),
        releaseLock($redis, 'lock', $token), releaseLock($redis, 'lock', $token)]);"""
    assert php(listing("02", "function acquireLock"), setup, calls) == [None, False, True, False]


@pytest.mark.parametrize(
    "call", ["acquireLock($redis, 'a', PHP_INT_MAX)", "releaseLock($redis, 'list', 't')"]
)
def test_redis_errors_throw(php, call):
    code = (
        f"$redis->lPush('list', 'x'); try {{ {call}; }} catch (RedisException) {{ echo 'true'; }}"
    )
    assert php(listing("02", "function acquireLock"), code) is True


def test_a_ttl_of_zero_creates_no_lock(php):
    code = "echo json_encode([@acquireLock($redis, 'lock', 0), $redis->exists('lock')]);"
    assert php(listing("02", "function acquireLock"), code) == [None, 0]


def test_symfonys_lock_has_the_stores_ttl_before_the_chosen_one(php):
    watch = """
    $observer = $redis;
    $redis = new class extends Redis {
        public function clearLastError(): bool { // Symfony calls this before each script.
            $GLOBALS['ttls'][] = $GLOBALS['observer']->ttl('lock:credit');
            return parent::clearLastError();
        }
    };
    $redis->connect($redisHost, (int) $redisPort);
    """
    assert 200 < php(watch, checkout("Symfony"), "echo max($ttls);") <= 300


def test_symfony_releases_a_lock_that_is_not_kept_in_a_variable(php):
    code = """
    $acquired = $locks->createLock('lock')->acquire();
    echo json_encode([$acquired, $redis->exists('lock')]);
    """
    assert php(SYMFONY, code) == [True, 0]


def test_laravel_releases_a_restored_lock_only_for_its_owner(php):
    code = """bootLaravel();
    ($lock = Cache::lock('lock', 600))->get();
    $release = fn ($owner) => Cache::restoreLock('lock', $owner)->release();
    echo json_encode([$release('other'), $release($lock->owner()), $redis->exists('lock')]);"""
    assert php(code) == [False, True, 0]
