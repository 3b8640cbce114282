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
use Illuminate\Support\Facades\Http;

// In the transaction that makes your change: NotifyProvider::dispatch(['order' => $order->id]);
class NotifyProvider implements ShouldQueue // Never ShouldBeUnique, which could drop the job.
{
    use Dispatchable, InteractsWithQueue, Queueable;

    public $tries = 5;
    public $backoff = [60, 300, 1800, 3600];
    public $deadline;

    public function __construct(public array $request)
    {
        // The job is a row in the jobs table, so it commits or rolls back with your change.
        $this->onConnection('database')->beforeCommit();
        $this->deadline = now()->addHours(2); // The provider must remember keys for longer.
    }

    public function handle(): void
    {
        $key = $this->job->uuid(); // It is the same in every attempt.
        if ($this->deadline->isPast()) { // This also stops a late queue:retry.
            $this->fail("The key $key may have expired. Ask the provider before you call again.");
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
        $this->onConnection('database')->beforeCommit();
    }

    public function handle(): void
    {
        // Your work. It must throw if it fails, so end an HTTP call with ->throw().
        // For a ShouldQueue mailable, use sendNow().
        Mail::to($this->email)->send(new Receipt());
    }
}
// endif
