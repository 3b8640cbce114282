<?php

require_once __DIR__ . '/../../code/includes/call_or_throw.php';
require_once __DIR__ . '/../../code/includes/transaction.php';

const GRACE_SECONDS = 86400; // Longer than any use that is not registered, such as a download.
// The database's clock, in seconds, so that all workers agree on the time.
// if postgresql
const ASSET_NOW = 'FLOOR(EXTRACT(EPOCH FROM clock_timestamp()))';
// elif sqlite
const ASSET_NOW = 'unixepoch()'; // Requires SQLite 3.38.
// else
const ASSET_NOW = 'UNIX_TIMESTAMP()';
// endif

/** Returns true if the asset is protected until releaseAsset(). Call this before using it. */
function useAsset(\PDO $db, int $assetId, string $usedBy): bool
{
    if (!$db->inTransaction()) {
        return transaction($db, fn () => useAsset($db, $assetId, $usedBy));
    }
    // if sqlite
    // Writing first acquires SQLite's write lock.
    $db->prepare('UPDATE assets SET status = status WHERE id = ?')->execute([$assetId]);
    $query = $db->prepare('SELECT status FROM assets WHERE id = ?');
    // else
    $query = $db->prepare('SELECT status FROM assets WHERE id = ? FOR UPDATE');
    // endif
    $query->execute([$assetId]);
    if ($query->fetchColumn() === 'active') {
        $db->prepare(
            'INSERT INTO asset_uses (asset_id, used_by) VALUES (?, ?)'
            // if mysql mariadb
            . ' ON DUPLICATE KEY UPDATE asset_id = asset_id'
            // else
            . ' ON CONFLICT DO NOTHING'
            // endif
        )->execute([$assetId, $usedBy]);
        return true;
    }
    // An earlier attempt may have registered this use before the asset was retired.
    // if sqlite
    $query = $db->prepare('SELECT 1 FROM asset_uses WHERE asset_id = ? AND used_by = ?');
    // else
    // A locking read, because your snapshot could still show a use that has been released.
    $query = $db->prepare('SELECT 1 FROM asset_uses WHERE asset_id = ? AND used_by = ? FOR UPDATE');
    // endif
    $query->execute([$assetId, $usedBy]);
    return (bool) $query->fetchColumn();
}

/** Call this when the job or record no longer needs the asset. */
function releaseAsset(\PDO $db, int $assetId, string $usedBy): void
{
    $db->prepare('DELETE FROM asset_uses WHERE asset_id = ? AND used_by = ?')
        ->execute([$assetId, $usedBy]);
}

/** Call this instead of deleting. No new use can be registered afterwards. */
function retireAsset(\PDO $db, int $assetId): void
{
    $db->prepare("UPDATE assets SET status = 'retired', delete_after = " . ASSET_NOW . " + ?"
        . " WHERE id = ? AND status = 'active'")->execute([GRACE_SECONDS, $assetId]);
}

/** Schedule this. $deleteFile returns true (not a count), even if the file is already gone. */
function purgeAssets(\PDO $db, callable $deleteFile): void
{
    if ($db->inTransaction()) {
        throw new \RuntimeException('Do not call this inside a transaction.');
    }
    // Retirement is final, so an unused asset stays unused.
    $query = $db->query(
        "SELECT id, status FROM assets WHERE status IN ('retired', 'retrying')"
        . ' AND delete_after <= ' . ASSET_NOW
        . " AND NOT EXISTS (SELECT 1 FROM asset_uses WHERE asset_id = assets.id)"
    );
    $failure = null;
    foreach ($query->fetchAll(\PDO::FETCH_NUM) as [$assetId, $status]) {
        try {
            callOrThrow($deleteFile, $assetId); // Your code.
        } catch (\Throwable $error) {
            $failure = $error; // It is retried once, a day later, and must not block the others.
            $db->prepare('UPDATE assets SET status = ?, delete_after = ' . ASSET_NOW . ' + 86400'
                . ' WHERE id = ? AND status = ?')
                ->execute([$status === 'retired' ? 'retrying' : 'failed', $assetId, $status]);
            continue;
        }
        $db->prepare("UPDATE assets SET status = 'deleted' WHERE id = ?")->execute([$assetId]);
    }
    if ($failure !== null) {
        throw $failure;
    }
}
