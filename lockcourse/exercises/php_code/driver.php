<?php
// Loads a learner's answer, calls one function, and reports the outcome; see php_worker.py.

namespace LockLab;

/** The answer cannot be graded, whatever the schedule. */
final class Unusable extends \Error
{
    public function __construct(public string $kind, string $message)
    {
        parent::__construct($message);
    }
}

final class Driver
{
    public static array $call;
    /** Kept until the process ends, like the connections of a queue worker. */
    private static array $connections = [];
    private static bool $reported = false;

    /** Finds a function in any namespace. The answer's own take precedence over the helpers. */
    public static function find(string $name): string
    {
        foreach (get_defined_functions()['user'] as $function) {
            if (strcasecmp((new \ReflectionFunction($function))->getShortName(), $name) === 0) {
                return $function;
            }
        }
        throw new Unusable('function', $name);
    }

    public static function callFunction(): void
    {
        foreach (self::$call['helpers'] as $file) {
            require $file;
        }
        $function = self::find(self::$call['function']);
        $arguments = array_map(self::argument(...), self::$call['arguments']);
        self::report(['value' => $function(...$arguments)]);
    }

    public static function requireExtension(string $name): void
    {
        if (!extension_loaded($name)) {
            throw new Unusable('extension', $name);
        }
    }

    public static function reportException(\Throwable $error): void
    {
        if ($error instanceof Unusable) {
            self::report(['unusable' => $error->kind, 'message' => $error->getMessage()]);
            return;
        }
        self::report(self::describe($error));
    }

    /** Called by every catch block of the copy that php_reruns.py makes of a failed answer. */
    public static function logCaught(\Throwable $error): void
    {
        $entry = json_encode(self::describe($error), JSON_UNESCAPED_SLASHES | JSON_INVALID_UTF8_SUBSTITUTE);
        file_put_contents(self::$call['caught_log'], "$entry\n", FILE_APPEND);
    }

    /** Handles the endings that cannot be caught: a fatal error, exit and die. */
    public static function shutDown(): void
    {
        if (self::$reported) {
            return;
        }
        $error = error_get_last();
        if ($error && $error['type'] & (E_ERROR | E_PARSE | E_COMPILE_ERROR | E_USER_ERROR)) {
            $lines = self::answerLines([$error]);
            self::report(['unusable' => 'fatal', 'message' => $error['message'], 'lines' => $lines]);
            exit(0);
        }
        if (self::$call['function'] !== null) {
            self::report(['error' => 'Exit', 'message' => 'the code called exit or die']);
            exit(0);
        }
    }

    private static function argument(array $argument): mixed
    {
        return match ($argument['kind']) {
            'value' => $argument['value'],
            'url' => getenv($argument['variable']),
            'redis' => self::$connections[] = self::connectToRedis(),
            'pdo' => self::$connections[] = self::connectToDatabase(),
        };
    }

    private static function connectToRedis(): \Redis
    {
        $redis = new \Redis();
        $redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
        return $redis;
    }

    private static function connectToDatabase(): \PDO
    {
        $driver = getenv('DB_CONNECTION');
        self::requireExtension("pdo_$driver");
        [$host, $port, $name] = array_map('getenv', ['DB_HOST', 'DB_PORT', 'DB_DATABASE']);
        return new \PDO(
            "$driver:host=$host;port=$port;dbname=$name",
            getenv('DB_USERNAME'),
            getenv('DB_PASSWORD'),
            [\PDO::ATTR_ERRMODE => \PDO::ERRMODE_EXCEPTION],
        );
    }

    private static function describe(\Throwable $error): array
    {
        $origin = ['file' => $error->getFile(), 'line' => $error->getLine()];
        return [
            'error' => explode("\0", $error::class)[0], // An anonymous class has a suffix.
            'message' => $error->getMessage(),
            'lines' => self::answerLines([$origin, ...$error->getTrace()]),
            // With HY093, PDO refuses parameters that do not match the placeholders.
            'is_slip' => $error instanceof \Error || $error->getCode() === 'HY093',
        ];
    }

    private static function answerLines(array $frames): array
    {
        $inAnswer = fn (array $frame) => ($frame['file'] ?? '') === self::$call['file'];
        return array_column(array_filter($frames, $inAnswer), 'line');
    }

    private static function report(array $outcome): void
    {
        self::$reported = true;
        foreach (self::$connections as $connection) {
            if ($connection instanceof \PDO && $connection->inTransaction()) {
                $outcome['in_transaction'] = true;
            }
        }
        $flags = JSON_UNESCAPED_SLASHES | JSON_INVALID_UTF8_SUBSTITUTE
            | JSON_PARTIAL_OUTPUT_ON_ERROR | JSON_PRESERVE_ZERO_FRACTION;
        fwrite(STDOUT, "\nlabkit: returned " . json_encode($outcome, $flags) . "\n");
    }
}

ini_set('memory_limit', '128M'); // PHP's default, which Debian removes on the command line.
ini_set('display_errors', '1');
ini_set('log_errors', '0');
ini_set('error_log', '');
Driver::$call = json_decode(getenv('LABKIT_CALL'), true);
register_shutdown_function(Driver::shutDown(...));
try {
    array_map(Driver::requireExtension(...), Driver::$call['extensions']);
    require Driver::$call['file']; // At the top level, so that a script's variables are global.
    if (Driver::$call['function'] !== null) {
        Driver::callFunction();
    }
} catch (\Throwable $error) {
    Driver::reportException($error);
}
