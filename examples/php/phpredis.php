<?php
/** A Redis lock using phpredis. Bug: the owner check (GET) and the release (DEL) are not atomic. */
$redis = new \Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.5);
$token = bin2hex(random_bytes(16));

if (!$redis->set('invoices', $token, ['nx', 'px' => 30000])) {
    exit;
}
echo "labkit: enter\n";
$redis->set('balance', $redis->get('balance') - 30);
echo "labkit: leave\n";
if ($redis->get('invoices') === $token) {
    $redis->del('invoices');
}
