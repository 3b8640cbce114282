<?php

use Illuminate\Support\Facades\DB;

/** Returns false if the period is taken. $onBooked runs in a new booking's transaction. */
function bookRoom(
    string $bookingId,
    int $roomId,
    int $start,
    int $end,
    ?callable $onBooked = null,
): bool {
    if ($start >= $end) {
        throw new \InvalidArgumentException('The booking must end after it starts.');
    }
    if (DB::transactionLevel() > 0) {
        throw new \LogicException('Do not call this inside a transaction.');
    }
    // if mysql mariadb
    DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED'); // For the next transaction.
    // endif
    return DB::transaction(function () use ($bookingId, $roomId, $start, $end, $onBooked) {
        // if postgresql
        DB::unprepared('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
        // endif
        // begin excerpt
        // if sqlite
        // lockForUpdate() does nothing on SQLite, but an UPDATE takes the write lock.
        $found = DB::table('rooms')->where('id', $roomId)->update(['id' => $roomId]);
        // else
        $found = DB::table('rooms')->lockForUpdate()->find($roomId);
        // endif
        if (!$found) {
            throw new \RuntimeException('No such room.');
        }
        $overlap = DB::table('bookings')
            ->where('room_id', $roomId)
            ->where('starts_at', '<', $end)
            ->where('ends_at', '>', $start)
            ->first();
        if ($overlap) { // Rejected, unless it is this same booking.
            return $overlap->id === $bookingId
                && (int) $overlap->starts_at === $start
                && (int) $overlap->ends_at === $end;
        }
        DB::table('bookings')->insert(
            ['id' => $bookingId, 'room_id' => $roomId, 'starts_at' => $start, 'ends_at' => $end]
        );
        // end excerpt
        if ($onBooked) {
            $onBooked();
        }
        return true;
    });
}
