<?php
$redis = new \Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));

if ($redis->set('lock', 'mine', ['nx', 'ex' => 10])) {
    $stock = (int) $redis->get('stock');
    $redis->set('stock', $stock - 1);
    $redis->incr('sold');
    $redis->del('lock');
}
