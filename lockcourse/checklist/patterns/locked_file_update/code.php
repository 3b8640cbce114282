<?php

require_once __DIR__ . '/../../code/includes/replace_file.php';

/** $change receives the text or null. It returns the new text, or null to decline. */
function updateFile(string $path, callable $change): bool
{
    clearstatcache(true, $path);
    $path = realpath($path) ?: $path; // All symbolic links to the file must share one lock.
    $lock = @fopen("$path.lock", 'ce') ?: fopen("$path.lock", 're'); // Another user may own it.
    if (!$lock || !flock($lock, LOCK_EX)) { // Other writers wait here.
        throw new \RuntimeException("Cannot lock $path.lock.");
    }
    try {
        $text = file_exists($path) ? file_get_contents($path) : null;
        if ($text === false || ($text !== null && strlen($text) !== filesize($path))) {
            throw new \RuntimeException("Cannot read $path.");
        }
        $changed = $change($text); // Your checks and your change.
        if ($changed !== null) {
            replaceFile($path, $changed); // Writes a temporary file and renames it.
        }
        return $changed !== null;
    } finally {
        fclose($lock); // Releases the lock.
    }
}

// if laravel symfony
// separate code
// else
// supporting code
// endif
/** An update that is safe to retry. Returns false if it was already applied. */
function addCredit(string $path, string $operationId, int $cents): bool
{
    return updateFile($path, function (?string $text) use ($operationId, $cents): ?string {
        $text ??= '{"balance": 0, "operations": []}';
        $account = json_decode($text, flags: JSON_THROW_ON_ERROR);
        $known = array_map(fn ($id) => is_int($id) ? "$id" : $id, $account->operations);
        if (in_array($operationId, $known, true)) {
            return null;
        }
        $account->balance += $cents;
        $account->operations[] = $operationId;
        return json_encode($account, JSON_THROW_ON_ERROR);
    });
}
