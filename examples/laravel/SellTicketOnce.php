<?php
/** Fix: a conditional UPDATE replaces the lock, and the email is sent after the commit. */
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Mail;

final class SellTicketOnce
{
    public function __construct(private int $eventId)
    {
    }

    public function handle(): void
    {
        DB::transaction(function () {
            $event = DB::table('events')->where('id', $this->eventId);
            if ($event->where('tickets_left', '>', 0)->decrement('tickets_left')) {
                DB::table('tickets')->insert(['event_id' => $this->eventId]);
                DB::afterCommit(fn () => Mail::send(new TicketSold($this->eventId)));
            }
        });
    }
}
