<?php

use Illuminate\Support\Facades\DB;

const RETRY_WINDOW_SECONDS = 82800; // 23 hours. The provider must remember keys for longer.
const RESUME_AFTER_SECONDS = 300; // Longer than the timeout of $send.

/**
 * Returns the result, and whether this caller was the one that recorded it.
 *
 * $send($key, $request) returns the final outcome as a string, even a decline, or else throws.
 * $onResult($result) makes your own database changes. They commit with the result.
 */
function callOnce(string $operationId, string $request, callable $send, callable $onResult): array
{
    if (DB::transactionLevel() > 0) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $call = recordCall($operationId, $request);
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
    return DB::transaction(function () use ($operationId, $result, $onResult) {
        $first = DB::table('api_calls')
            ->where('operation_id', $operationId)
            ->whereNull('result')
            ->update(['result' => $result]) === 1;
        if ($first) {
            $onResult($result); // Only one caller commits the local changes.
        }
        return ['result' => $result, 'first' => $first];
    });
    // end excerpt
}

/** Stores the request before it is sent, so that it can be resumed after a crash. */
function recordCall(string $operationId, string $request): object
{
    DB::transaction(fn () => DB::table('api_calls')->upsert(
        ['operation_id' => $operationId, 'request' => $request, 'created_at' => time()],
        'operation_id',
        ['operation_id'], // Leaves an existing row unchanged.
    ));
    $call = DB::table('api_calls')->useWritePdo()->where('operation_id', $operationId)->first();
    if ($call->request !== $request) {
        throw new \DomainException("The key $operationId was used for a different request.");
    }
    return $call;
}

/** Returns [operation ID, request] pairs for a scheduled job to pass to callOnce(). */
function unfinishedCalls(): array
{
    return callsWithoutResult(time() - RETRY_WINDOW_SECONDS, time() - RESUME_AFTER_SECONDS);
}

/** Returns the calls whose keys may have expired, for a person to check with the provider. */
function expiredCalls(): array
{
    return callsWithoutResult(0, time() - RETRY_WINDOW_SECONDS);
}

function callsWithoutResult(int $from, int $until): array
{
    return DB::table('api_calls')
        ->whereNull('result')
        ->where('created_at', '>=', $from)
        ->where('created_at', '<', $until)
        ->orderBy('created_at')
        ->limit(1000)
        ->get()
        ->map(fn ($call) => [$call->operation_id, $call->request])
        ->all();
}
