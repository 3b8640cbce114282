<?php

// Messenger's own worker and listeners, on queues in memory that record a delay and skip it.

namespace Harness;

use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger;
use Symfony\Component\Messenger\{Envelope, EventListener, Stamp\DelayStamp};

require_once 'Symfony/Component/EventDispatcher/autoload.php';
require_once 'Symfony/Component/Messenger/autoload.php';
require_once 'Symfony/Contracts/Service/autoload.php';

final class Queue extends Messenger\Transport\InMemory\InMemoryTransport
{
    public array $delays = [];

    public function send(Envelope $envelope): Envelope
    {
        if ($stamp = $envelope->last(DelayStamp::class)) {
            $this->delays[] = $stamp->getDelay() / 1000;
        }
        return parent::send($envelope->withoutAll(DelayStamp::class));
    }
}

final class Locator implements \Psr\Container\ContainerInterface
{
    public function __construct(private object $service)
    {
    }

    public function get(string $id): mixed
    {
        return $this->service;
    }

    public function has(string $id): bool
    {
        return true;
    }
}

/** Handles one message with FrameworkBundle's default retries, and a failure transport. */
function consume(callable $handler, ?object $listener, int $delay = 1000, array $fields = []): array
{
    $queue = new Queue(new Messenger\Transport\Serialization\PhpSerializer());
    [$failed, $events] = [new Queue(), new EventDispatcher()];
    $retries = new Locator(new Messenger\Retry\MultiplierRetryStrategy(3, $delay, 2));
    if ($listener) { // As autoconfiguration registers it.
        $class = new \ReflectionClass($listener);
        $event = $class->getMethod('__invoke')->getParameters()[0]->getType()->getName();
        $events->addListener($event, $listener, $class->getAttributes()[0]->newInstance()->priority);
    }
    $events->addSubscriber(
        new EventListener\SendFailedMessageForRetryListener(new Locator($queue), $retries),
    );
    $events->addSubscriber(
        new EventListener\SendFailedMessageToFailureTransportListener(new Locator($failed)),
    );
    $events->addListener(
        Messenger\Event\WorkerRunningEvent::class,
        fn ($event) => $event->isWorkerIdle() && $event->getWorker()->stop(),
    );
    $handlers = new Messenger\Handler\HandlersLocator(['*' => [$handler]]);
    $bus = new Messenger\MessageBus([new Messenger\Middleware\HandleMessageMiddleware($handlers)]);
    $queue->send(new Envelope((object) $fields));
    (new Messenger\Worker(['jobs' => $queue], $bus, $events))->run(['sleep' => 0]);
    return ['delays' => $queue->delays, 'kept' => count($failed->getSent())];
}
