<?php

const RELEASE = <<<'LUA'
    -- release
    if redis.call("GET", KEYS[1]) == ARGV[1] then
        return redis.call("DEL", KEYS[1])
    end
    return 0
    LUA;

function withoutOverlapping(Redis $redis, PDO $db): string
{
    if (!$redis->set('job:7', 'reserved', ['nx', 'ex' => 90])) { // reserve
        return 'no job';
    }
    $token = bin2hex(random_bytes(16));
    if (!$redis->set('lock:return:7', $token, ['nx'])) { // never expires
        $redis->del('job:7'); // requeue
        return 'requeue';
    }
    try {
        addCredit($db);
    } finally {
        $redis->eval(RELEASE, ['lock:return:7', $token], 1);
    }
    $redis->set('job:7', 'done'); // acknowledge
    return 'ack';
}

function addCredit(PDO $db): void
{
    $db->exec('UPDATE customers SET credit = credit + 30 WHERE id = 1');
}
