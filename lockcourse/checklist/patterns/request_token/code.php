<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

/**
 * $payload is the action and its input. Leave out a card's token, and anything else that may
 * differ on a retry, or that retry is refused. Use 0 as a guest's $userId.
 *
 * $work writes through the same connection and returns a small JSON value, such as the new
 * order's ID. To reject the request, it throws or returns false.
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
function submitOnce(\PDO $db, int $userId, string $token, string $payload, callable $work): mixed
{
    if (strlen($token) < 16 || strlen($token) > 64) {
        throw new \InvalidArgumentException('The request token must have 16 to 64 bytes.');
    }
    $hash = hash('sha256', $payload);
    // transaction() commits at the end, or rolls back on an error.
    return transaction($db, function () use ($db, $userId, $token, $hash, $work) {
        $db->prepare( // A duplicate waits here until the first request has committed.
            'INSERT INTO request_tokens (user_id, token, payload_hash) VALUES (?, ?, ?)'
            // if mysql mariadb
            . ' ON DUPLICATE KEY UPDATE token = token'
            // else
            . ' ON CONFLICT (user_id, token) DO NOTHING'
            // endif
        )->execute([$userId, $token, $hash]); // The hash covers the submitted fields.
        // Reads the token's row, and throws if its hash differs.
        $result = storedResult($db, $userId, $token, $hash);
        if ($result === null) { // Only the first request gets here.
            $result = json_encode($work(), JSON_THROW_ON_ERROR); // Saves your record.
            if ($result === 'false') {
                throw new \RuntimeException('The request was rejected.');
            }
            $db->prepare('UPDATE request_tokens SET result = ? WHERE user_id = ? AND token = ?')
                ->execute([$result, $userId, $token]);
        }
        return json_decode($result, true, flags: JSON_THROW_ON_ERROR);
    });
}

/** Call this when you render the form, not when it is submitted. */
function newRequestToken(): string
{
    return bin2hex(random_bytes(16));
}

// supporting code

function storedResult(\PDO $db, int $userId, string $token, string $hash): ?string
{
    $select = $db->prepare(
        'SELECT payload_hash, result FROM request_tokens WHERE user_id = ? AND token = ?'
        // if mysql mariadb
        . ' FOR UPDATE'
        // endif
    );
    $select->execute([$userId, $token]);
    $request = $select->fetchObject();
    if ($request->payload_hash !== $hash) {
        throw new \InvalidArgumentException('This token was already used with different data.');
    }
    return $request->result;
}
