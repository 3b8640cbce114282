<?php

use App\Models\Task;
use Illuminate\Support\Facades\DB;

/**
 * Call this in an endless loop that logs exceptions and continues.
 * It returns false if no task is available. `done` stands for your own status column.
 *
 * A task stops for good after 8 failures in 18 hours, so alert on those rows. To run one again,
 * set its failures and retry_at to 0.
 */
function processNextTask(callable $process): bool
{
    throw_if(DB::transactionLevel() > (app()->runningUnitTests() ? 1 : 0),
        'Do not call this inside a transaction.');
    // if mysql mariadb
    if (DB::transactionLevel() === 0 && DB::getDriverName() !== 'sqlite') { // Tests may use SQLite.
        // Gap locks could deadlock the workers.
        DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    }
    // endif
    try {
        return DB::transaction(function () use ($process, &$task, &$failures) {
            // if sqlite
            Task::whereKey(0)->increment('failures', 0); // SQLite locks on a write.
            // endif
            $task = Task::where('done', false)->where('failures', '<', 8)
                ->where('retry_at', '<=', time())->orderBy('failures')->orderBy('id')
                // if mysql mariadb postgresql
                ->lock('FOR UPDATE SKIP LOCKED') // Other workers take the next row.
                // endif
                ->first();
            if (!$task) {
                return false;
            }
            $failures = $task->failures;
            // Only the task is locked, so change a row that tasks share in SQL, or lock it
            // before you read it.
            // if mysql mariadb
            // {{lock_parents}}
            // endif
            // {{send_after_commit}}
            throw_if($process($task->payload) === false, 'The task failed.'); // Your changes.
            $task->done = true;
            $task->failures = 0; // In case you make it pending again.
            throw_unless($task->save(), 'The task was not saved.');
            return true;
        });
    } catch (\Throwable $error) {
        if ($task?->fresh()) { // This read reconnects if the commit lost the connection.
            DB::transaction(fn () => Task::whereKey($task->id)->update([
                'failures' => $failures + 1, 'retry_at' => time() + 60 * 3 ** $failures,
            ]));
        }
        throw $error;
    }
}
