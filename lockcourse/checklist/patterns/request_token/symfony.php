<?php

use Doctrine\ORM\EntityManagerInterface;

// if mysql mariadb
require_once __DIR__ . '/../../code/includes/wrap_in_transaction.php';
// endif

/**
 * $payload is the action and its input, as JSON. Leave out a card's token, and anything else
 * that may differ on a retry, or that retry is refused. Use 0 as a guest's $userId.
 *
 * $work persists your entity, calls flush() to generate its ID, and returns that ID.
 * It must refresh() an entity that you loaded earlier before changing it.
 * To reject the request, it throws. Any rollback closes the entity manager.
 *
 * {{once_in_callback}}
// if mysql mariadb
// if companion
 * {{lock_parents}}
// else
 * {{lock_parents}}
// endif
// endif
 */
function submitOnce(
    EntityManagerInterface $em, int $userId, string $token, string $payload, callable $work,
): mixed {
    if (strlen($token) < 16 || strlen($token) > 64) {
        throw new \InvalidArgumentException('The request token must have 16 to 64 bytes.');
    }
    $db = $em->getConnection();
    if ($db->isTransactionActive()) { // As with the doctrine_transaction middleware.
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $key = ['user_id' => $userId, 'token' => $token];
    $hash = hash('sha256', $payload);
    return $em->wrapInTransaction(function () use ($db, $key, $hash, $work) {
        $db->executeStatement( // A duplicate waits here until the first request commits.
            // if mysql mariadb
            'INSERT INTO request_tokens (user_id, token, payload_hash)
             VALUES (:user_id, :token, :hash) ON DUPLICATE KEY UPDATE token = token',
            // else
            'INSERT INTO request_tokens (user_id, token, payload_hash)
             VALUES (:user_id, :token, :hash) ON CONFLICT (user_id, token) DO NOTHING',
            // endif
            $key + ['hash' => $hash],
        );
        $row = $db->fetchAssociative(
            // if mysql mariadb
            'SELECT payload_hash, result FROM request_tokens
             WHERE user_id = :user_id AND token = :token FOR UPDATE',
            // else
            'SELECT payload_hash, result FROM request_tokens
             WHERE user_id = :user_id AND token = :token',
            // endif
            $key,
        );
        if ($row['payload_hash'] !== $hash) {
            throw new \InvalidArgumentException('This token was used with different data.');
        }
        if ($row['result'] === null) { // Only the first request gets here.
            $row['result'] = json_encode($work(), JSON_THROW_ON_ERROR);
            if ($row['result'] === 'false') {
                throw new \RuntimeException('The request was rejected.');
            }
            $db->update('request_tokens', ['result' => $row['result']], $key);
        }
        return json_decode($row['result'], true, flags: JSON_THROW_ON_ERROR);
    });
}

/** Call this when you render the form, not when it is submitted. */
function newRequestToken(): string
{
    return bin2hex(random_bytes(16));
}
