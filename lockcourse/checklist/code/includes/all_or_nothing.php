<?php

use Doctrine\ORM\EntityManagerInterface;

/** A transaction or a savepoint. Unlike DBAL's, it lets a caller retry after a deadlock. */
function allOrNothing(EntityManagerInterface $em, \Closure $work): mixed
{
    $db = $em->getConnection();
    $savepoint = $db->isTransactionActive() ? 'once_' . bin2hex(random_bytes(8)) : null;
    $savepoint ? $db->createSavepoint($savepoint) : $db->beginTransaction();
    if (!$db->getNativeConnection()->inTransaction()) { // Doctrine has missed a deadlock.
        $em->close();
        $db->close();
        throw new \RuntimeException('The transaction was rolled back. Retry all of it.');
    }
    $level = $db->getTransactionNestingLevel();
    try {
        $result = $work();
        $savepoint ? $db->releaseSavepoint($savepoint) : $db->commit();
        return $result;
    } catch (\Throwable $error) {
        try {
            if ($db->getTransactionNestingLevel() > $level) { // A deadlock in flush().
                $db->close(); // Resets the level. The next query reconnects.
            } else {
                $savepoint ? $db->rollbackSavepoint($savepoint) : $db->rollBack();
            }
        } catch (\Doctrine\DBAL\Exception) {
            // The server has already rolled back the whole transaction.
        }
        throw $error;
    }
}
