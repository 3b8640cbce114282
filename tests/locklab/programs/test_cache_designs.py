"""Chapter 06b's caches as plain programs, checked with the manual's command for a cache."""

import re
import shlex
import sys
from pathlib import Path

import pytest

from locklab.__main__ import main

pytestmark = pytest.mark.needs("php", "virtual-time")

MANUAL = (Path(__file__).parents[3] / "docs/check-a-lock.md").read_text("utf-8")
SECTION = MANUAL.partition("## Check a cache")[2].partition("\n## ")[0]
[OLD_COPY_ROW] = re.findall("The others get an old copy.*", SECTION)
PHP = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.5);
$fetch = fn () => file_get_contents(getenv('API_URL') . '/sales');
$rebuild = function () use ($redis, $fetch) {
    sleep(2);
    $redis->setex('report', 300, $report = $fetch());
    return $report;
};
$remember = fn () => $redis->get('report') ?: $rebuild();
$refresh = function () use ($redis, $remember) {
    $redis->setex('report:old', 86400, $report = $remember());
    return $report;
};
$locked = function ($work, $ttl = 3000, $old = false) use ($redis) {
    $token = bin2hex(random_bytes(16));
    for ($tries = 20; !$redis->set('lock:report', $token, ['nx', 'px' => $ttl]); usleep(250000)) {
        if ($old) return $old;
        if (!$tries--) throw new RuntimeException('The report is not ready.');
    }
    try {
        return $work();
    } finally {
        $lua = 'return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1]) or 0';
        $redis->eval($lua, ['lock:report', $token], 1);
    }
};
echo $redis->get('report') ?: ON_MISS, "\\n";
"""
PYTHON = """
import contextlib, os, time
from urllib.request import urlopen
from redis import Redis, RedisError

redis = Redis.from_url(os.environ["REDIS_URL"], decode_responses=True)

def fetch():
    return urlopen(os.environ["API_URL"] + "/sales").read().decode()

def rebuild():
    time.sleep(2)
    redis.set("report", report := fetch(), ex=300)
    return report

def remember():
    return redis.get("report") or rebuild()

def refresh():
    redis.set("report:old", report := remember(), ex=86_400)
    return report

def locked(work, ttl=3, old=None):
    lock = redis.lock("lock:report", timeout=ttl, sleep=0.25, blocking_timeout=5)
    if not lock.acquire(blocking=old is None):
        if old is None:
            raise TimeoutError("the report is not ready")
        return old
    try:
        return work()
    finally:
        with contextlib.suppress(RedisError):
            lock.release()

print(redis.get("report") or ON_MISS)
"""
#: What PHP and Python do after a miss, and the first line of the report.
DESIGNS = {
    "no-lock": ("$rebuild()", "rebuild()", "FAILED: A and B both missed report.*API_URL/sales"),
    "get-or-set": (
        "$redis->set('report', $fetch(), ['nx', 'ex' => 300])",
        "redis.set('report', fetch(), nx=True, ex=300)",
        "FAILED: A and B both missed report",
    ),
    "one-check": ("$locked($rebuild)", "locked(rebuild)", "FAILED: .* did the work again"),
    "second-check": ("$locked($remember)", "locked(remember)", "PASSED"),
    "old-copy": (
        "$locked($refresh, old: $redis->get('report:old'))",
        "locked(refresh, old=redis.get('report:old'))",
        "PASSED",
    ),
    "short-ttl": ("$locked($remember, 1500)", "locked(remember, 1.5)", "FAILED: .*TTL is 1.5 s"),
}


@pytest.mark.parametrize("design", DESIGNS)
@pytest.mark.parametrize("language", ["plain-php", "plain-python"])
def test_the_manuals_command_judges_each_design(tmp_path, monkeypatch, capsys, language, design):
    php, python, headline = DESIGNS[design]
    monkeypatch.chdir(tmp_path)
    Path("api.json").write_text('{"sales": 5}')
    Path("report.php").write_text(PHP.replace("ON_MISS", php))
    Path("report.py").write_text(PYTHON.replace("ON_MISS", python))
    [command] = re.findall("locklab (explore .*)", SECTION)
    if language == "plain-python":
        command = command.replace("php report.php", f"{sys.executable} report.py")
    options = re.findall("`(--.*?)`", OLD_COPY_ROW) if design == "old-copy" else []
    main(shlex.split(" ".join([command, *options])))
    report = capsys.readouterr().out
    assert re.match(headline, report), report


@pytest.mark.parametrize(
    "on_miss, options, code, text",
    [
        (
            "flock($file = fopen('lock', 'c'), LOCK_EX) && $remember()",
            ["--check=correct-lock"],
            2,
            "No lock was found",
        ),
        (
            "$redis->set('report', $fetch())",
            ["--output=ignore"],
            2,
            "--accept repeated-write:report",
        ),
    ],
    ids=["a-file-lock-is-undecided", "a-fill-without-a-ttl-is-a-repeated-branch"],
)
def test_other_caches(tmp_path, monkeypatch, capsys, on_miss, options, code, text):
    monkeypatch.chdir(tmp_path)
    Path("api.json").write_text('{"sales": 5}')
    Path("report.php").write_text(PHP.replace("ON_MISS", on_miss))
    assert main(["explore", "php report.php", "--http=API_URL=api.json", *options]) == code
    assert text in capsys.readouterr().out
