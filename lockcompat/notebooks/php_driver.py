"""The script with which earlier releases ran a PHP answer in chapter 02."""

PHP_DRIVER = """<?php
require __DIR__ . '/answer.php';
if (!function_exists('callRedis')) {
    require __DIR__ . '/call_redis.php';
}
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
[, $key, $ttlMs, $rounds] = $argv;
for ($round = 0; $round < $rounds; $round++) {
    $token = acquireLock($redis, $key, (int) $ttlMs);
    echo "\\nlabkit: note ", $token === null ? 'busy' : 'acquired', "\\n";
    if ($token !== null) {
        $released = releaseLock($redis, $key, $token);
        echo "\\nlabkit: note ", $released ? 'released' : 'lost', "\\n";
    }
}
"""
