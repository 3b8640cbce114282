"""Lines that a worker appends to a file, or that its server prints, count as its output."""

import threading

import pytest

from locklab import explore, request, serializable_outcome
from locklab.programs.isolation.log_reader import LogReader

pytestmark = pytest.mark.needs("php", "virtual-time")

LOG = "$log = fn ($text) => file_put_contents(__DIR__ . '/app.log', \"$text\\n\", FILE_APPEND);\n"
REMIND = """$log('started');
if (!$redis->get('sent')) { $log('reminder' . str_repeat("\\n<p>", 50)); $redis->set('sent', 1); }
echo 'labkit: returned done';
"""
ATTEMPT = "if (!$redis->get('sent')) { $log('TEXT'); $redis->setnx('sent', 1); }"
CACHE = """
if ($redis->get('cache')) { $log('hit'); }
else { $log('miss'); $redis->setex('cache', 60, $redis->get('source') . '!'); }
$redis->incr('visits');
"""
COOLDOWN = """
if (!$redis->get('wait')) { $redis->get('phone'); $log('text'); $redis->setex('wait', 60, 1); }
$redis->incr('visits');
"""
NUMBERED = """$id = $redis->incr('id');
if (!$redis->get('sent')) { $log("reminder\\nattempt $id"); $redis->set('sent', 1); }
"""
BATCH = "while ($item = $redis->lpop('items')) { $log(\"item $item\"); $redis->incr('done'); }"


def doubt_of(worker, **options):
    result = explore(worker, check=serializable_outcome, pauses=0, **options)
    assert result.verdict == ("undecided" if result.cause else "holds within bounds")
    return str(result.cause or "")


def test_a_repeated_line_is_doubted_until_its_file_is_ignored(php, tmp_path):
    doubt = doubt_of(php(LOG + REMIND, output="compare"))
    assert 'worker B logs "reminder / <p>' in doubt
    assert f"ignore_files='{tmp_path}/app.log'" in doubt
    risk = "repeated-write:sent"
    assert not doubt_of(php(LOG + REMIND, ignore_files=f"{tmp_path}/app.log"), accept=risk)
    assert not doubt_of(php(LOG + REMIND, output="ignore"), accept=risk)


@pytest.mark.parametrize(
    ("code", "doubt"),
    [
        (ATTEMPT.replace("TEXT", "attempting"), None),
        (ATTEMPT.replace("TEXT", "Subject: Reminder"), "emails that the workers log is 2"),
        ("if (!$redis->get('sent')) { $redis->setnx('sent', 1); $log('text'); }", 'logs "text"'),
        (CACHE, None),
        ("$redis->get('n'); $redis->incr('n'); $log('[' . getmypid() . '] counted');", None),
        (COOLDOWN, 'logs "text"'),
        (NUMBERED, 'logs "reminder / attempt #"'),
    ],
    ids=["attempt", "email", "ignored refusal", "cache", "process ID", "cooldown", "numbered"],
)
def test_attempts_and_cache_misses_are_told_from_actions(php, code, doubt):
    found = doubt_of(php(LOG + code))
    assert doubt in found if doubt else not found


def test_workers_may_divide_a_batch(php):
    assert not doubt_of(php(LOG + BATCH), setup=lambda lab: lab.redis.rpush("items", 1, 2))


def test_a_run_that_is_started_in_advance_does_not_write_during_the_step_of_another(tmp_path):
    log, (running, spare) = tmp_path / "app.log", (LogReader(), LogReader())

    def append(reader, text):
        reader.add(str(log))
        with log.open("a") as file:
            file.write(text)

    start_up = threading.Thread(target=append, args=(spare, "spare"), daemon=True)
    running.wake()
    append(running, "running")
    start_up.start()
    start_up.join(0.1)
    assert running.suspend() == {str(log): "running"}
    spare.wake()
    start_up.join()
    assert spare.suspend() == {str(log): "spare"}
    running.wake()
    assert running.suspend() == {str(log): ""}


@pytest.fixture
def post(tmp_path):
    def worker(code):
        script = tmp_path / "index.php"
        connect = "$redis = new Redis(); $redis->connect('127.0.0.1', getenv('REDIS_PORT'));"
        script.write_text(f"<?php {connect}\n{code}")
        return request(script, "POST /")

    return worker


@pytest.mark.slow
def test_what_a_server_prints_is_a_log(post):
    code = "if (!$redis->get('sent')) { error_log('Pay at 127.0.0.1:80'); $redis->set('sent', 1); }"
    assert "these lines to the server's output" in doubt_of(post(code))


@pytest.mark.slow
def test_work_continues_after_fastcgi_finish_request_but_its_output_is_dropped(post):
    finish = "ob_start(); echo 'queued'; fastcgi_finish_request();"
    result = explore(
        post(finish + "$redis->set('n', $redis->get('n') + 1);"),
        check=serializable_outcome,
        pauses=0,
    )
    assert result.verdict == "violated"
    assert '200 ("queued")' in str(result)
    assert not doubt_of(post(finish + "echo $redis->incr('a'), $redis->incr('b');"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "late",
    [
        "ini_set('log_errors', 0); trigger_error('late', E_USER_ERROR);",
        "set_exception_handler(fn () => 0); throw new Exception('late');",
        "register_shutdown_function(fn () => missing());",
    ],
    ids=["fatal error", "exception handler", "shutdown function"],
)
def test_a_failure_after_the_response_never_passes(post, late):
    assert "FailedAfterResponse" in doubt_of(post(f"$redis->incr('n'); flush(); {late}"))


def test_a_late_failure_is_not_excused_by_a_busy_lock(post):
    code = """fastcgi_finish_request();
    $redis->set('lock', 1, ['nx', 'ex' => 60]) or throw new Exception('busy');
    $redis->incr('n');
    $redis->del('lock');
    """
    assert explore(post(code), check=serializable_outcome, pauses=0).verdict == "violated"
