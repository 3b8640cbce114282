<?php

// Laravel's DB, Cache and Redis facades and Eloquent, on top of the gated connections.

namespace Harness;

use Illuminate\Cache\{RedisStore, Repository};
use Illuminate\Container\Container;
use Illuminate\Database;
use Illuminate\Redis\Connections\PhpRedisConnection;
use Illuminate\Redis\RedisManager;
use Illuminate\Support\Carbon;
use Illuminate\Support\Facades\{DB, Facade};

require __DIR__ . '/schedule_run.php';

require 'Illuminate/autoload.php';

// Compile the large classes once, before the driver forks.
array_map('class_exists', [
    Container::class,
    Database\Connection::class,
    Database\Eloquent\Model::class,
    Database\Query\Builder::class,
    Database\Query\Grammars\Grammar::class,
    \Illuminate\Support\Collection::class,
]);
$epoch = new Carbon('@0'); // Creating it inside the callback would call the callback again.
Carbon::setTestNow(fn () => $epoch->copy()->setTimestamp((int) Driver::$now));

/** Both connections reconnect by Laravel's own rules. */
function bootLaravel(?array $pdoArguments, \Closure $connectRedis): void
{
    $app = Container::getInstance();
    if ($pdoArguments) {
        $capsule = new Database\Capsule\Manager($app);
        $driver = Driver::$db->getAttribute(\PDO::ATTR_DRIVER_NAME);
        $capsule->addConnection(['driver' => $driver, 'database' => ':memory:']);
        $connection = $capsule->getConnection();
        $use = function (\PDO $pdo) use ($connection): void {
            $pdo->setAttribute(\PDO::ATTR_EMULATE_PREPARES, false); // Laravel's default
            $connection->setPdo(Driver::$db = $pdo);
        };
        $use(Driver::$db);
        $connection->setReconnector(fn () => $use(new GatedPdo(...$pdoArguments)));
        $connection->setTransactionManager(new Database\DatabaseTransactionsManager());
        $connection->beforeExecuting(requireTransactionForWrite(...));
        $capsule->bootEloquent();
        $app->instance('db', $capsule->getDatabaseManager());
    }
    $redis = new class ($connectRedis) extends RedisManager {
        public function __construct(private \Closure $connect)
        {
            $this->connections = ['default' => $this->open(Driver::$redis)];
        }

        public function connection($name = null)
        {
            return $this->connections['default'] ??= $this->open(($this->connect)());
        }

        private function open(\Redis $client): PhpRedisConnection
        {
            return (new PhpRedisConnection($client, $this->connect))->setName('default');
        }
    };
    $app->instance('redis', $redis);
    $app->instance('cache', new Repository(new RedisStore($redis)));
    Facade::setFacadeApplication($app);
}

/** Outside a transaction, Laravel sends a statement again after a lost connection. */
function requireTransactionForWrite(string $sql): void
{
    if (DB::transactionLevel() === 0 && preg_match('/^\s*(insert|update|delete|replace)/i', $sql)) {
        request('misuse', "Laravel can repeat this write, because it has no transaction: $sql");
    }
}

/** If Laravel does not know of a transaction, it reconnects and commits the rest of it alone. */
function requireSameTransactionState(string $sql): void
{
    if (Driver::$db->inTransaction() && DB::transactionLevel() === 0) {
        request('misuse', "Laravel does not know about the transaction around: $sql");
    }
}
