"""Chapter 06b's broken caches as plain programs, checked with the manual's command for a cache."""

import re
import shlex
from pathlib import Path

import pytest

from locklab.__main__ import main

pytestmark = pytest.mark.needs("php", "virtual-time")

MANUAL = (Path(__file__).parents[3] / "docs/check-a-lock.md").read_text("utf-8")
SECTION = MANUAL.partition("## Check a cache")[2].partition("\n## ")[0]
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
$locked = function ($work, $ttl = 3000) use ($redis) {
    $token = bin2hex(random_bytes(16));
    for ($tries = 20; !$redis->set('lock:report', $token, ['nx', 'px' => $ttl]); usleep(250000)) {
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
#: What the program does after a miss, and the first line of the report. test_lock_guide.py has
#: the designs without a lock and with a correct one.
DESIGNS = {
    "get-or-set": (
        "$redis->set('report', $fetch(), ['nx', 'ex' => 300])",
        "FAILED: A and B both missed report",
    ),
    "one-check": ("$locked($rebuild)", "FAILED: .* did the work again"),
    "short-ttl": ("$locked($remember, 1500)", "FAILED: .*TTL is 1.5 s"),
}


@pytest.mark.parametrize("design", DESIGNS)
def test_the_manuals_command_judges_each_design(tmp_path, monkeypatch, capsys, design):
    on_miss, headline = DESIGNS[design]
    monkeypatch.chdir(tmp_path)
    Path("api.json").write_text('{"sales": 5}')
    Path("report.php").write_text(PHP.replace("ON_MISS", on_miss))
    [command] = re.findall("locklab (explore .*)", SECTION)
    main(shlex.split(command))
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
