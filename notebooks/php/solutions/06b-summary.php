<?php
function hourlySummary(\Redis $redis, int $shopId, int $scheduledAt, callable $send): void
{
    $claim = fn () => $redis->set("summary:$shopId:$scheduledAt", 'claimed', ['nx', 'ex' => 86400]);
    if (callRedis($redis, $claim)) {
        $send(); // Keep the key afterward, so that a late copy finds it.
    }
}
