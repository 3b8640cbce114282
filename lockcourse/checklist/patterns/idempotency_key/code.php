<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

const RETRY_WINDOW_SECONDS = 82800; // 23 hours. The provider must remember keys for longer.
const RESUME_AFTER_SECONDS = 300; // Longer than the timeout of $send.

/**
 * Returns the result, and whether this caller was the one that recorded it.
 *
 * $send($key, $request) returns the final outcome as a string, even a decline, or else throws.
 * $onResult($result) makes your own changes on $db. They commit with the result.
 */
function callOnce(
    \PDO $db,
    string $operationId,
    string $request,
    callable $send,
    callable $onResult,
): array {
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $call = recordCall($db, $operationId, $request);
    if ($call->result !== null) {
        return ['result' => $call->result, 'first' => false];
    }
    if (time() - $call->created_at > RETRY_WINDOW_SECONDS) {
        throw new \RuntimeException(
            "The key $operationId may have expired. Check with the provider."
        );
    }
    // begin excerpt
    $result = $send($operationId, $request); // Every retry sends the same key.
    if (!is_string($result)) {
        throw new \TypeError('$send must return the outcome as a string.');
    }
    return transaction($db, function () use ($db, $operationId, $result, $onResult) {
        $update = $db->prepare(
            'UPDATE api_calls SET result = ? WHERE operation_id = ? AND result IS NULL'
        );
        $update->execute([$result, $operationId]);
        $first = $update->rowCount() === 1;
        if ($first) {
            $onResult($result); // Only one caller commits the local changes.
        }
        return ['result' => $result, 'first' => $first];
    });
    // end excerpt
}

/** Stores the request before it is sent, so that it can be resumed after a crash. */
function recordCall(\PDO $db, string $operationId, string $request): object
{
    $db->prepare(
        'INSERT INTO api_calls (operation_id, request, created_at) VALUES (?, ?, ?)'
        // if mysql mariadb
        . ' ON DUPLICATE KEY UPDATE operation_id = operation_id'
        // else
        . ' ON CONFLICT (operation_id) DO NOTHING'
        // endif
    )->execute([$operationId, $request, time()]);
    $select = $db->prepare('SELECT * FROM api_calls WHERE operation_id = ?');
    $select->execute([$operationId]);
    $call = $select->fetch(\PDO::FETCH_OBJ);
    if ($call->request !== $request) {
        throw new \DomainException("The key $operationId was used for a different request.");
    }
    return $call;
}

/** Returns [operation ID, request] pairs for a scheduled job to pass to callOnce(). */
function unfinishedCalls(\PDO $db): array
{
    return callsWithoutResult($db, time() - RETRY_WINDOW_SECONDS, time() - RESUME_AFTER_SECONDS);
}

/** Returns the calls whose keys may have expired, for a person to check with the provider. */
function expiredCalls(\PDO $db): array
{
    return callsWithoutResult($db, 0, time() - RETRY_WINDOW_SECONDS);
}

function callsWithoutResult(\PDO $db, int $from, int $until): array
{
    $select = $db->prepare(
        'SELECT operation_id, request FROM api_calls
         WHERE result IS NULL AND created_at >= ? AND created_at < ? ORDER BY created_at LIMIT 1000'
    );
    $select->execute([$from, $until]);
    return $select->fetchAll(\PDO::FETCH_NUM);
}
