"""`correct-lock` sees the work that only a program can do: fetches, files, emails and printing."""

import pytest

from locklab import LabkitError, assert_holds, process, replay
from tests.locklab.programs.python_program import command

pytestmark = pytest.mark.needs("php", "virtual-time")

LOCK = """<?php
$redis = new Redis();
$redis->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'), 1.0, null, 0, 2.0);
$acquire = fn () => $redis->set('k', getenv('LABKIT_WORKER'), ['nx', 'ex' => 60]);
$script = 'return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1]) or 0';
$release = fn () => $redis->eval($script, ['k', getenv('LABKIT_WORKER')], 1);
"""
FETCH = "file_get_contents(getenv('API_URL') . '/rates?at=' . time());"
API = {"http": "API_URL=api.json"}
WORK = {
    "GET API_URL/rates": (FETCH, API),
    "writes out.csv": ("sleep(2); file_put_contents('out.csv', 1);", {"ignore_file": "out.csv"}),
    'sends the email "Hi"': (r'echo "To: a@example.org\nSubject: Hi\n\nText\n";', {}),
}


@pytest.fixture
def check(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "api.json").write_text("{}")

    def run(code, **options):
        (tmp_path / "job.php").write_text(LOCK + code)
        return str(assert_holds("php job.php", check="correct-lock", pauses=0, **options))

    return run


@pytest.mark.parametrize("label", WORK)
def test_work_must_be_skipped_when_the_lock_is_busy(check, label):
    work, options = WORK[label]
    assert label in check(f"if ($acquire()) {{ {work} $release(); }}", **options)
    with pytest.raises(AssertionError, match=f"FAILED: . did not get k.*{label}"):
        check(f"$acquire(); {work} $release();", **options)


def test_the_clients_timeout_is_not_taken_for_a_sleep_of_the_same_length(check):
    assert "sleeps for 2 s" in check("if ($acquire()) { sleep(2); $release(); }")
    with pytest.raises(AssertionError, match="went on as if it had"):
        check("try { $acquire() or exit; } catch (RedisException) {} sleep(2); $release();")


def test_a_server_that_starts_too_late_may_find_nothing_due(check):
    code = f"$due = date('s') < 2; $redis->get('paused'); if ($due && $acquire()) {{ {FETCH} }}"
    assert "Never released" in check(code, **API)


def test_polling_for_a_child_process_takes_no_virtual_time(check):
    run = f"""$child = proc_open(['php', '-r', "{FETCH}"], [], $pipes);
    while (proc_get_status($child)['running']) usleep(1000);"""
    report = check(f"if ($acquire()) {{ {run} $release(); }}", **API)
    assert "Under the lock   GET API_URL/rates\n" in report


def test_a_refused_worker_that_crashes_on_a_cold_cache_is_undecided(check):
    fill = "if ($acquire()) { $redis->setex('rates', 600, '[1]'); $release(); }"
    with pytest.raises(AssertionError, match=r"did not get k, and then failed \(TypeError\)"):
        check(fill + "count(json_decode($redis->get('rates')));")


def test_the_report_offers_one_option_which_needs_correct_lock(check):
    code = f"if ($acquire()) {{ {FETCH} $redis->del('k'); }}"
    with pytest.raises(AssertionError, match="--accept plain-release:k") as failure:
        check(code, **API)
    assert str(failure.value).count("--accept") == 1
    with pytest.raises(LabkitError, match="Add --check correct-lock"):
        assert_holds("php job.php", accept="plain-release:k")


def test_a_python_marker_needs_no_flush(monkeypatch):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    words = command("print('labkit: note sent'); incr()")
    words.remove("-I")  # It ignores the environment.
    assert replay(process(words), "A A", workers="A").steps[0].notes == ("sent",)
