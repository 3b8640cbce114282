<?php

use App\Models\OauthToken;
use Illuminate\Database\Eloquent\Builder;
use Illuminate\Support\Arr;
use Illuminate\Support\Facades\DB;

const EXPIRY_MARGIN_SECONDS = 60;

/** $refresh returns the provider's response. $rejected is a token that the API has just refused. */
function getAccessToken(int $accountId, callable $refresh, ?string $rejected = null): string
{
    // A caller's rollback would discard the new token.
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    $row = OauthToken::onWriteConnection()->where('account_id', $accountId);
    $isUsable = fn ($tokens) => $tokens->access_token !== $rejected
        && $tokens->expires_at > now()->timestamp + EXPIRY_MARGIN_SECONDS;
    if ($isUsable($tokens = readTokens($row))) {
        return $tokens->access_token;
    }
    return DB::transaction(function () use ($row, $isUsable, $refresh) {
        // if sqlite
        $row->increment('expires_at', 0); // Other workers wait here for SQLite's write lock.
        $tokens = readTokens($row);
        // else
        $tokens = readTokens($row->lockForUpdate()); // Other workers wait here.
        // endif
        if (!$isUsable($tokens)) { // Another worker may have renewed it while we waited.
            $requestedAt = now()->timestamp;
            saveTokens($row, $tokens, $refresh($tokens->refresh_token), $requestedAt);
        }
        return $tokens->access_token;
    });
}

// supporting code
/** Checks the table before the refresh, because a failed save would lose the new token. */
function readTokens(Builder $row): OauthToken
{
    $found = $row->get();
    throw_if($found->count() !== 1, 'Each account_id needs exactly one row of tokens.');
    $tokens = $found->first();
    throw_unless(
        is_numeric($tokens->getRawOriginal('expires_at')) && is_numeric($tokens->expires_at),
        'expires_at must be a BIGINT that holds a Unix time or 0, without a date cast.',
    );
    return $tokens;
}

function saveTokens(Builder $row, OauthToken $tokens, mixed $response, int $requestedAt): void
{
    $response = $response instanceof \stdClass ? (array) $response : $response;
    throw_if(empty($response['access_token']), 'The provider returned no access token.');
    // OAuth makes refresh_token and expires_in optional. Use your provider's default lifetime.
    $changes = [
        'access_token' => $response['access_token'],
        'refresh_token' => ($response['refresh_token'] ?? null) ?: $tokens->refresh_token,
        'expires_at' => $requestedAt + (int) ($response['expires_in'] ?? 300),
    ];
    // This applies casts such as `encrypted`. Unlike save(), no listener can cancel it.
    $row->update(Arr::only($tokens->forceFill($changes)->getAttributes(), array_keys($changes)));
}
