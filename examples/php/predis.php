<?php
/** A Redis lock using Predis. Setup: composer require predis/predis */
require getenv('AUTOLOAD') ?: 'vendor/autoload.php';

$redis = new \Predis\Client(getenv('REDIS_URL') . '?read_write_timeout=2.5');
$token = bin2hex(random_bytes(16));

if (!$redis->set('invoices', $token, 'PX', 30000, 'NX')) {
    exit;
}
echo "labkit: enter\n";
$redis->set('balance', $redis->get('balance') - 30);
echo "labkit: leave\n";
$redis->eval('if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end', 1, 'invoices', $token);
