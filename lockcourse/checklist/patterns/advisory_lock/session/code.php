<?php

// if laravel
use Illuminate\Support\Facades\DB;

// endif
const WAIT_SECONDS = 30; // Longer than the slowest request.

/** $handleRequest loads the session, does the work, and saves the session before it returns. */
function withSessionLock(\PDO $db, string $sessionId, callable $handleRequest): mixed
{
    // if laravel
    $inTest = app()->runningUnitTests() && DB::transactionLevel() === 1; // RefreshDatabase
    throw_if($db->inTransaction() && !$inTest, 'Do not call this inside a transaction.');
    // else
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    // endif
    $name = hash('sha256', "session:$sessionId"); // Keeps the session ID out of query logs.
    $deadline = microtime(true) + WAIT_SECONDS;
    // if postgresql
    $acquire = $db->prepare('SELECT pg_try_advisory_lock(hashtextextended(?, 0))');
    $release = $db->prepare('SELECT pg_advisory_unlock(hashtextextended(?, 0))');
    // else
    $acquire = $db->prepare('SELECT GET_LOCK(?, 0)');
    $release = $db->prepare('SELECT RELEASE_LOCK(?)');
    // endif
    while ($acquire->execute([$name]) && !$acquire->fetchColumn()) {
        if (microtime(true) >= $deadline) {
            throw new \RuntimeException('Another request still holds the session. Retry later.');
        }
        usleep(random_int(20_000, 80_000));
    }
    try {
        return $handleRequest(); // From session_start() to session_write_close().
    } finally {
        $release->execute([$name]);
    }
}
