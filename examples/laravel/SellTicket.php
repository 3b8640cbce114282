<?php
/** Sells a ticket. Bug: the lock is released, and the email sent, before the transaction commits. */
use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Mail;

final class SellTicket
{
    public function __construct(private int $eventId)
    {
    }

    public function handle(): void
    {
        DB::transaction(function () {
            Cache::lock("event:{$this->eventId}", 10)->get(function () {
                $left = DB::table('events')->where('id', $this->eventId)->value('tickets_left');
                if ($left > 0) {
                    DB::table('events')->where('id', $this->eventId)->update(['tickets_left' => $left - 1]);
                    DB::table('tickets')->insert(['event_id' => $this->eventId]);
                    Mail::send(new TicketSold($this->eventId));
                }
            }); // the lock is released here, before the commit
        });
    }
}
