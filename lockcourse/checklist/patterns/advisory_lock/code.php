<?php

// if laravel
require_once __DIR__ . '/../../code/includes/on_this_connection.php';

// endif
// if wait
const WAIT_SECONDS = 10;
// elif requeue
const RETRY_SECONDS = 15;
// endif

// if laravel
/**
// if requeue
 * In handle(): runLocked(connectedPdo(), "account:$id", fn () => $this->sync($id), $this);
// else
 * For example: runLocked(connectedPdo(), "account:$id", fn () => $this->sync($id));
// endif
 * Returns true if $work ran. It must skip anything already done, and may use Eloquent.
 */
// else
/** Returns true if $work ran. It must skip anything already done, and commit through $db. */
// endif
function runLocked(
    \PDO $db,
    string $name,
    callable $work,
    // if requeue
    object $job,
    // endif
): bool {
    // if laravel
    $inTest = app()->runningUnitTests() && DB::transactionLevel() === 1; // RefreshDatabase
    throw_if($db->inTransaction() && !$inTest, 'Do not call this inside a transaction.');
    // else
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    // endif
    // if wait
    $deadline = microtime(true) + WAIT_SECONDS;
    while (!tryAdvisoryLock($db, $name)) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException("$name is still locked.");
        }
        usleep(random_int(100_000, 300_000));
    }
    // else
    if (!tryAdvisoryLock($db, $name)) {
        // if requeue
        // if laravel
        $job->release(RETRY_SECONDS); // Keep the message, because the holder may crash.
        // else
        $job->requeue(RETRY_SECONDS); // Keep the message, because the holder may crash.
        // endif
        // endif
        return false;
    }
    // endif
    try {
        // if laravel
        if (onThisConnection($db, $work) === false) { // Runs your code, and forbids reconnecting.
            throw new \RuntimeException("The work on $name failed.");
        }
        // else
        if ($work() === false) { // Your code, from its first read to its last commit.
            throw new \RuntimeException("The work on $name failed.");
        }
        // endif
    } finally {
        releaseAdvisoryLock($db, $name); // On the connection that acquired it.
    }
    // if requeue
    // if laravel
    $job->delete();
    // else
    $job->acknowledge();
    // endif
    // endif
    return true;
}

/** Returns false if another connection holds the lock. */
function tryAdvisoryLock(\PDO $db, string $name): bool
{
    // if mysql mariadb
    // Lock names are server-wide, and MySQL limits them to 64 characters.
    // endif
    // if postgresql
    $query = $db->prepare('SELECT pg_try_advisory_lock(hashtextextended(?, 0))');
    $query->execute([$name]);
    // else
    $query = $db->prepare("SELECT GET_LOCK(SHA2(CONCAT(DATABASE(), ':', ?), 256), 0)");
    $query->execute([$name]);
    // endif
    return (bool) $query->fetchColumn();
}

// supporting code
/** An open transaction is rolled back, because a later commit would be unprotected. */
function releaseAdvisoryLock(\PDO $db, string $name): void
{
    // if laravel
    $inTest = app()->runningUnitTests() && DB::transactionLevel() === 1; // RefreshDatabase
    $uncommitted = $db->inTransaction() && !$inTest;
    // else
    $uncommitted = $db->inTransaction();
    // endif
    if ($uncommitted) {
        // if laravel
        DB::rollBack(0);
        // elif symfony
        $doctrine = pdoOwners()[$db];
        $doctrine->manager?->close(); // Its entities would keep the changes.
        while ($doctrine->connection->isTransactionActive()) {
            $doctrine->connection->rollBack();
        }
        // else
        $db->rollBack();
        // endif
    }
    // if postgresql
    $db->prepare('SELECT pg_advisory_unlock(hashtextextended(?, 0))')->execute([$name]);
    // else
    $db->prepare("SELECT RELEASE_LOCK(SHA2(CONCAT(DATABASE(), ':', ?), 256))")->execute([$name]);
    // endif
    if ($uncommitted) {
        throw new \RuntimeException('The work did not commit, so it was rolled back.');
    }
}
