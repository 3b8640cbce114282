<?php
// Chapter 03's catalog import, as the body of a Symfony message handler that gets
// LOCK_DSN as $lockDsn. It builds on symfony-lock.php, whose conditions apply too.
//
// It creates a new store for each message, because with phpredis, the injected one
// never recovers from an outage. The message needs the delayed retries in
// docs/library-notes.md#symfony-lock. An exception can stop the import at any point, so
// it must be safe to run again.

use Symfony\Component\Lock\LockFactory;
use Symfony\Component\Lock\Store\StoreFactory;

$locks = new LockFactory(StoreFactory::createStore($lockDsn));
runWithLock($locks, 'lock:import', 10, function ($refresh) use ($batches, $import) {
    foreach ($batches as $batch) {
        $refresh(); // Throws if the lock is lost or Redis fails. Do not retry it.
        $import($batch);
    }
});
