<?php
// Chapter 02's callRedis(), for an answer that does not define it.
if (!function_exists('callRedis')) {
    require __DIR__ . '/../../checklist/code/includes/call_redis.php';
}
