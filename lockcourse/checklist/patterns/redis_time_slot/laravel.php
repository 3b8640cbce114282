<?php

use Illuminate\Console\Scheduling\Schedule;

/** Call this where you define your schedule. */
function scheduleReport(Schedule $schedule, callable $work): void
{
    // All servers must use the same Redis cache store (CACHE_STORE=redis).
    $schedule->call($work)
        ->name('build-report') // The name must be unique, and come before onOneServer().
        ->everyFiveMinutes()
        ->onOneServer(); // The first server claims this minute. The others skip it.
}
