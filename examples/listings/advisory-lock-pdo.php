<?php
// MySQL's advisory lock with PDO. It needs transaction() from
// docs/library-notes.md#pdo. The lock belongs to the connection, so the code releases
// it, after the commit.
//
// All databases on a server share the lock names, so start $name with your
// application's name, and keep it within 64 characters.

function withAdvisoryLock(\PDO $db, string $name, callable $work, int $wait = 5): mixed
{
    $lock = $db->prepare('SELECT GET_LOCK(?, ?)');  // MySQL and MariaDB
    $lock->execute([$name, $wait]);
    if ((int) $lock->fetchColumn() !== 1) {
        throw new \RuntimeException("Could not acquire $name");
    }
    try {
        return transaction($db, $work);  // commits before the release
    } finally {
        $db->prepare('SELECT RELEASE_LOCK(?)')->execute([$name]);
    }
}
