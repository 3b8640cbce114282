"""Times `--check correct-lock` on six correct locks, beside another version of Lock Lab.

    python -m benchmarks.lock_costs CHECKOUT [--only TEXT] [--without-bytecode]

Requires an idle Linux machine, and PHP with phpredis, Laravel and Symfony Lock on its include path.
"""

import argparse
import shutil
import sys
import tempfile
from pathlib import Path

import redis

from benchmarks.applications.measure import ROOT, Measurement, explore
from locklab.engine.model.verdict import Verdict

PYTHON = """import os, time, redis
from urllib.request import urlopen
client, api = redis.Redis.from_url(os.environ["REDIS_URL"]), os.environ["API_URL"]
"""
SKIPS = """lock = client.lock("lock:rates", timeout=30)
if lock.acquire(blocking=False):
    try:
        client.set("rates", urlopen(f"{api}/rates", timeout=10).read(), ex=3600)
    finally:
        lock.release()
"""
WAITS = """if client.get("rates") is None:
    with client.lock("lock:rates", timeout=30, blocking_timeout=5):
        if client.get("rates") is None:
            client.set("rates", urlopen(f"{api}/rates", timeout=10).read(), ex=3600)
"""
RENEWS = """lock = client.lock("lock:sync", timeout=60)
if lock.acquire(blocking=False):
    try:
        for page in (1, 2, 3):
            lock.reacquire()
            body = urlopen(f"{api}/products?page={page}", timeout=10).read()
            client.set(f"products:{page}", body)
    finally:
        lock.release()
"""
SLEEPS = """lock = client.lock("lock", timeout=30)
if lock.acquire(blocking=False):
    try:
        client.set("started_at", time.time())
        for part in range(int(client.get("next") or 0), 3):
            time.sleep(12)
            lock.reacquire()
            urlopen(f"{api}/parts/{part}", b"").read()
            client.set("next", part + 1)
    finally:
        lock.release()
"""
LARAVEL = r"""<?php
require 'Illuminate/autoload.php';
$address = ['host' => getenv('REDIS_HOST'), 'port' => (int) getenv('REDIS_PORT')];
$redis = (new Illuminate\Redis\Connectors\PhpRedisConnector())
    ->connect($address + ['read_timeout' => 2], []);
$lock = new Illuminate\Cache\PhpRedisLock($redis, 'member:7', 60);
$lock->block(2, fn () => $redis->set('points', $redis->get('points') + 1));
"""
SYMFONY = r"""<?php
require 'Symfony/Component/Lock/autoload.php';
use Symfony\Component\Lock\{LockFactory, Store\RedisStore};
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
$lock = (new LockFactory(new RedisStore($redis)))->createLock('member:7', 60);
if (!$lock->acquire()) exit;
sleep(40);
$lock->refresh();
sleep(40);
$redis->set('points', $redis->get('points') + 1);
$lock->release();
"""
LOCKS = {
    "redis-py skips": PYTHON + SKIPS,
    "redis-py waits": PYTHON + WAITS,
    "redis-py renews": PYTHON + RENEWS,
    "redis-py sleeps and renews": PYTHON + SLEEPS,
    "Laravel waits": LARAVEL,
    "Symfony sleeps and renews": SYMFONY,
}


def uncompiled_redis_py(folder: Path, checkout: Path) -> dict[str, str]:
    """Install redis-py as uv does in a Docker image, and return the variables that select it."""
    packages, without = folder / "site-packages", shutil.ignore_patterns("__pycache__")
    shutil.copytree(Path(redis.__file__).parent, packages / "redis", ignore=without)
    return {"PYTHONPATH": f"{checkout}:{packages}", "PYTHONDONTWRITEBYTECODE": "1"}


def check(source: str, checkout: Path, has_bytecode: bool) -> Measurement:
    if source.startswith("<?php"):
        file, arguments = "job.php", ["php job.php", "--set=points=5"]
    else:
        file, arguments = "job.py", [f"{sys.executable} job.py", "--http=API_URL=api.json"]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, file).write_text(source)
        Path(folder, "api.json").write_text("{}")
        arguments.append("--check=correct-lock")
        variables = {} if has_bytecode else uncompiled_redis_py(Path(folder), checkout)
        cost = explore(arguments, Path(folder), 600, checkout, **variables)
    if cost.result["verdict"] != Verdict.HOLDS:
        sys.exit(f"This lock did not pass with {checkout}:\n{source}\n{cost.result}")
    return cost


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("baseline", type=Path, metavar="CHECKOUT")
    parser.add_argument("--only", default="", metavar="TEXT", help="measure the locks with TEXT")
    parser.add_argument("--without-bytecode", action="store_true", help="as in many Docker images")
    options = parser.parse_args()
    baseline, has_bytecode = options.baseline.resolve(), not options.without_bytecode
    if not (locks := {name: source for name, source in LOCKS.items() if options.only in name}):
        parser.error(f"no lock has {options.only!r} in its name. Try 'redis-py' or 'waits'.")
    if not (baseline / "locklab").is_dir():
        parser.error(f"{baseline} has no locklab folder. Create a checkout with git worktree add.")
    old_s = new_s = 0.0
    for name, source in locks.items():
        old, new = (check(source, checkout, has_bytecode) for checkout in (baseline, ROOT))
        old_s, new_s = old_s + old.cpu_s, new_s + new.cpu_s
        runs = f"{old.result['program_runs']} -> {new.result['program_runs']} runs"
        print(f"{name}: {old.cpu_s:.0f} -> {new.cpu_s:.0f} CPU s, {runs}", flush=True)
    print(f"Total: {old_s:.0f} -> {new_s:.0f} CPU s, ratio {new_s / old_s:.2f}")


if __name__ == "__main__":
    main()
