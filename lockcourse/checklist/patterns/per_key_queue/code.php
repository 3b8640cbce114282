<?php

require_once __DIR__ . '/../../code/includes/call_or_throw.php';
require_once __DIR__ . '/../../code/includes/transaction.php';

// A job that fails this often blocks its key for good, so alert on old jobs. To run one again,
// set its failures and retry_at to 0.
const MAX_JOB_FAILURES = 7; // The attempts span an hour.

/** Safe to repeat, and to call in your transaction. $sequence counts from 1 for each key. */
function enqueueJob(
    \PDO $db,
    string $key,
    string $operationId,
    string $payload,
    int $sequence = 0,
): void {
    // {{existing_sequences}}
    // if mysql mariadb
    $db->prepare(
        'INSERT INTO queued_jobs (operation_id, queue_key, sequence_number, payload)'
        . ' VALUES (?, ?, ?, ?) ON DUPLICATE KEY UPDATE operation_id = operation_id'
    )->execute([$operationId, $key, $sequence, $payload]);
    // else
    $db->prepare(
        'INSERT INTO queued_jobs (operation_id, queue_key, sequence_number, payload)'
        . ' VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING'
    )->execute([$operationId, $key, $sequence, $payload]);
    // endif
}

/** Run this on a schedule. A job that fails holds up only its own key. */
function runPendingJobs(\PDO $db, callable $process): void
{
    $query = $db->query('SELECT DISTINCT queue_key FROM queued_jobs WHERE done = 0');
    $keys = $query->fetchAll(\PDO::FETCH_COLUMN);
    while (($key = array_shift($keys)) !== null) {
        try {
            if (runNextJob($db, $key, $process)) {
                $keys[] = $key;
            }
        } catch (\Throwable $error) {
            $firstError ??= $error;
        }
    }
    if (isset($firstError)) {
        throw $firstError;
    }
}

/** Returns false if no job of this key can run now. $process runs in the transaction. */
function runNextJob(\PDO $db, string $key, callable $process): bool
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    createQueue($db, $key);
    try {
        return transaction($db, function () use ($db, $key, $process, &$job) {
            // if sqlite
            $query = $db->prepare( // Lock the key's row.
                'UPDATE job_queues SET last_sequence = last_sequence WHERE queue_key = ?'
                . ' RETURNING last_sequence'
            );
            // else
            $query = $db->prepare( // Lock the key's row.
                'SELECT last_sequence FROM job_queues WHERE queue_key = ? FOR UPDATE SKIP LOCKED'
            );
            // endif
            $query->execute([$key]);
            if (($last = $query->fetchColumn()) === false) {
                return false; // Another worker has this key. The jobs stay queued.
            }
            $query = $db->prepare( // Take its first unfinished job.
                'SELECT * FROM queued_jobs WHERE done = 0 AND queue_key = ?'
                . ' ORDER BY sequence_number, id LIMIT 1'
            );
            $query->execute([$key]);
            $job = $query->fetch(\PDO::FETCH_OBJ);
            if (!$job || $job->sequence_number > $last + 1 // An earlier job has not arrived yet.
                || $job->retry_at > time() || $job->failures >= MAX_JOB_FAILURES) {
                return false;
            }
            // A crash restarts the job, so send its operation ID as the idempotency key of any
            // API call.
            // if mysql mariadb
            // {{lock_parents}}
            // endif
            callOrThrow($process, $job->payload, $job->operation_id); // Your job.
            $db->prepare('UPDATE queued_jobs SET done = 1 WHERE id = ?')->execute([$job->id]);
            $db->prepare('UPDATE job_queues SET last_sequence = ? WHERE queue_key = ?')
                ->execute([max($last, $job->sequence_number), $key]);
            return true;
        });
    } catch (\Throwable $error) {
        if ($job) {
            $db->prepare('UPDATE queued_jobs SET failures = ?, retry_at = ? WHERE id = ?')
                ->execute([$job->failures + 1, time() + 60 * 2 ** $job->failures, $job->id]);
        }
        throw $error;
    }
}

// supporting code

/** The read comes first because the insert could wait for a running job. */
function createQueue(\PDO $db, string $key): void
{
    $query = $db->prepare('SELECT 1 FROM job_queues WHERE queue_key = ?');
    $query->execute([$key]);
    if (!$query->fetchAll(\PDO::FETCH_NUM)) {
        // if mysql mariadb
        $db->prepare(
            'INSERT INTO job_queues (queue_key) VALUES (?)'
            . ' ON DUPLICATE KEY UPDATE queue_key = queue_key'
        )->execute([$key]);
        // else
        $db->prepare('INSERT INTO job_queues (queue_key) VALUES (?) ON CONFLICT DO NOTHING')
            ->execute([$key]);
        // endif
    }
}
