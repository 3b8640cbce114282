<?php
// Turns off the lotteries by which 2 requests in 100 delete the expired sessions or database locks
// of $app. Laravel already treats those rows as absent, and the seed would decide who deletes them.
namespace LockLab;

$app['config']->set('session.lottery', [0, 100]);
foreach ($app['config']->get('cache.stores', []) as $name => $store) {
    if (($store['driver'] ?? null) === 'database') {
        $app['config']->set("cache.stores.$name.lock_lottery", [0, 100]);
    }
}
