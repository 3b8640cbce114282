<?php

// PDO, phpredis, file and clock functions that wait for the scheduler before each operation.

namespace Harness {
    const FILE_FUNCTIONS = [
        'fopen', 'fread', 'fwrite', 'fsync', 'ftruncate', 'stream_get_contents', 'file_exists',
        'file_get_contents', 'file_put_contents', 'rename', 'link', 'symlink', 'unlink',
    ];

    function step(string $kind, array $words, callable $action): mixed
    {
        if (Driver::$gated) {
            if (Driver::$laravel && $kind === 'sql') {
                requireSameTransactionState($words[0]);
            }
            request('gate', $kind, implode(' ', array_filter($words, 'is_scalar')));
        }
        while (true) {
            try {
                return $action();
            } catch (\PDOException $error) {
                if (!str_contains($error->getMessage(), 'is locked') || !request('wait_for_lock')) {
                    throw $error;
                }
            }
        }
    }

    final class GatedStatement extends \PDOStatement
    {
        public function execute(?array $params = null): bool
        {
            return step('sql', [$this->queryString], function () use ($params) {
                $this->closeCursor(); // SQLite needs a reset after SQLITE_BUSY.
                return parent::execute($params);
            });
        }
    }

    final class GatedPdo extends \PDO
    {
        /** As after a serialization failure, a deferred constraint or a cluster's conflict. */
        public bool $failsNextCommit = false;

        public function __construct(string $dsn, ?string $user, ?string $password, ?string $setup)
        {
            parent::__construct($dsn, $user, $password);
            $this->setAttribute(self::ATTR_STATEMENT_CLASS, [GatedStatement::class]);
            if ($setup) {
                parent::exec($setup);
            }
            if (str_starts_with($dsn, 'sqlite:')) {
                parent::exec('PRAGMA synchronous = OFF; PRAGMA busy_timeout = 0');
            }
        }

        public function exec(string $statement): int|false
        {
            return step('sql', [$statement], fn () => parent::exec($statement));
        }

        public function query(string $query, mixed ...$options): \PDOStatement|false
        {
            return step('sql', [$query], fn () => parent::query($query, ...$options));
        }

        public function beginTransaction(): bool
        {
            return step('sql', ['BEGIN'], parent::beginTransaction(...));
        }

        public function commit(): bool
        {
            if ($this->failsNextCommit) {
                $this->failsNextCommit = false;
                $this->rollBack();
                throw new \PDOException('The first attempt fails.');
            }
            return step('sql', ['COMMIT'], parent::commit(...));
        }

        public function rollBack(): bool
        {
            return step('sql', ['ROLLBACK'], parent::rollBack(...));
        }
    }

    // The signatures differ between phpredis versions, so the subclass is generated.
    $methods = '';
    foreach ((new \ReflectionClass(\Redis::class))->getMethods() as $method) {
        $byReference = array_filter($method->getParameters(), fn ($p) => $p->isPassedByReference());
        $type = $method->hasReturnType() ? ": {$method->getReturnType()}" : '';
        $local = preg_match('/^_|Option$|LastError$|^(getDbNum|close|connect|auth|select)$/', $method->name);
        if (!$byReference && !$local && $type !== ': void') {
            $methods .= "function $method->name(...\$a)$type { return \Harness\step(
                'redis', ['$method->name', ...\$a], fn () => parent::$method->name(...\$a)); }";
        }
    }
    eval("namespace Harness; use Redis; final class GatedRedis extends Redis { $methods }");

    foreach (FILE_FUNCTIONS as $name) {
        eval("namespace Harness\Files; function $name(...\$a) {
            return \Harness\step('file', ['$name', ...\$a], fn () => \\$name(...\$a)); }");
    }
}

namespace Harness\Files {
    function flock($file, int $operation, &$wouldBlock = null): bool
    {
        \Harness\request('gate', 'file', 'flock');
        while (!\flock($file, $operation | LOCK_NB, $wouldBlock)) {
            if ($operation & LOCK_NB || !\Harness\request('wait_for_lock')) {
                return false;
            }
        }
        return true;
    }
}

namespace {
    function sleep(int $seconds): int
    {
        return (int) Harness\request('sleep', $seconds);
    }

    function usleep(int $microseconds): void
    {
        Harness\request('sleep', $microseconds / 1e6);
    }

    function time(): int
    {
        return (int) Harness\Driver::$now;
    }

    function microtime(bool $asFloat = false): float|string
    {
        $now = Harness\Driver::$now;
        return $asFloat ? $now : sprintf('%.8f %d', fmod($now, 1), time());
    }

    function hrtime(bool $asNumber = false): int|array
    {
        $now = (int) (Harness\Driver::$now * 1e9);
        return $asNumber ? $now : [time(), $now % 1_000_000_000];
    }
}
