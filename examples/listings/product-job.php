<?php
// A Laravel job that survives a busy lock. It needs the setup in
// docs/library-notes.md#laravel-locks. It gives WithoutOverlapping a delay
// (releaseAfter) and a TTL (expireAfter), because it has neither by default.
//
// Every requeue uses up an attempt, so retryUntil() lets the job keep trying for an
// hour, which is much longer than the TTL. retryUntil() overrides $tries.
// $maxExceptions still limits exceptions, but a job that kills its worker, for example
// by running out of memory, is retried for the whole hour. If the release fails,
// a finished job is retried too, so it must be safe to run twice.
//
// On the database queue, widen jobs.attempts if it is a TINYINT, because a waiting job
// can pass 255 attempts.

use Illuminate\Contracts\Queue\ShouldQueue;
use Illuminate\Queue\InteractsWithQueue;
use Illuminate\Queue\Middleware\WithoutOverlapping;

abstract class ProductJob implements ShouldQueue
{
    use InteractsWithQueue;

    public $timeout = 30; // Below the TTL. Queries and HTTP calls need their own timeouts.
    public $maxExceptions = 3;
    public $backoff = 30; // Without this, a short outage uses up all three exceptions at once.

    public function __construct(public int $productId) {}

    public function middleware(): array
    {
        return [(new WithoutOverlapping($this->productId))->shared()->releaseAfter(5)->expireAfter(60)];
    }

    public function retryUntil(): \DateTimeInterface
    {
        return now()->addHour();
    }
}
