<?php
// Memoizes bcrypt across runs, in the file LABKIT_HASH_CACHE, because one call costs more than the
// rest of a request. Laravel's hashers call these two functions without a leading backslash, so PHP
// finds them here first. Every result, error and use of random bytes is that of PHP's own function.
// Fewer rounds would not do: Laravel rehashes a password at login if its hash has another cost.
namespace LockLab {
    /** Call a pure function whose result is a word or a boolean, and return that as a string. */
    function memoized(
        string $function,
        #[\SensitiveParameter]
        string ...$arguments
    ): string {
        $key = hash('sha256', serialize([$function, $arguments]));
        $cache = fopen(getenv('LABKIT_HASH_CACHE'), 'a+');
        // The semicolon shows that the run which wrote an entry was not killed in the middle of it.
        if (preg_match("/^$key (\\S*);$/m", stream_get_contents($cache, -1, 0), $entry)) {
            return $entry[1];
        }
        $result = (string) $function(...$arguments);
        fwrite($cache, "\n$key $result;");
        return $result;
    }
}

namespace Illuminate\Hashing {
    use function LockLab\memoized;

    if (!function_exists(__NAMESPACE__ . '\password_verify')) {
        function password_verify(
            #[\SensitiveParameter]
            $password,
            $hash
        ) {
            if (!is_string($password) || !is_string($hash)) {
                return \password_verify($password, $hash);
            }
            return (bool) memoized('password_verify', $password, $hash);
        }
    }

    if (!function_exists(__NAMESPACE__ . '\password_hash')) {
        function password_hash(
            #[\SensitiveParameter]
            $password,
            $algorithm,
            array $options = []
        ) {
            $cost = $options['cost'] ?? null; // a string if it comes from the environment
            $cost = is_string($cost) ? (int) $cost : $cost;
            $isBcrypt = $algorithm === PASSWORD_BCRYPT && in_array($cost, range(4, 31), true);
            if (!$isBcrypt || !is_string($password)) {
                return \password_hash($password, $algorithm, $options);
            }
            // The cheapest hash checks the arguments and draws the salt, which the seed repeats.
            $salt = substr(\password_hash($password, $algorithm, ['cost' => 4] + $options), 7, 22);
            return memoized('crypt', $password, sprintf('$2y$%02d$%s', $cost, $salt));
        }
    }
}
