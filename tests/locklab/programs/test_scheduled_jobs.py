"""The command of docs/scheduled-jobs.md judges chapter 06b's designs, as plain programs."""

import shlex

import pytest

from tests.locklab.programs.test_page import blocks_of, starts_as_shown, typed  # noqa: F401

pytestmark = pytest.mark.needs("php", "virtual-time")

MARKER, COMMAND, FAILED, PASSED = (text for _, text in blocks_of("docs/scheduled-jobs.md"))
PHP = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
$claim = fn ($key, $ttl = 172800) => $redis->set($key, 'claimed', ['nx', 'ex' => $ttl]);
$post = fn ($path) => file_get_contents(
    getenv('API_URL') . $path, false, stream_context_create(['http' => ['method' => 'POST']]));
"""
#: The job, and the start of its report.
DESIGNS = {
    "no-lock": (
        "$redis->get('report'); send();",
        "FAILED...No record of A's run...decide redis_time_slot",
    ),
    "released-lock": (
        "if ($claim('lock:report', 30)) { send(); $redis->del('lock:report'); }",
        f"{FAILED.strip()}never release it...decide redis_time_slot",
    ),
    "scheduled-time": ("$claim('email:2026-03-01T06:00') && send();", PASSED),
    "hour": ("$claim(date('YmdH')) && send();", PASSED),
    "second": (
        "$claim('email:' . time()) && send();",
        "FAILED...They claimed different keys...the job's scheduled time",
    ),
    "short-ttl": ("$claim('email:2026-03-01', 2) && send();", "FAILED...its TTL is too short"),
}


@pytest.fixture
def report(typed, tmp_path):  # noqa: F811
    """Return a function that checks a job, and gives its report as one line."""

    def check(code, *options, command=COMMAND):
        (tmp_path / "job.php").write_text(f"{PHP} function send() {{ {MARKER} }} {code}")
        output, _ = typed([*shlex.split(command)[1:], *options])
        return " ".join((output.out + output.err).split())

    return check


@pytest.mark.parametrize("name", DESIGNS)
def test_a_design_gets_its_verdict_cause_and_fix(name, report):
    job, expected = DESIGNS[name]
    text = report(job)
    assert starts_as_shown(text, " ".join(expected.split())), text


def test_a_request_needs_the_marker_only_if_it_differs_between_the_servers(report, tmp_path):
    (tmp_path / "reply.json").write_text("{}")
    stub = "--http", "API_URL=reply.json"
    assert "Repeated run: " in report("$post('/send');", *stub)
    differing = "$post('/send?at=' . time());"
    assert 'also print "labkit: effect NAME"' in report(differing, *stub)
    advised = report(f"send(); {differing}", *stub, "--check", "serializable-outcome")
    assert advised.startswith("FAILED: B repeated"), advised


@pytest.mark.parametrize("is_released", [False, True])
def test_correct_lock_advises_removing_the_time_only_from_a_released_key(is_released, report):
    release = "$redis->del($key);" * is_released
    job = f"if ($claim($key = date('YmdHi'), 3600)) {{ $redis->get('report'); send(); {release} }}"
    command = "locklab explore 'php job.php' --check correct-lock --accept plain-release:*"
    text = report(job, command=command)
    assert ("without a time" in text) is is_released, text
    late_start = COMMAND.strip().removeprefix("locklab explore ").replace("php job.php", "JOB")
    assert (late_start in text) is not is_released, text


@pytest.mark.parametrize("needs_overlap", [False, True])
def test_a_repeat_that_needs_no_overlap_is_shown_without_one(needs_overlap, report):
    key = "done" if needs_overlap else "other"
    job = f"if (!$redis->get('done')) {{ send(); $redis->set('{key}', 1); }}"
    text = report(
        job, command="locklab explore 'php job.php' --check one-effect-per-key --pauses 0"
    )
    assert text.startswith("FAILED") and ("this is not a race" in text) is not needs_overlap, text
