<?php
// Reports an exception that reaches the handler of set_exception_handler; see uncaught.py.
// The script is required at the top level, so that its variables stay global.
if (PHP_SAPI === 'cli-server') {
    if (getenv('LABKIT_RUN_FILE')) {
        require_once __DIR__ . '/reused_server.php';
    }
    require_once __DIR__ . '/after_response.php';
}
if (get_cfg_var('locklab.earlier_prepend_file')) {
    require get_cfg_var('locklab.earlier_prepend_file');
}
if (
    (static function (): bool {
        $isWorker = getenv('LABKIT_WATCH_EXCEPTIONS');
        // The failure of a PHP subprocess is for its parent to judge.
        function_exists('putenv') && putenv('LABKIT_WATCH_EXCEPTIONS');
        unset($_SERVER['LABKIT_WATCH_EXCEPTIONS'], $_ENV['LABKIT_WATCH_EXCEPTIONS']);
        $script = $_SERVER['SCRIPT_FILENAME'] ?? '';
        return $isWorker && PHP_SAPI === 'cli' && PHP_MAJOR_VERSION >= 8 && is_file($script)
            // Such a script may be testing whether it is the main one.
            && strpos(file_get_contents($script), 'debug_backtrace') === false;
    })()
) {
    try {
        require realpath($_SERVER['SCRIPT_FILENAME']);
        if (ini_get('auto_append_file')) {
            require ini_get('auto_append_file');
        }
    } catch (Throwable $locklabError) {
        $locklabHandler = set_exception_handler(null);
        if ($locklabHandler === null) {
            throw $locklabError;
        }
        file_put_contents('php://stderr', "\nlabkit: uncaught " . get_debug_type($locklabError) . "\n");
        $locklabHandler($locklabError);
    }
    exit; // otherwise PHP would now run the script itself
}
