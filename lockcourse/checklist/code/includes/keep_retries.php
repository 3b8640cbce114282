<?php

use Symfony\Component\EventDispatcher\Attribute\AsEventListener;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Stamp\RedeliveryStamp;

/** Keeps a message's retries for real errors. Symfony registers it from its own file in src/. */
#[AsEventListener(priority: 150)] // Before Messenger's retry listener, which adds 1 to the count.
final class KeepRetries
{
    public const BUSY = 'The message is waiting for its turn.';

    public function __invoke(WorkerMessageFailedEvent $event): void
    {
        if ($event->getThrowable()->getPrevious()?->getMessage() === self::BUSY) {
            $retries = RedeliveryStamp::getRetryCountFromEnvelope($event->getEnvelope());
            $event->addStamps(new RedeliveryStamp($retries - 1));
        }
    }
}
