<?php

use App\Mail\Reminder;
use App\Models\User;
use Illuminate\Bus\Queueable;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Foundation\Bus\Dispatchable;
use Illuminate\Queue\InteractsWithQueue;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Mail;

// For example: queueReminders('reminder:2026-03-01', $users->modelKeys());
function queueReminders(string $occasion, iterable $userIds): void
{
    // After a lock wait timeout, an outer transaction could commit the row without its job.
    $allowed = app()->runningUnitTests() ? 1 : 0;
    throw_if(DB::transactionLevel() > $allowed, 'Do not call this inside a transaction.');
    foreach ($userIds as $userId) {
        DB::transaction(function () use ($occasion, $userId) {
            $mailing = ['occasion' => $occasion, 'recipient_id' => $userId];
            if (DB::table('mailings')->insertOrIgnore($mailing)) { // Only one run inserts it.
                SendReminder::dispatch($userId, $occasion);
            }
        }, attempts: 3);
    }
}

class SendReminder implements ShouldQueue // Never ShouldBeUnique, which could drop the job.
{
    use Dispatchable, InteractsWithQueue, Queueable;

    public $tries = 8; // The last attempt comes after 26 hours.
    public $backoff = [60, 300, 1800, 7200, 21600, 28800, 36000];
    public ?string $occasion = null;

    public function __construct(public int $userId, ?string $occasion = null)
    {
        $this->occasion = $occasion;
        // The job is a row in the jobs table, so it commits or rolls back with the mailing.
        // Run `php artisan queue:work database`, and alert on failed_jobs.
        $this->onConnection('database')->beforeCommit();
    }

    public function handle(): void
    {
        if ($this->occasion !== null) { // Jobs that older code queued have none.
            // If the reminder for this occasion has been deleted or cancelled, return here.
        }
        // Send one message, and do it last, because any exception repeats the whole job.
        // For a ShouldQueue mailable, use sendNow(), or remove that interface on Laravel 10.
        // End an HTTP call with ->throw().
        Mail::to(User::findOrFail($this->userId))->send(new Reminder());
    }
}
