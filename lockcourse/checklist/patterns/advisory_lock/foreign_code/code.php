<?php

// if laravel
require_once __DIR__ . '/../../../code/includes/on_this_connection.php';

// endif
const WAIT_SECONDS = 10;

/** Returns false if the order was already completed. $orders wraps the framework's calls. */
function completeOnce(\PDO $db, object $orders, int $orderId): bool
{
    // if laravel
    $inTest = app()->runningUnitTests() && DB::transactionLevel() === 1; // RefreshDatabase
    throw_if($db->inTransaction() && !$inTest, 'Do not call this inside a transaction.');
    // else
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    // endif
    // if postgresql
    $acquire = $db->prepare('SELECT pg_try_advisory_lock(hashtextextended(?, 0))');
    $release = $db->prepare('SELECT pg_advisory_unlock(hashtextextended(?, 0))');
    // else
    // Lock names are server-wide, and MySQL limits them to 64 characters.
    $acquire = $db->prepare("SELECT GET_LOCK(SHA2(CONCAT(DATABASE(), ':', ?), 256), 0)");
    $release = $db->prepare("SELECT RELEASE_LOCK(SHA2(CONCAT(DATABASE(), ':', ?), 256))");
    // endif
    $deadline = microtime(true) + WAIT_SECONDS;
    while ($acquire->execute(["order:$orderId"]) && !$acquire->fetchColumn()) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException("Order $orderId is still locked. Retry later.");
        }
        usleep(random_int(100_000, 300_000));
    }
    try {
        // if laravel
        // onThisConnection() forbids reconnecting, which would lose the lock.
        return onThisConnection($db, fn () => completeIfNeeded($orders, $orderId));
        // else
        return completeIfNeeded($orders, $orderId);
        // endif
    } finally {
        $release->execute(["order:$orderId"]);
    }
}

function completeIfNeeded(object $orders, int $orderId): bool
{
    if ($orders->reload($orderId) === false) { // Bypass every cache: a copy may be outdated.
        throw new \RuntimeException("Order $orderId could not be loaded.");
    }
    if ($orders->isCompleted($orderId)) { // Must include later statuses: shipped, refunded.
        return false;
    }
    if ($orders->complete($orderId) === false) { // The framework's code, with its commits.
        throw new \RuntimeException("Order $orderId could not be completed.");
    }
    return true;
}
