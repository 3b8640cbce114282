<?php
/** Fix: a conditional UPDATE claims the refund, in the same transaction as the credit. */
use Doctrine\DBAL\Connection;
use Symfony\Component\Messenger\Attribute\AsMessageHandler;

#[AsMessageHandler]
final class RefundOnceHandler
{
    public function __construct(private Connection $db)
    {
    }

    public function __invoke(Refund $message): void
    {
        if ($this->db->isTransactionActive()) { // After a nested deadlock, later messages would autocommit.
            throw new \LogicException('Use a bus without the doctrine_transaction middleware.');
        }
        $this->db->transactional(function () use ($message): void {
            $first = $this->db->executeStatement(
                'UPDATE orders SET refunded = 1 WHERE id = ? AND refunded = 0', [$message->orderId],
            );
            if ($first) {
                $this->db->executeStatement(
                    'UPDATE customers SET credit = credit + 30
                     WHERE id = (SELECT customer_id FROM orders WHERE id = ?)', [$message->orderId],
                );
            }
        });
    }
}
