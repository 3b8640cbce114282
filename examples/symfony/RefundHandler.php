<?php
/** Refunds an order. The lock is meant to prevent a second refund if the message is redelivered. */
use Doctrine\DBAL\Connection;
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Messenger\Attribute\AsMessageHandler;
use Symfony\Component\Messenger\Exception\RecoverableMessageHandlingException;

#[AsMessageHandler]
final class RefundHandler
{
    public function __construct(private Connection $db, private LockFactory $locks)
    {
    }

    public function __invoke(Refund $message): void
    {
        $order = $this->db->fetchAssociative('SELECT * FROM orders WHERE id = ?', [$message->orderId]);
        if ($order['refunded']) {
            return;
        }
        $lock = $this->locks->createLock("refund-{$message->orderId}", 30);
        if (!$lock->acquire()) {
            throw new RecoverableMessageHandlingException('Refund in progress.'); // Messenger retries
        }
        // Bug: $order was read before acquiring the lock, so another worker may have refunded it.
        $this->db->executeStatement(
            'UPDATE customers SET credit = credit + 30 WHERE id = ?', [$order['customer_id']],
        );
        $this->db->executeStatement('UPDATE orders SET refunded = 1 WHERE id = ?', [$message->orderId]);
        $lock->release();
    }
}
