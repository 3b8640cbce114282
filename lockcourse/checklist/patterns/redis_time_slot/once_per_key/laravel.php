<?php

use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\Http;

const REMEMBER_SECONDS = 86400; // How late a duplicate can arrive.

/** Returns false if another worker has claimed this event. */
function notifyOnce(string $eventKey, string $text): bool
{
    // All servers must use the same Redis cache store (CACHE_STORE=redis).
    $marker = Cache::lock("notified:$eventKey", REMEMBER_SECONDS); // SET with NX and a TTL.
    if (!$marker->get()) {
        return false; // Another worker has claimed this event.
    }
    // Never release the key, so that a late duplicate is skipped too.
    Http::post(config('services.provider.url'), ['text' => $text])->throw(); // Your call.
    return true;
}
