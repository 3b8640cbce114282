<?php

require_once __DIR__ . '/../../code/includes/transaction.php';

/** Returns false if the period is taken. $onBooked runs in a new booking's transaction. */
function bookRoom(
    \PDO $db,
    string $bookingId,
    int $roomId,
    int $start,
    int $end,
    ?callable $onBooked = null,
): bool {
    if ($start >= $end) {
        throw new \InvalidArgumentException('The booking must end after it starts.');
    }
    // if mysql mariadb
    if ($db->inTransaction()) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED'); // For the next transaction.
    // endif
    return transaction($db, function () use ($db, $bookingId, $roomId, $start, $end, $onBooked) {
        // if postgresql
        $db->exec('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        // endif
        // begin excerpt
        // if sqlite
        $lock = $db->prepare('UPDATE rooms SET id = id WHERE id = ?'); // Takes the write lock.
        // else
        $lock = $db->prepare('SELECT id FROM rooms WHERE id = ? FOR UPDATE');
        // endif
        $lock->execute([$roomId]);
        if ($lock->rowCount() === 0) {
            throw new \RuntimeException('No such room.');
        }
        $select = $db->prepare(
            'SELECT (id = ? AND starts_at = ? AND ends_at = ?) AS is_retry FROM bookings
             WHERE room_id = ? AND starts_at < ? AND ends_at > ? LIMIT 1'
        );
        $select->execute([$bookingId, $start, $end, $roomId, $end, $start]);
        if ($overlap = $select->fetchObject()) {
            return (bool) $overlap->is_retry; // Rejected, unless it is this same booking.
        }
        $db->prepare('INSERT INTO bookings (id, room_id, starts_at, ends_at) VALUES (?, ?, ?, ?)')
            ->execute([$bookingId, $roomId, $start, $end]);
        // end excerpt
        if ($onBooked) {
            $onBooked();
        }
        return true;
    });
}
