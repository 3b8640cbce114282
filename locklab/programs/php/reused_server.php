<?php
// Prepares each request of a server that may serve several runs; see web/php_server.py.
// The file LABKIT_RUN_FILE is created when a run begins, and removed when the run is over.

// This is no closure, because that would shift the IDs of the application's objects.
function locklab_end_aborted_request(string $runFile): void
{
    if (connection_status() & CONNECTION_TIMEOUT && !file_exists($runFile)) {
        exit; // This skips the application's shutdown functions.
    }
}

(static function (string $runFile): void {
    $needed = [
        'ini_set', 'filemtime', 'file_exists', 'connection_status', 'clearstatcache',
        'get_loaded_extensions', 'memory_reset_peak_usage',
    ];
    if (PHP_VERSION_ID < 80200 || PHP_ZTS || array_filter($needed, 'function_exists') !== $needed
        || ini_get('open_basedir') || !in_array(ini_get('ffi.enable'), [false, '', '0', 'preload'], true)) {
        return; // Without the next line, the server is not used again.
    }
    $extensions = implode(',', array_merge(get_loaded_extensions(), get_loaded_extensions(true)));
    file_put_contents('php://stderr', "\nlabkit extensions $extensions\n");

    // OPcache compares times in whole seconds, so it must not keep a file that has just been written.
    // It measures the age on the virtual clock, and 0 would disable the check.
    $realTime = filemtime($runFile);
    ini_set('opcache.file_update_protection', (string) ($_SERVER['REQUEST_TIME'] - $realTime + 2 ?: 1));

    // PHP keeps these from one request to the next.
    clearstatcache(true); // the targets of symbolic links
    function_exists('textdomain') && textdomain('messages');
    function_exists('pcntl_alarm') && pcntl_alarm(0);
    function_exists('readline_clear_history') && readline_clear_history();
    while (function_exists('openssl_error_string') && openssl_error_string() !== false) {
    }
    $limit = ini_get('memory_limit');
    @ini_set('memory_limit', '2M'); // This frees the chunks that memory_get_usage(true) would count.
    ini_set('memory_limit', $limit);
    memory_reset_peak_usage();
    error_clear_last();

    register_shutdown_function('locklab_end_aborted_request', $runFile);
})(getenv('LABKIT_RUN_FILE'));
