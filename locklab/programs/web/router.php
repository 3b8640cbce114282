<?php
// The router script of `php -S`. Like the usual nginx or Apache configuration, it passes every path
// that is not a file to the front controller, which runs in its own directory.
if (
    (static function (): bool {
        $script = getenv('LABKIT_FRONT_CONTROLLER');
        $name = '/' . basename($script);
        $path = rawurldecode(explode('?', $_SERVER['REQUEST_URI'])[0]);
        if ($path !== $name && is_file($_SERVER['DOCUMENT_ROOT'] . $path)) {
            return true;
        }
        $_SERVER['SCRIPT_FILENAME'] = $script;
        $_SERVER['SCRIPT_NAME'] = $name;
        $_SERVER['PHP_SELF'] = strpos($path, "$name/") === 0 ? $path : $name;
        $_SERVER += getenv(); // as under PHP-FPM
        chdir(dirname($script));
        return false;
    })()
) {
    return false; // PHP serves the file itself
}
// Laravel loads these classes only to create a lock that other processes cannot see, or that is a file.
register_shutdown_function(static function (): void {
    foreach (['ArrayLock', 'CacheLock', 'NoLock'] as $name) {
        if (class_exists("Illuminate\\Cache\\$name", false)) {
            file_put_contents('php://stderr', "\nA cache lock is in files or memory.\n"); // see request_worker.py
        }
    }
});
// Older versions of PHP do not apply these two settings to a router script.
if (ini_get('auto_prepend_file')) {
    require_once ini_get('auto_prepend_file');
}
try {
    require $_SERVER['SCRIPT_FILENAME'];
} catch (Throwable $locklabError) {
    // An exception handler can no longer turn a late error into a response.
    if (headers_sent()) {
        file_put_contents('php://stderr', "\nlabkit: uncaught " . get_class($locklabError) . "\n");
    }
    throw $locklabError;
}
if (ini_get('auto_append_file') && PHP_VERSION_ID < 80400) {
    require ini_get('auto_append_file');
}
