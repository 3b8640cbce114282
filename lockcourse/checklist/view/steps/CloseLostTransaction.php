<?php

namespace App\EventListener;

use Doctrine\DBAL\Connection;
use Symfony\Component\EventDispatcher\Attribute\AsEventListener;
use Symfony\Component\Messenger\Event\WorkerMessageFailedEvent;
use Symfony\Component\Messenger\Event\WorkerMessageHandledEvent;

/** After a deadlock in flush(), later messages would autocommit (doctrine/dbal#4279). */
#[AsEventListener(WorkerMessageFailedEvent::class, priority: 300)] // Before the retry is sent.
#[AsEventListener(WorkerMessageHandledEvent::class, priority: 300)]
class CloseLostTransaction
{
    // This is the default connection. Repeat the check for any other that your handlers write to.
    public function __construct(private Connection $db) {}

    public function __invoke(): void
    {
        if ($this->db->isTransactionActive()) {
            try {
                $this->db->createSavepoint('still_open');
                $this->db->releaseSavepoint('still_open');
            } catch (\Doctrine\DBAL\Exception) { // The server has no transaction to lose.
                $this->db->close(); // The next query reconnects.
            }
        }
    }
}
