<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

/**
 * Call this in an endless loop that logs exceptions and continues.
 * It returns false if no task is available. `done` stands for your own status column. $process
 * must write through $db.
 *
 * A task stops for good after 8 failures in 18 hours, so alert on those rows. To run one again,
 * set its failures and retry_at to 0.
 */
function processNextTask(\PDO $db, callable $process): bool
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    // if mysql mariadb
    // Avoid gap locks, which block inserts and can deadlock the workers.
    $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    // endif
    $taskId = null;
    try {
        return transaction($db, function () use ($db, $process, &$taskId, &$failures) {
            // if sqlite
            $query = $db->prepare(
                'UPDATE tasks SET done = 1 WHERE id = (SELECT id FROM tasks WHERE done = 0'
                . ' AND deleted_at IS NULL AND failures < 8 AND retry_at <= ?'
                . ' ORDER BY failures, id LIMIT 1) RETURNING id, payload, failures'
            );
            // else
            $query = $db->prepare(
                'SELECT id, payload, failures FROM tasks WHERE done = 0 AND deleted_at IS NULL'
                . ' AND failures < 8 AND retry_at <= ?'
                . ' ORDER BY failures, id LIMIT 1 FOR UPDATE SKIP LOCKED'
            );
            // endif
            $query->execute([time()]);
            $tasks = $query->fetchAll(\PDO::FETCH_NUM);
            if (!$tasks) {
                return false;
            }
            [$taskId, $payload, $failures] = $tasks[0];
            // Only the task is locked, so change a row that tasks share in SQL, or lock it
            // before you read it.
            // if mysql mariadb
            // {{lock_parents}}
            // endif
            // {{send_after_commit}}
            if ($process($payload) === false) { // Your changes, on the same connection.
                throw new \RuntimeException("Task $taskId failed.");
            }
            // if mysql mariadb postgresql
            $db->prepare('UPDATE tasks SET done = 1, failures = 0 WHERE id = ?')
                ->execute([$taskId]);
            // else
            $db->prepare('UPDATE tasks SET failures = 0 WHERE id = ?')->execute([$taskId]);
            // endif
            return true;
        });
    } catch (\Throwable $error) {
        if ($taskId !== null) {
            $db->prepare('UPDATE tasks SET failures = ?, retry_at = ? WHERE id = ?')
                ->execute([$failures + 1, time() + 60 * 3 ** $failures, $taskId]);
        }
        throw $error;
    }
}
