<?php
// Under `php -S`, supplies PHP-FPM's way to end a response early, and reports a fatal error, which
// cannot change a status that has been sent.
if (!function_exists('fastcgi_finish_request')) {
    function fastcgi_finish_request(): bool
    {
        static $isFinished = false;
        if ($isFinished) {
            return false;
        }
        for ($level = ob_get_level(); $level > 0; $level--) {
            @ob_end_flush();
        }
        ignore_user_abort(true);
        if (ob_get_level() === 0) {
            echo "\0labkit: end of response\0"; // Lock Lab discards the rest; see web/exchange.py
        } else {
            ob_start(static function () { return ''; }); // a buffer that is compressing cannot be removed
        }
        flush();
        return $isFinished = true;
    }
}
register_shutdown_function(static function (): void {
    $fatal = E_ERROR | E_PARSE | E_CORE_ERROR | E_COMPILE_ERROR | E_USER_ERROR;
    if ((error_get_last()['type'] ?? 0) & $fatal) {
        file_put_contents('php://stderr', "\nlabkit: uncaught fatal error\n");
    }
});
