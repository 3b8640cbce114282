<?php

use Illuminate\Database\DeadlockException;
use Illuminate\Support\Facades\DB;

const TRANSACTION_ATTEMPTS = 5;

/** Returns false if the team would have no administrator left. */
function demoteAdmin(int $teamId, int $userId): bool
{
    return runSerializable(function () use ($teamId, $userId) {
        $admins = fn () => DB::table('members')->where(['team_id' => $teamId, 'is_admin' => true]);
        if ($admins()->where('user_id', '<>', $userId)->count() === 0) {
            return false; // No other administrator is left.
        }
        // DB::table() skips updated_at, so set it in each write to this table, if it has one.
        $admins()->where('user_id', $userId)->update(['is_admin' => false]);
        return true;
    });
}

/**
 * $work may run several times, so it must only change the database.
 * Record any operation ID or outbox message inside $work. Returning false rolls it back.
 */
function runSerializable(callable $work): mixed
{
    if (DB::transactionLevel() > 0) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $outcome = (object) ['committed' => false];
    $work = function () use ($work, $outcome) {
        // Nested, because Laravel runs the hooks of inner transactions first.
        DB::transaction(fn () => DB::afterCommit(fn () => $outcome->committed = true));
        return $work();
    };
    for ($attempt = 1; ; $attempt++) {
        try {
            // if mysql mariadb
            // This lasts for one transaction, so Laravel's own retries would lose it.
            if (DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
                DB::unprepared('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE');
            }
            $connection = DB::getPdo();
            return DB::transaction(function () use ($work, $connection) {
                if (DB::getPdo() !== $connection) { // Laravel reconnects silently if BEGIN fails.
                    throw new \RuntimeException('The isolation level was lost. Retry later.');
                }
                return throwIfFalse($work()); // Reads, checks the rule, and writes.
            });
            // elif postgresql
            return DB::transaction(function () use ($work) {
                if (DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
                    DB::unprepared('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE');
                }
                return throwIfFalse($work()); // Reads, checks the rule, and writes.
            });
            // else
            return DB::transaction(fn () => throwIfFalse($work())); // Reads, checks and writes.
            // endif
        } catch (WorkDeclined) {
            return false;
        } catch (\PDOException $error) {
            // Before Laravel 13.39, the hooks of a failed COMMIT would run at the next commit.
            app('db.transactions')->rollback(DB::getName(), 0);
            // An afterCommit() hook can fail too, and then the work must not run again.
            if ($outcome->committed || $attempt >= TRANSACTION_ATTEMPTS || !isConflict($error)) {
                throw $error;
            }
        }
        usleep(random_int(0, 20_000 * 2 ** $attempt)); // Backoff with jitter.
    }
}

// supporting code

/** A lost connection is not retried, because the commit may have succeeded. */
function isConflict(\PDOException $error): bool
{
    if ($error instanceof DeadlockException) { // From a nested DB::transaction(), without a code.
        return true;
    }
    // if mysql mariadb
    // A deadlock, or a row that has changed since the snapshot.
    return in_array($error->errorInfo[1] ?? null, [1213, 1020], true);
    // elif postgresql
    // A deadlock or a serialization failure.
    return in_array($error->getCode(), ['40P01', '40001'], true);
    // else
    return ($error->errorInfo[1] ?? null) === 5; // SQLITE_BUSY
    // endif
}

final class WorkDeclined extends \RuntimeException
{
}

function throwIfFalse(mixed $result): mixed
{
    return $result === false ? throw new WorkDeclined() : $result;
}
