<?php

require_once __DIR__ . '/../../../code/includes/transaction.php';

/**
 * Returns false if no unit is free for the whole period. $save runs for a new booking.
 * {{once_in_callback}}
 */
function bookUnit(
    \PDO $db, string $bookingId, int $typeId, int $start, int $end, callable $save,
): bool {
    if ($start >= $end) {
        throw new \InvalidArgumentException('The booking must end after it starts.');
    }
    // if mysql mariadb
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    // {{read_committed}}
    $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    // endif
    return transaction($db, function () use ($db, $bookingId, $typeId, $start, $end, $save) {
        // if mysql mariadb
        // {{lock_parents}}
        // {{parent_ids_first}}

        // endif
        // if postgresql
        $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        // endif
        // if sqlite
        $db->prepare('UPDATE room_types SET id = id WHERE id = ?')->execute([$typeId]); // Locks.
        $lock = $db->prepare('SELECT units FROM room_types WHERE id = ?');
        // else
        $lock = $db->prepare('SELECT units FROM room_types WHERE id = ? FOR UPDATE');
        // endif
        $lock->execute([$typeId]); // Before any plain read. Others wait here.
        $type = $lock->fetchObject() ?: throw new \RuntimeException('No such room type.');
        $select = $db->prepare(
            'SELECT id, starts_at, ends_at FROM bookings
             WHERE room_type_id = ? AND starts_at < ? AND ends_at > ? AND cancelled_at IS NULL'
        );
        $select->execute([$typeId, $end, $start]);
        $overlapping = $select->fetchAll(\PDO::FETCH_OBJ);
        foreach ($overlapping as $booking) {
            if ((string) $booking->id === $bookingId) {
                if ([(int) $booking->starts_at, (int) $booking->ends_at] !== [$start, $end]) {
                    throw new \InvalidArgumentException('A different period needs a new ID.');
                }
                return true; // This is a retry.
            }
        }
        if (peakOccupancy($overlapping, $start) >= $type->units) { // The most at one moment.
            return false;
        }
        $db->prepare(
            'INSERT INTO bookings (id, room_type_id, starts_at, ends_at) VALUES (?, ?, ?, ?)'
        )->execute([$bookingId, $typeId, $start, $end]);
        requireUnixTimes($db, $typeId);
        if ($save() === false) {
            throw new \RuntimeException('The booking was not saved.');
        }
        return true;
    });
}

// supporting code
/** Occupancy rises only when a booking starts, so it is enough to check those moments. */
function peakOccupancy(array $bookings, int $start): int
{
    $peak = 0;
    foreach ($bookings as $booking) {
        $at = max($start, $booking->starts_at);
        $isRunning = fn ($other) => $other->starts_at <= $at && $other->ends_at > $at;
        $peak = max($peak, count(array_filter($bookings, $isRunning)));
    }
    return $peak;
}

function requireUnixTimes(\PDO $db, int $typeId): void
{
    // A DATETIME column can accept a Unix time and then compare it wrongly.
    $latest = $db->prepare('SELECT MAX(ends_at) FROM bookings WHERE room_type_id = ?');
    $latest->execute([$typeId]);
    if (!is_numeric($latest->fetchColumn())) {
        throw new \LogicException('starts_at and ends_at must be integer columns.');
    }
}
