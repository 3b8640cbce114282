"""The fixes for Symfony Lock, on a real Redis. Each test is named after its cause."""

import json
import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.review.loading import lock
from locklab.servers import Server
from tests.faulty_proxy import FaultyProxy
from tests.php_stacks import current_php

CAUSES = lock("symfony").causes
Php = Callable[..., list[Any]]
needs_php = pytest.mark.needs("current-php")

PRELUDE = r"""
namespace App;
use Symfony\Component\{Console\Command, Messenger};
use Symfony\Component\Lock\{Key, LockFactory, LockInterface, Store\RedisStore, Store\StoreFactory};
require 'Predis/autoload.php';
foreach (['Lock', 'Cache', 'Console', 'Messenger', 'EventDispatcher'] as $component) {
    require_once "Symfony/Component/$component/autoload.php";
}
function see(...$values) { foreach ($values as $value) echo json_encode($value), "\n"; }
function name($object) { return (new \ReflectionClass($object))->getShortName(); }
function busy() { return !$GLOBALS['factory']->createLock('order:42')->acquire(); }
function minutes() { return ceil($GLOBALS['predis']->ttl('order:42') / 60); }
function elapse($seconds) {
    global $predis;
    $predis->expire('order:42', $predis->ttl('order:42') - $seconds);
}
set_exception_handler(fn ($error) => see(name($error) . ': ' . $error->getMessage()));
[$id, $port, $redisUrl] = [42, (int) $argv[1], "redis://127.0.0.1:$argv[1]"];
$factory = new LockFactory(new RedisStore($predis = new \Predis\Client($redisUrl)));
[$lock, $other] = [$factory->createLock('order:42'), $factory->createLock('order:42')];
"""
HARNESS = Path(__file__).parents[1] / "patterns/harness"
DOCTRINE = f"require '{HARNESS}/doctrine.php';"
DOCTRINE += r"""
use Doctrine\ORM\Mapping;
#[Mapping\Entity, Mapping\Table('orders')]
class Order {
    #[Mapping\Id, Mapping\Column] public int $id;
    #[Mapping\Column] public int $total;
}
$em = \Harness\entityManager(new \PDO($argv[2]));
$db = $em->getConnection();
$order = $em->find(Order::class, $id);
$work = fn () => $order->total++;
$total = fn () => $db->fetchOne('SELECT total FROM orders');
"""
ORDERS = (
    "CREATE TABLE orders (id INT PRIMARY KEY, total INT, processed BOOLEAN)",
    "INSERT INTO orders VALUES (42, 0, FALSE)",
)


@pytest.fixture
def proxy(redis_server: Server) -> Iterator[FaultyProxy]:
    address = redis_server.client().get_connection_kwargs()
    with FaultyProxy(address.get("path") or (address["host"], address["port"])) as proxy:
        yield proxy


@pytest.fixture
def run(proxy: FaultyProxy) -> Php:
    """Run PHP in which `<cause>` stands for that fix. Return what it saw, and its exception."""

    def run(code: str, *arguments: str) -> list[Any]:
        code = re.sub(r"<(\w+)>", lambda match: CAUSES[match[1]].code + "\n", code)
        # Paste a listing into a file that has these imports, and keep that file's key.
        code = re.sub(r"use Symfony\\Component\\Lock\\.*;", "", code)
        code = code.replace("lock:report:", "order:").replace("lock:$name", "$name")
        command = [str(current_php()), "--", str(proxy.port), *arguments]
        output = subprocess.check_output(command, input=f"<?php {PRELUDE}{code}", text=True)
        return [json.loads(line) for line in output.splitlines()]

    return run


def test_all_code_has_a_test() -> None:
    own = [key for key, cause in CAUSES.items() if cause.code and not cause.is_shared]
    assert {f"test_{key}" for key in own} <= globals().keys()


@needs_php
def test_unheld(run: Php) -> None:
    assert run("""
        see($factory->createLock('order:42')->acquire(), busy());
        $reports = new class {
            function isStale() { return true; }
            function build() { see(busy()); }
        };
        <unheld> buildReport($factory, $reports, 42);
    """) == [True, False, True]


@needs_php
def test_abandoned(run: Php) -> None:
    assert run("""
        $lock->acquire(); see(minutes()); $lock->release();
        $task = new class { function isFinished() { see(minutes()); return true; } };
        <abandoned> runTask($factory, 'order:42', $task);
    """) == [5, 1]


@needs_php
def test_unshared(run: Php) -> None:
    assert run("""
        class Local extends Command\\Command { use Command\\LockableTrait { lock as public; } }
        class Shared extends Command\\Command {
            use Command\\LockableTrait { lock as public; }
            <unshared>
        }
        $other->acquire();
        see((new Local())->lock('order:42'));
        $takesFactory = property_exists(Local::class, 'lockFactory'); // Since Symfony 7.1.
        see($takesFactory ? (new Shared($factory))->lock('order:42') : $lock->acquire());
        foreach (['flock', $redisUrl] as $dsn) {
            $locks = new LockFactory(StoreFactory::createStore($dsn));
            see($locks->createLock('order:42')->acquire());
        }
    """) == [True, False, True, False]


@needs_php
@pytest.mark.parametrize("database", ["MariaDB", "PostgreSQL"])
def test_repeated(run: Php, real: Callable[..., Any], database: str) -> None:
    dsn = real(database, *ORDERS).dsn
    failing = "$work = fn () => throw new \\Exception('failed'); <repeated>"
    assert run(DOCTRINE + failing, dsn) == ["Exception: failed"]
    locked = "$lock->acquire(); $work(); $em->flush(); $lock->release(); see($total());"
    assert run(DOCTRINE + locked * 2 + "<repeated> see($total());" * 2, dsn) == [1, 2, 3, 3]
    daily = f"$date = 'today'; see($factory->{CAUSES['repeated'].fix.split('`')[1]}->acquire());"
    assert run(daily) + run(daily) == [True, False]


@needs_php
def test_expired(run: Php) -> None:
    assert run("""
        $lock = $factory->createLock('order:42', null);
        $work = function ($seconds) { elapse($seconds); see(busy()); };
        $lock->acquire(); see(minutes()); $work(200); $work(200); $lock->release();
        $lock->acquire(); elapse(301); $lock->refresh(600);
    """) == [5, True, False, "LockConflictedException: "]
    [message] = run("""
        try { $factory->createLock('order:42', 1e-6)->acquire(); }
        catch (\\Exception $e) { see($e->getPrevious()->getPrevious()->getMessage()); }
    """)
    assert message.rstrip(".") in CAUSES["expired"].tell


@needs_php
def test_dropped(run: Php) -> None:
    """patterns/test_symfony_locks.py runs the fix on a worker."""
    worker = r"""
        class Locator implements \Psr\Container\ContainerInterface {
            function __construct(private $service) {}
            function get(string $id): mixed { return $this->service; }
            function has(string $id): bool { return true; }
        }
        $queue = new Messenger\Transport\InMemory\InMemoryTransport();
        $events = new \Symfony\Component\EventDispatcher\EventDispatcher();
        $retries = new Messenger\Retry\MultiplierRetryStrategy(delayMilliseconds: 0);
        $events->addSubscriber(new Messenger\EventListener\SendFailedMessageForRetryListener(
            new Locator($queue), new Locator($retries)));
        $events->addListener(Messenger\Event\WorkerRunningEvent::class,
            fn ($event) => $event->isWorkerIdle() && $event->getWorker()->stop());
        $handler = function () use ($lock, $other, &$tries) {
            ++$tries < 9 ? $other->acquire() : $other->release();
            HANDLER
            see('done');
        };
        $bus = new Messenger\MessageBus([new Messenger\Middleware\HandleMessageMiddleware(
            new Messenger\Handler\HandlersLocator(['*' => [$handler]]))]);
        $queue->send(new Messenger\Envelope(new \stdClass()));
        (new Messenger\Worker(['jobs' => $queue], $bus, $events))->run(['sleep' => 0]);
        see($tries);
    """
    handlers = ["if (!$lock->acquire()) return;", "<check_first>"]
    results = [run(worker.replace("HANDLER", code)) for code in handlers]
    assert results == [[1], [4]]


@needs_php
def test_check_first(run: Php) -> None:
    assert run("<check_first> see(busy());") == [True]
    assert run("""
        $other->acquire(); see($lock->isAcquired(), $lock->isExpired()); <check_first>
    """) == [False, False, "RuntimeException: Another process holds the lock."]


@needs_php
@pytest.mark.needs("mariadb")
def test_stale_read(run: Php, real: Callable[..., Any]) -> None:
    code = """
        $db->executeStatement('UPDATE orders SET total = 10');
        see($em->find(Order::class, $id)->total);
        <stale_read> see($total());
        $db->beginTransaction(); <stale_read>
    """
    refusal = "LogicException: The commit would come after the release."
    assert run(DOCTRINE + code, real("MariaDB", *ORDERS).dsn) == [0, 11, refusal]


@needs_php
def test_unreleased(run: Php) -> None:
    sender, receiver = CAUSES["unreleased"].code.split("\n\n")
    [saved] = run(sender + "see($saved);")
    release = "$lock->release(); see(busy());"
    assert run(release) == [True]
    assert run(f"$saved = '{saved}'; {receiver} see($lock->acquire()); {release}") == [True, False]


@needs_php
def test_contended(run: Php) -> None:
    held = "$other->acquire(); $other->refresh(1);"
    held += "$factory = new LockFactory(new RedisStore($predis, 0.1));"
    wait = "$factory->createLock('order:42')->acquire(true);"
    assert run(held + wait)[0].startswith("LockAcquiringException")


@needs_php
def test_key_clash(run: Php) -> None:
    assert run("""
        $lock->acquire(); see((string) $predis->type('order:42'));
        $predis->set('order:42', 'cached'); $lock->release(); see(busy());
        $predis->del('order:42'); $predis->hset('order:42', 'total', 1);
        try { busy(); } catch (\\Exception $e) { see(str_contains($e, 'WRONGTYPE')); }
    """) == ["zset", True, True]


@needs_php
def test_connection(run: Php, proxy: FaultyProxy) -> None:
    """tests/facts/test_php.py covers the late reply on phpredis."""
    run("$factory->createLock('order:42', autoRelease: false)->acquire();")
    proxy.arm("delay", 1)
    [factory] = re.findall(r"`(new LockFactory.*?)`", " ".join(CAUSES["connection"].steps))
    code = f"""
        $lockDsn = "$redisUrl?read_timeout=1";
        foreach (['free', 'order:42', 'another'] as $key) {{
            try {{ see(({factory})->createLock($key, autoRelease: false)->acquire()); }}
            catch (\\Exception $e) {{ see(name($e)); }}
        }}
    """
    assert run(code) == ["LockAcquiringException", False, True]


@needs_php
def test_a_deduplicate_stamp_drops_changes_only_as_its_step_says(run: Php) -> None:
    steps = str(catalogue().recipes["job_queued_many_times"].fixes[0].steps)
    assert "onlyDeduplicateInQueue: true" in steps and "not routed to a transport" in steps
    assert run(r"""
        $store = new class ($predis) extends RedisStore {
            public bool $losesReply = false;
            function save(Key $key): void {
                parent::save($key);
                if ($this->losesReply) throw new \RuntimeException('The reply was lost.');
            }
        };
        $next = new class implements Messenger\Middleware\MiddlewareInterface {
            public array $seen = [];
            function handle($envelope, $stack): Messenger\Envelope {
                return $this->seen[] = $envelope;
            }
        };
        $deduplicate = new Messenger\Middleware\DeduplicateMiddleware(new LockFactory($store));
        $bus = new Messenger\MessageBus([$deduplicate, $next]);
        $passes = function () use ($bus, $next) {
            $before = count($next->seen);
            $stamp = new Messenger\Stamp\DeduplicateStamp('order:42', onlyDeduplicateInQueue: true);
            $bus->dispatch(new \stdClass(), [$stamp]);
            return count($next->seen) > $before;
        };
        see($passes(), $passes()); // Only a message from a transport frees the key.
        $bus->dispatch(unserialize(serialize($next->seen[0])), [
            new Messenger\Stamp\ReceivedStamp('async'),
        ]);
        see(busy());
        $store->losesReply = true;
        try { $passes(); } catch (\RuntimeException $error) { see(name($error)); }
        $store->losesReply = false;
        see($passes()); // Nothing is queued, but the key remains.
    """) == [True, False, False, "LockAcquiringException", False]
