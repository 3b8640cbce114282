<?php

// An application whose Messenger worker keeps one real connection for all its messages.

use Doctrine\{DBAL, ORM};
use Harness\{Locator, Queue};
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger;
use Symfony\Component\Messenger\{Envelope, Middleware};

require_once 'Doctrine/ORM/autoload.php';
require_once __DIR__ . '/../harness/messenger.php';

#[ORM\Mapping\Entity, ORM\Mapping\Table('orders'), ORM\Mapping\HasLifecycleCallbacks]
class Order
{
    #[ORM\Mapping\Id, ORM\Mapping\GeneratedValue, ORM\Mapping\Column]
    public int $id;

    public function __construct(#[ORM\Mapping\Column] public int $message)
    {
    }

    /** Runs inside flush(). */
    #[ORM\Mapping\PostPersist]
    public function inserted(): void
    {
        failOnce();
    }
}

/** The server rolls back and reports a lock error, as in harness/rollbacks.py. */
function failOnce(): void
{
    static $calls = 0;
    if (++$calls === 1) {
        $GLOBALS['db']->executeStatement($GLOBALS['argv'][2]);
    }
}

function saveOrder(int $message): void
{
    $GLOBALS['em']->persist(new Order($message));
    $GLOBALS['em']->flush();
}

/** Like Symfony's service reset, this keeps the connection. */
function resetManager(): void
{
    $config = new ORM\Configuration();
    $config->setMetadataDriverImpl(new ORM\Mapping\Driver\AttributeDriver([]));
    if (method_exists($config, 'enableNativeLazyObjects')) {
        $config->enableNativeLazyObjects(true);
    } else {
        $config->setProxyDir(sys_get_temp_dir());
        $config->setProxyNamespace('Proxies');
    }
    $GLOBALS['em'] = new ORM\EntityManager($GLOBALS['db'], $config);
}

/** Stands for doctrine_transaction: all of a message's handlers share one transaction. */
class InTransaction implements Middleware\MiddlewareInterface
{
    public function handle(Envelope $envelope, Middleware\StackInterface $stack): Envelope
    {
        return $GLOBALS['em']->wrapInTransaction(fn () => $stack->next()->handle($envelope, $stack));
    }
}

/** Handles messages 1 to 3, with Messenger's three retries. */
function work(array $handlers, array $middleware = [new InTransaction()]): void
{
    [$queue, $events] = [new Queue(), new EventDispatcher()];
    if (class_exists($listener = App\EventListener\CloseLostTransaction::class)) {
        foreach ((new ReflectionClass($listener))->getAttributes() as $attribute) {
            $tag = $attribute->newInstance();
            $events->addListener($tag->event, new $listener($GLOBALS['db']), $tag->priority);
        }
    }
    $events->addSubscriber(new Messenger\EventListener\SendFailedMessageForRetryListener(
        new Locator($queue),
        new Locator(new Messenger\Retry\MultiplierRetryStrategy(3)),
    ));
    $events->addListener(
        Messenger\Event\WorkerRunningEvent::class,
        fn ($event) => $event->isWorkerIdle() ? $event->getWorker()->stop() : resetManager(),
    );
    foreach ($handlers as $index => $handler) { // Messenger tells handlers apart by name.
        $handlers[$index] = new Messenger\Handler\HandlerDescriptor($handler, ['alias' => "h$index"]);
    }
    $locator = new Messenger\Handler\HandlersLocator(['*' => $handlers]);
    $bus = new Messenger\MessageBus([...$middleware, new Middleware\HandleMessageMiddleware($locator)]);
    foreach ([1, 2, 3] as $id) {
        $queue->send(new Envelope((object) ['id' => $id]));
    }
    (new Messenger\Worker(['jobs' => $queue], $bus, $events))->run(['sleep' => 0]);
}

$db = DBAL\DriverManager::getConnection(['driver' => 'pdo_mysql'] + json_decode($argv[1], true));
resetManager();
