<?php

use Illuminate\Support\Facades\DB;

const CLAIM_SECONDS = 300; // Longer than the slowest job.
// The database's clock, in seconds, so that all workers agree on the time.
// if postgresql
const CLAIM_NOW = 'FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))';
// elif sqlite
const CLAIM_NOW = 'unixepoch()'; // Requires SQLite 3.38.
// else
const CLAIM_NOW = 'UNIX_TIMESTAMP()';
// endif

// For example:
//     runClaimed("convert:$video->id", fn () => convert($video),
//         fn ($file) => $video->forceFill(['file' => $file])->save());

/**
 * Returns 'done' or 'busy'. Retry 'busy' until after the deadline, as its holder may crash.
 * Schedule a task that queues abandonedClaims() again, and alerts on failedClaims().
 *
 * The work can run twice, so change the database only in $save, and give any output file a
 * random name.
// if mysql mariadb
// if companion
 * {{lock_parents}}
// else
 * {{lock_parents}}
// endif
// endif
 */
function runClaimed(string $key, callable $work, callable $save): string
{
    throw_if(DB::transactionLevel() > (app()->runningUnitTests() ? 1 : 0),
        'Do not call this inside a transaction.');
    $row = fn () => DB::table('job_claims')->useWritePdo()->where('job_key', $key);
    $token = bin2hex(random_bytes(16));
    $claimed = DB::transaction(function () use ($row, $key, $token) {
        DB::table('job_claims')->upsert(['job_key' => $key], 'job_key'); // Inserts it if it is new.
        $deadline = DB::raw(CLAIM_NOW . ' + ' . CLAIM_SECONDS);
        return $row()->where('done', 0)->where('expires_at', '<=', DB::raw(CLAIM_NOW))
            ->increment('attempts', 1, ['token' => $token, 'expires_at' => $deadline]);
    }, attempts: 3);
    if ($claimed) {
        $result = $work(); // The slow part. It must throw if it fails, so use Http's ->throw().
        throw_if($result === false, "The job $key failed.");
        DB::transaction(function () use ($row, $key, $token, $save, $result) {
            if ($row()->where('token', $token)->update(['done' => 1])) { // The claim is still ours.
                throw_if($save($result) === false, "The result of $key was not saved.");
            }
        });
    }
    return $row()->value('done') ? 'done' : 'busy';
}

// supporting code

const MAX_CLAIM_ATTEMPTS = 5;

/** Returns the keys whose jobs a scheduled task should queue again. Each retry waits longer. */
function abandonedClaims(): array
{
    return expiredClaims()->where('attempts', '<', MAX_CLAIM_ATTEMPTS)
        ->whereRaw('expires_at + (attempts - 1) * 600 <= ' . CLAIM_NOW)->pluck('job_key')->all();
}

/** Alert a person to these keys. Their jobs keep failing, and are no longer queued again. */
function failedClaims(): array
{
    return expiredClaims()->where('attempts', '>=', MAX_CLAIM_ATTEMPTS)->pluck('job_key')->all();
}

function expiredClaims(): \Illuminate\Database\Query\Builder
{
    return DB::table('job_claims')->where('done', 0)->where('expires_at', '<=', DB::raw(CLAIM_NOW));
}
