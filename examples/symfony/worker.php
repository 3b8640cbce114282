<?php
/**
 * Handles one message, as messenger:consume does: php worker.php RefundHandler
 *
 * To check your own handler, boot the kernel and get the handler from the service container:
 *
 *     require 'vendor/autoload.php';
 *     $kernel = new App\Kernel('test', false);
 *     $kernel->boot();
 *     $kernel->getContainer()->get('test.service_container')->get(App\MessageHandler\RefundHandler::class)(...);
 */
use Doctrine\DBAL\DriverManager;
use Doctrine\DBAL\Tools\DsnParser;
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Handler\HandlersLocator;
use Symfony\Component\Messenger\MessageBus;
use Symfony\Component\Messenger\Middleware\HandleMessageMiddleware;

foreach (explode(',', getenv('AUTOLOAD') ?: 'vendor/autoload.php') as $file) {
    require $file;
}
require __DIR__ . "/{$argv[1]}.php";

final class Refund
{
    public function __construct(public int $orderId)
    {
    }
}

$redis = new \Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.5);
$params = (new DsnParser(['mysql' => 'pdo_mysql']))->parse(getenv('DATABASE_URL'));
$db = DriverManager::getConnection($params);

$handler = new $argv[1]($db, new LockFactory(new RedisStore($redis, initialTtl: 30)));
$bus = new MessageBus([new HandleMessageMiddleware(new HandlersLocator([Refund::class => [$handler]]))]);
$bus->dispatch(new Refund(42));
