<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

const SLOT_DELAYS = [0, 60, 300, 1800, 7200, 21600, 28800, 36000]; // Before each attempt.
const TIME_ZONE = 'UTC'; // The calendar in which days and months are counted.
// A slot's date is date_create("@$slot")->setTimezone(timezone_open(TIME_ZONE))->format('Y-m-d').

/** Runs $work for each scheduled time (a slot) that is due. $period is like '1 day'. */
function runDueSlots(\PDO $db, string $name, string $period, callable $work): void
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    while (($slot = dueSlot($db, $name)) !== null) {
        try {
            transaction($db, function () use ($db, $name, $period, $slot, $work) {
                // Only one run records the slot and does the work. Keep it short, and on $db.
                // if mysql mariadb
                // {{lock_parents}}
                // endif
                if (recordSlot($db, $name, $slot, $period) && $work($slot) === false) {
                    throw new \RuntimeException("$name failed, so its slot stays due.");
                }
            });
        } catch (\Throwable $error) {
            $db->prepare( // Servers that fail together count once.
                'UPDATE job_schedules SET failures = failures + 1, failed_at = ?'
                . ' WHERE name = ? AND next_slot = ? AND failed_at <= ?'
            )->execute([time(), $name, $slot, time() - 60]);
            throw $error;
        }
    }
}

/** Returns the Unix time of the oldest slot that is due, or null. */
function dueSlot(\PDO $db, string $name): ?int
{
    $query = $db->prepare('SELECT * FROM job_schedules WHERE name = ?');
    $query->execute([$name]);
    $row = $query->fetch(\PDO::FETCH_OBJ)
        ?: throw new \RuntimeException("Insert a row for $name into job_schedules first.");
    $delay = SLOT_DELAYS[$row->failures] ?? throw new \RuntimeException(
        "$name keeps failing. To run it again, set its failures to 0."
    );
    return max($row->next_slot, $row->failed_at + $delay) <= time() ? (int) $row->next_slot : null;
}

/** Returns false if the slot has already run. Commit this together with the work. */
function recordSlot(\PDO $db, string $name, int $slot, string $period): bool
{
    $update = $db->prepare(
        'UPDATE job_schedules SET next_slot = ?, failures = 0 WHERE name = ? AND next_slot = ?'
    );
    $update->execute([slotAfter($slot, $period), $name, $slot]);
    return $update->rowCount() === 1;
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
