<?php

// Laravel's own database queue and worker, on the gated connection, for listings that are jobs.

namespace App;

use Illuminate\Bus\BusServiceProvider;
use Illuminate\Contracts;
use Illuminate\Queue\{Events\JobFailed, QueueServiceProvider, Worker, WorkerOptions};
use Illuminate\Support\Facades\DB;

$app = app();
$app->instance(Contracts\Container\Container::class, $app);
$app->instance(\Illuminate\Container\Container::class, $app);
$app->alias('events', Contracts\Events\Dispatcher::class);
$app->alias('queue', Contracts\Queue\Factory::class);
(fn () => $this->config['transaction_mode'] = 'IMMEDIATE')->call(DB::connection()); // For SQLite.
(new BusServiceProvider($app))->register();
(new QueueServiceProvider($app))->register();
config([
    'queue.default' => 'null',
    // As in a new application, except for the table's name and after_commit.
    'queue.connections.database' => [
        'driver' => 'database', 'table' => 'outbox', 'queue' => 'default',
        'retry_after' => 90, 'after_commit' => true,
    ],
    'queue.failed' => ['driver' => 'database-uuids', 'database' => null, 'table' => 'failed_jobs'],
]);
$app['events']->listen(fn (JobFailed $event) => $app['queue.failer']->log( // As queue:work does.
    $event->connectionName, $event->job->getQueue(), $event->job->getRawBody(), $event->exception,
));

/** Runs the jobs that are due, with the defaults of `queue:work database`. */
function workQueue(): void
{
    $errors = new class (app()) extends \Illuminate\Foundation\Exceptions\Handler {
        public function report(\Throwable $error)
        {
            report($error);
        }
    };
    $worker = new class (app('queue'), app('events'), $errors, fn () => false) extends Worker {
        public bool $isIdle = false;

        public function sleep($seconds)
        {
            $this->isIdle = true;
        }
    };
    while (!$worker->isIdle) {
        $worker->runNextJob('database', 'default', new WorkerOptions());
    }
}

function dispatchJob(string $class, mixed ...$arguments): void
{
    ("App\\$class")::dispatch(...$arguments)->afterCommit()->onConnection('database');
}

/** Runs `queue:retry all`. */
function retryFailedJobs(): void
{
    $command = new \Illuminate\Queue\Console\RetryCommand();
    $command->setLaravel(app());
    $command->run(
        new \Symfony\Component\Console\Input\ArrayInput(['id' => ['all']]),
        new \Symfony\Component\Console\Output\NullOutput(),
    );
}

/** With these two, a scenario that uses an outbox is the same in every language. */
function addToOutbox(string $payload): void
{
    class_exists(NotifyProvider::class)
        ? NotifyProvider::dispatch([$payload])
        : SendReceipt::dispatch(rawurlencode($payload) . '@example.test');
}

function relayOutbox(): void
{
    workQueue();
}
