<?php
// Appends each exception of $app to the file LABKIT_EXCEPTION_FILE; see setup_failure.py.
namespace LockLab;

use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Database\Migrations\Migrator;
use Illuminate\Database\Seeder;
use Illuminate\Support\Str;
use PDOException;
use Throwable;

$record = static function (Throwable $error) use ($app): Throwable {
    $root = $app->basePath() . '/';
    $source = '';
    $phase = $app->isBooted() ? 'other' : 'start';
    foreach ([['file' => $error->getFile(), 'line' => $error->getLine()], ...$error->getTrace()] as $frame) {
        $file = $frame['file'] ?? '';
        $isOwn = Str::startsWith($file, $root) && !Str::startsWith($file, ["{$root}vendor/", "{$root}artisan"]);
        if ($source === '' && $isOwn) {
            $source = Str::after($file, $root) . ':' . $frame['line'];
        }
        foreach (['seeder' => Seeder::class, 'migration' => Migrator::class] as $name => $class) {
            if ($phase === 'other' && is_a($frame['class'] ?? '', $class, true)) {
                $phase = $name; // The innermost one counts, because the migrator also runs --seed.
            }
        }
    }
    file_put_contents(getenv('LABKIT_EXCEPTION_FILE'), json_encode([
        'name' => class_basename($error),
        'message' => $error->getMessage(),
        'source' => $source,
        'phase' => $phase,
        'sql_state' => $error instanceof PDOException ? (string) ($error->errorInfo[0] ?? '') : '',
        'sql_code' => $error instanceof PDOException ? (int) ($error->errorInfo[1] ?? 0) : 0,
    ], JSON_INVALID_UTF8_SUBSTITUTE) . "\n", FILE_APPEND);
    return $error;
};

// Unlike reportable(), map() also sees what Laravel does not log, such as a failed firstOrFail().
$app->afterResolving(ExceptionHandler::class, static function ($handler) use ($record): void {
    if (method_exists($handler, 'map')) {
        $handler->map(Throwable::class, $record);
    }
});
