<?php
// Appends the output and the result of each scheduled task of $app to the file LABKIT_TASK_LOG.
// schedule:run itself discards the output, and exits with 0 even if a task fails.
namespace LockLab;

use Illuminate\Console\Application as Artisan;
use Illuminate\Console\Events\ScheduledTaskFailed;
use Illuminate\Console\Events\ScheduledTaskFinished;
use Illuminate\Console\Events\ScheduledTaskStarting;
use Illuminate\Console\Scheduling\Schedule;

$running = null; // the task, as it was before its output was redirected

$app['events']->listen(ScheduledTaskStarting::class, static function ($event) use (&$running): void {
    $running = clone $event->task;
    if ($running->command && $running->output === $running->getDefaultOutput()) {
        $event->task->appendOutputTo(getenv('LABKIT_TASK_LOG'));
    }
});

$endings = [ScheduledTaskFinished::class, ScheduledTaskFailed::class];
$app['events']->listen($endings, static function ($event) use ($app, &$running): void {
    if ($running === null) { // A failed command can cause both events.
        return;
    }
    $task = $event->task;
    $task->sendOutputTo($running->output, $running->shouldAppendOutput);
    $running = null;

    $exception = $event->exception ?? null;
    if ($task->exitCode === null && $exception === null) { // It was skipped, or runs in the background.
        return;
    }
    $command = str_replace(Artisan::formatCommandString(''), 'php artisan ', $task->command ?? '');
    $result = json_encode([
        'number' => array_search($task, $app->make(Schedule::class)->events(), true),
        'command' => $command ?: $task->getSummaryForDisplay(),
        'exit_code' => $task->exitCode,
        'exception' => $exception ? get_class($exception) . ': ' . $exception->getMessage() : null,
        'output_file' => $task->output === $task->getDefaultOutput() ? null : $task->output,
    ], JSON_INVALID_UTF8_SUBSTITUTE);
    file_put_contents(getenv('LABKIT_TASK_LOG'), "\nlabkit task: $result\n", FILE_APPEND);
});
