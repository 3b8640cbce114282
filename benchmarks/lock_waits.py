"""The waiting locks that `typical_costs.py` checks, each with a TTL of five minutes."""

import sys
from pathlib import Path

REDIS_PY = """import os, redis
client = redis.Redis.from_url(os.environ["REDIS_URL"])
with client.lock("lock:points", timeout=300):
    points = int(client.get("points"))
    client.set("points", points + 1)
"""
PHP = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.0);
$work = function () use ($redis) {
    $points = $redis->get('points');
    $redis->set('points', $points + 1);
};
"""
PHPREDIS = """$token = bin2hex(random_bytes(16));
$deadline = microtime(true) + 10;
while (!$redis->set('lock:points', $token, ['nx', 'ex' => 300])) {
    if (microtime(true) > $deadline) exit(1);
    usleep(250_000);
}
$work();
$release = 'if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end';
$redis->eval($release, ['lock:points', $token], 1);
"""
PROGRAMS = {
    "redis-py": (sys.executable, "job.py", REDIS_PY),
    "phpredis": ("php", "job.php", PHP + PHPREDIS),
}


def prepare(folder: Path, library: str) -> list[str]:
    """Write a library's program, and return the arguments of `locklab explore` that check it."""
    interpreter, name, source = PROGRAMS[library]
    (folder / name).write_text(source)
    return [f"{interpreter} {name}", "--set", "points=5", "--check", "correct-lock"]
