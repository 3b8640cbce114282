<?php

use Illuminate\Support\Facades\DB;

const GRACE_SECONDS = 30;

/** Returns the next refresh token, or null if $token is not valid. $secret stays on the server. */
function rotateToken(int $loginId, string $token, string $secret): ?string
{
    // A caller's snapshot would hide another request's rotation.
    $allowed = app()->runningUnitTests() ? 1 : 0; // RefreshDatabase opens one.
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    // Use a transaction of its own, so that the check reads current data from the primary.
    return DB::transaction(function () use ($loginId, $token, $secret) {
        $next = hash_hmac('sha256', $token, $secret); // The same for every parallel request.
        $nextHash = hash('sha256', $next);
        // DB::table() skips updated_at, so set it in each write to this table, if it has one.
        DB::table('logins')
            ->where(['id' => $loginId, 'token_hash' => hash('sha256', $token)])
            ->update(['token_hash' => $nextHash, 'rotated_at' => time()]);
        // True if this request, or another one just now, made the change.
        $isValid = DB::table('logins')
            ->where(['id' => $loginId, 'token_hash' => $nextHash])
            ->where('rotated_at', '>=', time() - GRACE_SECONDS)
            ->exists();
        return $isValid ? $next : null;
    });
}
