"""Symfony Cache locks its own source files, and packs two times into each entry."""

import struct
import time

import pytest

from locklab import explore, replay, request, serializable, serializable_outcome
from locklab.programs.php.symfony_cache import is_stampede_lock
from locklab.web.frameworks.symfony_entries import read_entry

REGISTRY = r"<?php namespace Symfony\Component\Cache; $files = ['RedisAdapter.php'];"
#: The price 30, computed in 1 ms at the start time and kept for an hour.
ENTRIES = {
    "serialize": b'O:1:"\xa9":1:{s:6:"\x89#\x18\x07@\x1d";i:30;}',
    "igbinary": b"\0\0\0\x02\x17\x01\xa9\x14\x01\x11\x06\x89#\x18\x07@\x1d\x06\x1e",
    "tag-aware": b"\x9d\x99\xdf\x49\x0e\0\0\0\x01_\0\0\0i:30;",
}
APP = r"""<?php
require 'Symfony/Component/Cache/autoload.php';
require 'Symfony/Component/Cache/Traits/ValueWrapper.php'; // Debian's autoloader misses it.
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
$cache = new Symfony\Component\Cache\Adapter\RedisAdapter($redis);
if ($_SERVER['REQUEST_METHOD'] === 'POST') {
    $redis->set('base', 31);
    $cache->delete('price');
} else {
    $cache->get('price', function ($item) use ($redis) {
        $item->expiresAfter(3600);
        return [(int) $redis->get('base'), new DateTimeImmutable()];
    });
}
"""


@pytest.fixture
def adapter(tmp_path):
    (tmp_path / "Adapter").mkdir()
    (tmp_path / "LockRegistry.php").write_text(REGISTRY)
    (file := tmp_path / "Adapter/RedisAdapter.php").touch()
    return file


def test_only_the_files_of_symfonys_registry_are_its_locks(adapter, tmp_path):
    assert is_stampede_lock(str(adapter))
    assert not is_stampede_lock(str(adapter.with_name("MyAdapter.php")))
    assert not is_stampede_lock(str(tmp_path / "src/RedisAdapter.php"))
    assert not is_stampede_lock(str(tmp_path / "src/Adapter/RedisAdapter.php"))
    (tmp_path / "LockRegistry.php").write_text(REGISTRY.replace("Symfony", "App"))
    assert not is_stampede_lock(str(adapter))


@pytest.mark.needs("php", "virtual-time")
def test_symfonys_file_lock_is_unavailable_and_prevents_no_pass(php, adapter):
    lock = f'if (flock(fopen("{adapter}", "r"), LOCK_EX | LOCK_NB, $busy) || $busy) exit(1);'
    found = explore(php(f'{lock} $redis->incr("n");'), check=serializable, pauses=0)
    assert found.verdict == "holds within bounds"


@pytest.mark.parametrize("entry", ENTRIES.values(), ids=ENTRIES)
def test_the_times_in_an_entry_are_read(entry):
    times = b" (expires at 1767229200 in Symfony Cache, computed in 1 ms)"
    assert read_entry(entry).readable.removesuffix(times).endswith((b"i:30;", b"\x06\x1e"))
    assert read_entry(entry[1:]) is None


def filling(value=lambda took_s: 30, lifetime_s=lambda took_s: 3600):
    """Return a worker that writes an entry as RedisTagAwareAdapter does."""

    def worker(me):
        start = time.time()
        me.redis.get("timer")
        took_s = time.time() - start
        expiry = struct.pack("<I", int(time.time()) + lifetime_s(took_s) - 1_527_506_807)
        times = expiry + struct.pack(">I", int(took_s * 1000))
        me.redis.set("price", b"\x9d%s_\0\0\0i:%d;" % (times, value(took_s)))

    return worker


@pytest.mark.parametrize(
    ("worker", "is_broken"),
    [
        (filling(), False),
        (filling(value=lambda took_s: 31 if took_s > 1 else 30), True),
        (filling(lifetime_s=lambda took_s: 7200 if took_s > 1 else 3600), True),
    ],
    ids=["same value", "other value", "other lifetime"],
)
def test_a_pause_may_change_only_the_times_in_an_entry(worker, is_broken):
    def setup(lab):
        lab.redis.set("timer", 1, ex=30)

    trace = replay(worker, "B B t A A", setup=setup, check=serializable_outcome)
    assert bool(trace.broken) == is_broken


@pytest.mark.parametrize(
    ("flags", "prices", "verdict"),
    [(0xC0, (30, 30), "undecided"), (0xC0, (30, 31), "violated"), (0x40, (30, 30), "violated")],
    ids=["other tag version", "other value too", "no tags"],
)
def test_an_entry_with_another_tag_version_is_only_a_doubt(flags, prices, verdict):
    def worker(me):
        if not me.redis.get("price"):
            version = me.token()
            is_first = me.redis.setnx("tag", version)
            times = b"\x89#\x18\x07%c\x1d" % flags
            contents = b"i:%d;%s" % (prices[not is_first], version.encode())
            me.redis.set("price", b'O:1:"\xa9":2:{s:6:"%s";%s}' % (times, contents))

    assert explore(worker, check=serializable, pauses=0).verdict == verdict


@pytest.mark.needs("current-php", "virtual-time")
@pytest.mark.parametrize(
    ("other", "verdict"), [("GET /", "holds within bounds"), ("POST /", "violated")]
)
def test_a_request_with_a_cold_cache_gets_a_verdict(current_php_on_path, tmp_path, other, verdict):
    (app := tmp_path / "index.php").write_text(APP)
    workers = {"A": request(app, "GET /"), "B": request(app, other)}
    found = explore(
        workers,
        setup=lambda lab: lab.redis.set("base", 30),
        check=serializable_outcome,
        first=True,
        pauses=0,
        accept=["repeated-write:price"],  # The value includes the time at which it expires.
    )
    assert found.verdict == verdict
