"""Measures what waiting for a lock adds to the cost of `--check correct-lock`.

    python benchmarks/lock_waits.py [--only LIBRARY] [--sleep SECONDS] [--pauses N]

Each library's lock, with a TTL of five minutes, is checked once with its ordinary wait and once
failing fast. The goal is at most three times the CPU time, which includes that of the workers.
Requires Linux, and PHP with phpredis, Laravel and Symfony Lock on its include path.
"""

import argparse
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

REDIS_PY = """import os, time, redis
client = redis.Redis.from_url(os.environ["REDIS_URL"])
with client.lock("lock:points", timeout=300, blocking=WAITS):
    points = int(client.get("points"))
    if SLEEP:
        time.sleep(SLEEP)
    client.set("points", points + 1)
"""
PHP = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.0);
$work = function () use ($redis) {
    $points = $redis->get('points');
    if (SLEEP) sleep(SLEEP);
    $redis->set('points', $points + 1);
};
"""
PHPREDIS = """$token = bin2hex(random_bytes(16));
$deadline = microtime(true) + 10;
while (!$redis->set('lock:points', $token, ['nx', 'ex' => 300])) {
    if (!WAITS || microtime(true) > $deadline) exit(1);
    usleep(250_000);
}
$work();
$release = 'if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end';
$redis->eval($release, ['lock:points', $token], 1);
"""
SYMFONY = r"""require 'Symfony/Component/Lock/autoload.php';
use Symfony\Component\Lock\{LockFactory, Store\RedisStore};
$lock = (new LockFactory(new RedisStore($redis)))->createLock('lock:points', 300);
if ($lock->acquire(WAITS)) {
    $work();
    $lock->release();
}
"""
LARAVEL = r"""require 'Illuminate/autoload.php';
$connection = new Illuminate\Redis\Connections\PhpRedisConnection($redis);
$lock = new Illuminate\Cache\PhpRedisLock($connection, 'lock:points', 300);
WAITS ? $lock->block(10, $work) : $lock->get($work);
"""
PROGRAMS = {
    "redis-py": (sys.executable, "job.py", REDIS_PY),
    "phpredis": ("php", "job.php", PHP + PHPREDIS),
    "symfony": ("php", "job.php", PHP + SYMFONY),
    "laravel": ("php", "job.php", PHP + LARAVEL),
}


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def prepare(folder: Path, library: str, waits: bool, sleep_s: int = 0) -> list[str]:
    """Write a library's program, and return the arguments of `locklab explore` that check it."""
    interpreter, name, source = PROGRAMS[library]
    (folder / name).write_text(source.replace("WAITS", str(waits)).replace("SLEEP", str(sleep_s)))
    return [f"{interpreter} {name}", "--set", "points=5", "--check", "correct-lock"]


def measure(library: str, waits: bool, sleep_s: int, pauses: int) -> float:
    """Return the CPU seconds of one check, which must pass."""
    with tempfile.TemporaryDirectory() as folder:
        arguments = prepare(Path(folder), library, waits, sleep_s)
        command = [sys.executable, "-m", "locklab", "explore", *arguments, "--pauses", str(pauses)]
        before = cpu_seconds()
        result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if result.returncode:
        sys.exit(f"The lock of {library} did not pass:\n{result.stdout}{result.stderr}")
    return cpu_seconds() - before


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--only", choices=PROGRAMS)
    parser.add_argument("--sleep", type=int, default=0, help="seconds of sleep under the lock")
    parser.add_argument("--pauses", type=int, default=1)
    options = parser.parse_args()
    print("library   fails fast    waits  ratio")
    for library in [options.only] if options.only else PROGRAMS:
        fast, waiting = (
            measure(library, waits, options.sleep, options.pauses) for waits in (False, True)
        )
        print(f"{library:9} {fast:8.1f} s {waiting:6.1f} s {waiting / fast:6.1f}", flush=True)


if __name__ == "__main__":
    main()
