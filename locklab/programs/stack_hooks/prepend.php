<?php
// Logs the call stack on SIGURG; see call_stacks.py. The handler runs when the pending call returns.
if (function_exists('pcntl_signal') && function_exists('pcntl_async_signals')) {
    (static function (string $path) {
        $log = static function (array $entry) use ($path) {
            file_put_contents($path, json_encode($entry + ['pid' => getmypid()]) . "\n", FILE_APPEND);
        };
        pcntl_async_signals(true);
        pcntl_signal(SIGURG, static function () use ($log, $path) {
            $frames = [];
            foreach (debug_backtrace(DEBUG_BACKTRACE_IGNORE_ARGS) as $frame) {
                if (isset($frame['file'])) {
                    $frames[] = [$frame['file'], $frame['line']];
                }
            }
            // If the application dispatches signals itself, the call returned long ago.
            $log(['frames' => pcntl_async_signals() ? $frames : []]);
            while (file_exists("$path.halt")) {
                sleep(1);
            }
        });
        $log(['language' => 'php']);
    })(getenv('LABKIT_STACK_LOG'));
}
if (get_cfg_var('locklab.auto_prepend_file')) {
    require get_cfg_var('locklab.auto_prepend_file');
}
