<?php

/** Calls $work with the path of a new, empty file, and deletes the file afterwards. */
function withExportFile(string $directory, callable $work): mixed
{
    // begin excerpt
    $path = "$directory/export-" . bin2hex(random_bytes(16)) . '.csv';
    // Mode x fails if the file exists.
    $file = fopen($path, 'x') ?: throw new \RuntimeException("Cannot create $path.");
    fclose($file);
    try {
        return $work($path);
    } finally {
        if (file_exists($path)) { // The work may have moved it.
            unlink($path);
        }
    }
    // end excerpt
}
