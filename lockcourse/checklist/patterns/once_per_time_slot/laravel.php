<?php

use Illuminate\Support\Facades\DB;

const SLOT_DELAYS = [0, 60, 300, 1800, 7200, 21600, 28800, 36000]; // Before each attempt.
const TIME_ZONE = 'UTC'; // The calendar in which days and months are counted.

/**
 * Runs $work for each scheduled time (a slot) that is due. For example:
 * runDueSlots('fees', '1 day', fn (int $slot) => $this->addFees($slot, id: "fee-$slot"));
 * The slot's date is Carbon::createFromTimestamp($slot, TIME_ZONE)->toDateString().
 */
function runDueSlots(string $name, string $period, callable $work): void
{
    throw_if(DB::transactionLevel() > (app()->runningUnitTests() ? 1 : 0),
        'Do not call this inside a transaction.');
    while (($slot = dueSlot($name)) !== null) {
        try {
            DB::transaction(function () use ($name, $period, $slot, $work) {
                if (recordSlot($name, $slot, $period)) {
                    // Only one run gets here. Keep the work short, and on this connection.
                    // if mysql mariadb
                    // {{lock_parents}}
                    // endif
                    throw_if($work($slot) === false, "$name failed, so its slot stays due.");
                }
            });
        } catch (\Throwable $error) {
            $row = DB::table('job_schedules')->useWritePdo()
                ->where(['name' => $name, 'next_slot' => $slot])
                ->where('failed_at', '<=', now()->timestamp - 60); // Concurrent runs count once.
            if ($row->exists()) { // This read reconnects if the commit lost the connection.
                DB::transaction(fn () => $row
                    ->increment('failures', 1, ['failed_at' => now()->timestamp]));
            }
            throw $error;
        }
    }
}

/** Returns the Unix time of the oldest slot that is due, or null. */
function dueSlot(string $name): ?int
{
    $row = DB::table('job_schedules')->useWritePdo()->where('name', $name)->first();
    throw_unless($row, "Insert a row for $name into job_schedules first.");
    $delay = SLOT_DELAYS[$row->failures] ?? null;
    throw_if($delay === null, "$name keeps failing. To run it again, set its failures to 0.");
    $isDue = max($row->next_slot, $row->failed_at + $delay) <= now()->timestamp;
    return $isDue ? (int) $row->next_slot : null;
}

/** Returns false if the slot has already run. Commit this together with the work. */
function recordSlot(string $name, int $slot, string $period): bool
{
    return DB::table('job_schedules')
        ->where('name', $name)
        ->where('next_slot', $slot)
        ->update(['next_slot' => slotAfter($slot, $period), 'failures' => 0]) === 1;
}

// supporting code
function slotAfter(int $slot, string $period): int
{
    if (!preg_match('/^([1-9]\d*) (minute|hour|day|month)s?$/', $period, $match)) {
        throw new \ValueError("Use minutes, hours, days or months, such as '1 day': $period");
    }
    [, $count, $unit] = $match;
    $local = (new \DateTimeImmutable("@$slot"))->setTimezone(new \DateTimeZone(TIME_ZONE));
    if ($unit === 'month' && $local->format('j') > 28) {
        throw new \ValueError('Start a monthly job on a day from 1 to 28, which every month has.');
    }
    return match ($unit) {
        'minute' => $slot + $count * 60,
        'hour' => $slot + $count * 3600,
        default => $local->modify("+$period")->getTimestamp(),
    };
}
