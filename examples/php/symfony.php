<?php
/** Symfony Lock using phpredis. Setup: composer require symfony/lock */
use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\RedisStore;

require getenv('AUTOLOAD') ?: 'vendor/autoload.php';

$redis = new \Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.5);

// Symfony writes the lock with the store's TTL, 300 s by default, before it applies the lock's.
$lock = (new LockFactory(new RedisStore($redis, initialTtl: 30)))->createLock('invoices', ttl: 30);
if (!$lock->acquire()) {
    exit;
}
echo "labkit: enter\n";
$redis->set('balance', $redis->get('balance') - 30);
echo "labkit: leave\n";
$lock->release();
