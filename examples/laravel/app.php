<?php
/**
 * A minimal Laravel application for the example jobs. To check your own job, boot your application
 * instead. Put worker.php in its root directory and start it with:
 *
 *     require 'vendor/autoload.php';
 *     (require 'bootstrap/app.php')->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();
 */
use Illuminate\Cache\CacheManager;
use Illuminate\Container\Container;
use Illuminate\Database\Capsule\Manager as Database;
use Illuminate\Database\DatabaseTransactionsManager;
use Illuminate\Redis\RedisManager;
use Illuminate\Support\Facades\Facade;
use Illuminate\Support\Fluent;

foreach (explode(',', getenv('AUTOLOAD') ?: 'vendor/autoload.php') as $file) {
    require $file;
}

$app = new Container();
$app->instance('config', new Fluent([
    'cache.default' => 'redis',
    'cache.prefix' => '',
    'cache.stores.redis' => ['driver' => 'redis'],
]));
$app->instance('redis', new RedisManager($app, 'phpredis', ['default' => [
    'host' => getenv('REDIS_HOST'), 'port' => (int) getenv('REDIS_PORT'), 'read_timeout' => 2.5,
]]));
$app->instance('cache', new CacheManager($app));
$app->instance('db.transactions', new DatabaseTransactionsManager());

$database = new Database($app);
$database->addConnection([
    'driver' => 'mysql', 'host' => getenv('DB_HOST'), 'port' => getenv('DB_PORT'),
    'database' => getenv('DB_DATABASE'), 'username' => getenv('DB_USERNAME'),
    'password' => getenv('DB_PASSWORD'), 'charset' => 'utf8mb4',
]);
$database->getConnection()->setTransactionManager($app['db.transactions']);
$app->instance('db', $database->getDatabaseManager());

/** The confirmation email for the buyer. */
final class TicketSold
{
    public function __construct(public int $eventId)
    {
    }
}

// A fake mailer that reports each email to Lock Lab as a side effect, which a rollback cannot undo.
$app->instance('mail.manager', new class () {
    public function send(TicketSold $mail): void
    {
        echo "labkit: effect ticket for event {$mail->eventId}\n";
    }
});
Facade::setFacadeApplication($app);
