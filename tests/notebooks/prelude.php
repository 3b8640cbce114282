<?php

// Loaded before each test script. It provides $redis, $db and bootLaravel().

declare(strict_types=1);

use Illuminate\Support\Carbon;
use Illuminate\Support\Facades\Facade;
use Illuminate\Support\Sleep;

error_reporting(E_ALL & ~E_DEPRECATED);
set_error_handler(function (int $level, string $message): bool {
    return error_reporting() & $level ? throw new ErrorException($message) : true;
});
ini_set('error_log', '/dev/null');
ini_set('display_errors', 'stderr');

[, $dsn, $redisHost, $redisPort] = $argv;
$redis = new Redis();
$redis->connect($redisHost, (int) $redisPort);
$db = new PDO($dsn);

/**
 * Starts Laravel's cache, Redis and database services, with new connections.
 * Without settings, they use the server of $redis, and $db itself.
 */
function bootLaravel(array $redis = [], array $database = [], string $client = 'phpredis'): void
{
    global $db, $redisHost, $redisPort;
    require_once 'Illuminate/autoload.php';
    if ($client === 'predis') {
        require_once 'Predis/Autoloader.php';
        Predis\Autoloader::register();
    }
    $app = new Illuminate\Foundation\Application();
    $driver = $db->getAttribute(PDO::ATTR_DRIVER_NAME);
    $app->instance('config', new Illuminate\Config\Repository([
        'cache' => [
            'default' => 'redis',
            'stores' => [
                'redis' => ['driver' => 'redis', 'lock_connection' => 'locks'],
                'array' => ['driver' => 'array'],
            ],
        ],
        'database' => [
            'default' => 'shop',
            'connections' => ['shop' => $database + ['driver' => $driver, 'database' => ':memory:']],
            'redis' => [
                'client' => $client,
                'default' => $redis + ['host' => $redisHost, 'port' => (int) $redisPort],
                'locks' => $redis + ['host' => $redisHost, 'port' => (int) $redisPort],
            ],
        ],
        'queue' => ['connections' => []],
        'logging' => ['default' => 'php', 'channels' => ['php' => ['driver' => 'errorlog']]],
    ]));
    $app->instance(Illuminate\Contracts\Debug\ExceptionHandler::class, new class {
        public function report(Throwable $error): void {}
    });
    Facade::clearResolvedInstances();
    Facade::setFacadeApplication($app);
    $app->register(Illuminate\Cache\CacheServiceProvider::class);
    $app->register(Illuminate\Redis\RedisServiceProvider::class);
    $app->register(Illuminate\Database\DatabaseServiceProvider::class);
    Illuminate\Database\Eloquent\Model::setConnectionResolver($app['db']);
    if (!class_exists('Customer', false)) { // The application's model, which listings import.
        class Customer extends Illuminate\Database\Eloquent\Model { public $timestamps = false; }
        class_alias(Customer::class, 'App\Models\Customer');
    }
    if (!$database) {
        $app['db']->connection()->setPdo($db);
    }

    if (class_exists(Sleep::class)) { // Let block() use up its budget without waiting.
        Sleep::fake();
        Sleep::whenFakingSleep(fn ($duration) => Carbon::setTestNow(now()->add($duration)));
    }
}
