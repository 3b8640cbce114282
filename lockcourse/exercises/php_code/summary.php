<?php
// Chapter 06b's queue worker. It matches _run in ch06b.py.

function labkitSummary(\Redis $redis, int $shopId, int $scheduledAt, string $summary): void
{
    $send = function () use ($redis, $summary): void {
        $redis->rPush('emails', $summary);
    };
    \LockLab\Driver::find('hourlySummary')($redis, $shopId, $scheduledAt, $send);
}
