<?php

// if keyed
// else
use App\Mail\Receipt;
// endif
use Illuminate\Bus\Queueable;
use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Foundation\Bus\Dispatchable;
use Illuminate\Queue\InteractsWithQueue;
// if keyed
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Http;

const KEY_HOURS = 2; // Less than the provider remembers a key. For Stripe, use 23.

// In the transaction that makes your change: NotifyProvider::dispatch(['order' => $order->id]);
class NotifyProvider implements ShouldQueue // Never ShouldBeUnique, which could drop the job.
{
    use Dispatchable, InteractsWithQueue, Queueable;

    public $tries = 8;
    public $backoff = [60, 300, 1800, 3600, 10800, 21600, 36000];

    public function __construct(public array $request)
    {
        // The job is a row in the jobs table, so it commits or rolls back with your change.
        // Run `php artisan queue:work database`, and alert on failed_jobs.
        $this->onConnection('database')->beforeCommit();
    }

    public function handle(): void
    {
        $key = $this->job->uuid(); // It is the same in every attempt.
        $firstSentAt = DB::transaction(function () use ($key) {
            DB::table('sent_keys')->insertOrIgnore(['id' => $key, 'first_sent_at' => time()]);
            return DB::table('sent_keys')->where('id', $key)->value('first_sent_at');
        });
        if (time() > $firstSentAt + KEY_HOURS * 3600) { // This also stops a late queue:retry.
            $this->fail("The key $key may have expired. Ask the provider about this call.");
            return;
        }
        Http::withHeader('Idempotency-Key', $key)
            ->post(config('services.provider.url'), $this->request)
            ->throw();
    }
}
// else
use Illuminate\Support\Facades\Mail;

// In the transaction that makes your change: SendReceipt::dispatch($order->email);
class SendReceipt implements ShouldQueue // Never ShouldBeUnique, which could drop the job.
{
    use Dispatchable, InteractsWithQueue, Queueable;

    public $tries = 8; // The last attempt comes after 26 hours.
    public $backoff = [60, 300, 1800, 7200, 21600, 28800, 36000];
    public $timeout = 60; // Keep this below retry_after in config/queue.php.

    public function __construct(public string $email)
    {
        // The job is a row in the jobs table, so it commits or rolls back with your change.
        // Run `php artisan queue:work database`, and alert on failed_jobs.
        $this->onConnection('database')->beforeCommit();
    }

    public function handle(): void
    {
        // Your work. It must throw if it fails, so end an HTTP call with ->throw().
        // For a ShouldQueue mailable, use sendNow(), or remove that interface on Laravel 10.
        Mail::to($this->email)->send(new Receipt());
    }
}
// endif
