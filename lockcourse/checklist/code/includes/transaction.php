<?php

// if laravel
use Illuminate\Support\Facades\DB;

/**
 * Commits on success and rolls back on error. Throws if a transaction is already open.
 * $work may use $db, the query builder and Eloquent, on the default connection.
 */
function transaction(\PDO $db, callable $work): mixed
{
    if (DB::transactionLevel() > (app()->runningUnitTests() ? 1 : 0)) { // A test opens one.
        throw new \LogicException('Do not call this inside a transaction.');
    }
    return DB::transaction(function () use ($db, $work) {
        if ($db !== DB::getPdo()) { // Statements on $db would not be part of this transaction.
            throw new \RuntimeException('Laravel has another connection. Retry with that one.');
        }
        return $work();
    });
}
// elif symfony
// if mysql mariadb
use Doctrine\DBAL\Exception\DriverException;
// endif

require_once __DIR__ . '/../includes/doctrine_entities.php';

/** Commits on success and rolls back on error. $work may use $db, DBAL and the entity manager. */
function transaction(\PDO $db, callable $work): mixed
{
    $connection = pdoOwners()[$db]->connection ?? null;
    if ($db !== $connection?->getNativeConnection()) { // Also after Doctrine has reconnected.
        throw new \RuntimeException('Pass a new doctrinePdo($entityManager) as $db.');
    }
    if ($connection->isTransactionActive()) { // As with the doctrine_transaction middleware.
        throw new \LogicException('Do not call this inside a transaction.');
    }
    try {
        $commit = fn () => $connection->transactional(fn () => runAndFlush($db, $work));
        return guardEntities($db, $commit);
    } catch (\Throwable $error) {
        if ($connection->isTransactionActive()) { // A deadlock has removed Doctrine's savepoint.
            $connection->close();
            // if mysql mariadb
            for ($cause = $error; $cause; $cause = $cause->getPrevious()) {
                $error = $cause instanceof DriverException ? $cause : $error; // The first failure.
            }
            // endif
        }
        throw $error;
    }
}
// else
/**
 * Commits on success and rolls back on error. Throws if a transaction is already open.
 * $db must use PDO::ERRMODE_EXCEPTION (the default in PHP 8), or failed work would be committed.
 */
function transaction(\PDO $db, callable $work): mixed
{
    $db->beginTransaction();
    try {
        $result = $work();
        $db->commit();
        return $result;
    } catch (\Throwable $error) {
        if ($db->inTransaction()) {
            $db->rollBack();
        }
        throw $error;
    }
}
// endif
