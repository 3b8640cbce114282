<?php

require_once __DIR__ . '/../../../code/includes/call_or_throw.php';
require_once __DIR__ . '/../../../code/includes/transaction.php';

const CLAIM_SECONDS = 300; // Longer than the slowest task. It doubles with each attempt.
// After this many attempts, in about 75 minutes, a row stops for good, even a recurring one. So
// alert on those rows. If its call did not take effect, restart one with attempts = 0.
const MAX_ATTEMPTS = 5;
// The database's clock, in seconds, so that all workers agree on the time.
// if postgresql
const TASK_NOW = 'FLOOR(EXTRACT(EPOCH FROM now()))::bigint';
// elif sqlite
const TASK_NOW = 'unixepoch()'; // Requires SQLite 3.38.
// else
const TASK_NOW = 'UNIX_TIMESTAMP()';
// endif

/** Returns the task's ID, its payload, the attempt's number and the fencing token. */
function claimNextTask(\PDO $db): ?array
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    // if mysql mariadb
    // Avoid gap locks, which block inserts and can deadlock the workers.
    $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    // endif
    return transaction($db, function () use ($db) {
        // if sqlite
        $tasks = $db->query(
            'UPDATE tasks SET attempts = attempts + 1, claim_token = claim_token + 1,'
            . ' claimed_until = ' . TASK_NOW
            . ' + (' . CLAIM_SECONDS . ' << attempts) WHERE id = (SELECT id FROM tasks'
            . ' WHERE done = 0 AND claimed_until <= ' . TASK_NOW . ' AND attempts < ' . MAX_ATTEMPTS
            . ' AND deleted_at IS NULL ORDER BY claimed_until, id LIMIT 1)'
            . ' RETURNING id, payload, attempts, claim_token'
        )->fetchAll(\PDO::FETCH_NUM);
        // else
        $tasks = $db->query(
            'SELECT id, payload, attempts + 1, claim_token + 1 FROM tasks'
            . ' WHERE done = 0 AND deleted_at IS NULL'
            . ' AND claimed_until <= ' . TASK_NOW . ' AND attempts < ' . MAX_ATTEMPTS
            . ' ORDER BY claimed_until, id LIMIT 1 FOR UPDATE SKIP LOCKED'
        )->fetchAll(\PDO::FETCH_NUM);
        if ($tasks) {
            [$taskId, , $attempt, $token] = $tasks[0];
            $db->prepare('UPDATE tasks SET attempts = ?, claim_token = ?,'
                . ' claimed_until = ' . TASK_NOW . ' + ? WHERE id = ?')
                ->execute([$attempt, $token, CLAIM_SECONDS * 2 ** ($attempt - 1), $taskId]);
        }
        // endif
        return $tasks[0] ?? null;
    });
}

/**
 * Call this in an endless loop that logs exceptions and continues.
 * It returns false if no row is available. `done` stands for your own status column.
 *
 * $work may return a string or array. It fails by throwing, or by returning false or a failed
 * response. It must time out before CLAIM_SECONDS.
 * It can run twice, so change the database only in $save. That receives the result or else
 * true, and must write through $db.
 *
 * A claimed row still looks pending. So cancel or restart a row in one UPDATE that sets its
 * status, zeroes attempts and claimed_until, and requires claimed_until to have passed. If no
 * row matches, tell the user that it is running or will be retried.
 */
function runNextTask(\PDO $db, callable $work, callable $save): bool
{
    if (!($task = claimNextTask($db))) {
        return false;
    }
    [$taskId, $payload, $attempt, $token] = $task;
    $result = $work($taskId, $payload); // The claim has committed. No transaction is open.
    if (!is_string($result) && !is_array($result)) {
        callOrThrow(fn () => $result);
        $result = true;
    }
    transaction($db, function () use ($db, $taskId, $attempt, $token, $save, $result) {
        // Reset the claim, in case you make the task pending again.
        $finish = $db->prepare('UPDATE tasks SET done = 1, attempts = 0, claimed_until = 0'
            . ' WHERE id = ? AND attempts = ? AND claim_token = ?');
        $finish->execute([$taskId, $attempt, $token]);
        // $save stores the result, unless another worker has claimed the task since.
        // The claim covers only this row, so lock any shared row before you read it.
        // if mysql mariadb
        // {{lock_parents}}
        // endif
        if ($finish->rowCount() === 1 && $save($taskId, $result) === false) {
            throw new \RuntimeException("The result of task $taskId was not saved.");
        }
    });
    return true;
}
