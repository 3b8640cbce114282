<?php

/** Returns the path of a new, empty file, which stays until you delete it. */
function createExportFile(string $directory): string
{
    $path = "$directory/export-" . bin2hex(random_bytes(16)) . '.csv';
    // Mode x fails if the file exists.
    $file = fopen($path, 'x') ?: throw new \RuntimeException("Cannot create $path.");
    fclose($file);
    return $path;
}

// if laravel symfony
// separate code
// else
// supporting code
// endif
/** For a temporary file: calls $work with its path, and deletes the file afterwards. */
function withExportFile(string $directory, callable $work): mixed
{
    $path = createExportFile($directory);
    try {
        return $work($path);
    } finally {
        if (file_exists($path)) { // The work may have moved it.
            unlink($path);
        }
    }
}
