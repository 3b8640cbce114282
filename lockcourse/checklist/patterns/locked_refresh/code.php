<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

const EXPIRY_MARGIN_SECONDS = 60;

/**
 * $refresh($refreshToken) returns the provider's token response as an array, or throws.
 * $rejected is the access token that the API has just refused, if any.
 */
function getAccessToken(
    \PDO $db,
    int $accountId,
    callable $refresh,
    ?string $rejected = null,
): string {
    // A caller's rollback would discard the only valid refresh token.
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $select = 'SELECT * FROM oauth_tokens WHERE account_id = ?';
    $tokens = readTokens($db, $select, $accountId);
    if (isUsable($tokens, $rejected)) {
        return $tokens->access_token;
    }
    return transaction($db, function () use ($db, $select, $accountId, $refresh, $rejected) {
        // if sqlite
        $db->prepare('UPDATE oauth_tokens SET expires_at = expires_at WHERE account_id = ?')
            ->execute([$accountId]); // Acquires SQLite's write lock.
        $tokens = readTokens($db, $select, $accountId);
        // else
        $tokens = readTokens($db, "$select FOR UPDATE", $accountId); // Other workers wait here.
        // endif
        // A token is usable unless it is about to expire, or the API has just $rejected it.
        if (isUsable($tokens, $rejected)) {
            return $tokens->access_token; // Another worker refreshed it while we waited.
        }
        $requestedAt = time();
        $response = $refresh($tokens->refresh_token); // Your call to the provider.
        return saveTokens($db, $tokens, $response, $requestedAt); // Both tokens and the expiry.
    });
}

// supporting code
function readTokens(\PDO $db, string $select, int $accountId): object
{
    $statement = $db->prepare($select);
    $statement->execute([$accountId]);
    $rows = $statement->fetchAll(\PDO::FETCH_OBJ);
    // Check the table before the refresh, because a failed save would lose the new token.
    if (count($rows) !== 1) {
        throw new \RuntimeException("Account $accountId needs exactly one row of tokens.");
    }
    return $rows[0];
}

/** Dates need UTC in the application and the connection. Otherwise, use a BIGINT. */
function expiryOf(object $tokens): int
{
    $stored = $tokens->expires_at;
    $time = is_numeric($stored) ? (int) $stored : strtotime($stored ?? '');
    if ($time === false) { // NULL does not show which of the two the column can store.
        throw new \RuntimeException('expires_at must hold a date or a Unix time, even a past one.');
    }
    return $time;
}

function isUsable(object $tokens, ?string $rejected): bool
{
    return expiryOf($tokens) > time() + EXPIRY_MARGIN_SECONDS
        && $tokens->access_token !== $rejected;
}

function saveTokens(\PDO $db, object $old, mixed $response, int $requestedAt): string
{
    $response = $response instanceof \stdClass ? (array) $response : $response;
    if (empty($response['access_token'])) {
        throw new \RuntimeException('The provider returned no access token.');
    }
    // OAuth makes refresh_token and expires_in optional. Use your provider's default lifetime.
    $expiresAt = $requestedAt + (int) ($response['expires_in'] ?? 300);
    if (!is_numeric($old->expires_at)) {
        // if postgresql
        $expiresAt = date('c', $expiresAt);
        // else
        $expiresAt = date('Y-m-d H:i:s', $expiresAt);
        // endif
    }
    $refreshToken = empty($response['refresh_token']) ? null : $response['refresh_token'];
    $save = $db->prepare(
        'UPDATE oauth_tokens
         SET access_token = ?, refresh_token = COALESCE(?, refresh_token), expires_at = ?
         WHERE account_id = ?'
    );
    // if mysql mariadb
    try {
        $save->execute([$response['access_token'], $refreshToken, $expiresAt, $old->account_id]);
    } catch (\PDOException $error) {
        // A TIMESTAMP rejects the hour that daylight saving skips, with error 1292.
        if ($error->errorInfo[1] !== 1292) {
            throw $error;
        }
        $expiresAt = $old->expires_at; // Keep the new tokens. The next call refreshes again.
        $save->execute([$response['access_token'], $refreshToken, $expiresAt, $old->account_id]);
    }
    // else
    $save->execute([$response['access_token'], $refreshToken, $expiresAt, $old->account_id]);
    // endif
    return $response['access_token'];
}
