"""Output that combines the responses of different serial runs does not pass unnoticed."""

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.invariants.serial.outcome.responses import find_impossible_responses
from locklab.engine.invariants.serial.serializability import SerialResult, SoloRun
from locklab.engine.model.commands import RETURNED, Ended
from locklab.programs.printed_output import comparable_lines

LOG_IN = """
error_log(date('c') . ' PID ' . getmypid() . ' request ' . bin2hex(random_bytes(8)));
if ($redis->get('used')) { exit('already used'); }
$redis->set('used', 'yes');
echo 'logged in at ', microtime(true), ' labkit: note the response has no newline';
"""


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("output", "verdict"),
    [("watch", "undecided"), ("compare", "violated"), ("ignore", "holds within bounds")],
)
def test_two_logins_with_a_single_use_code(php, output, verdict):
    worker = php(LOG_IN, output=output)
    result = explore(worker, check=serializable_outcome, pauses=0, accept="repeated-write:used")
    assert result.verdict == verdict
    if output == "watch":
        assert 'worker B prints "logged in at #"' in str(result.cause)
        assert 'output="compare"' in str(result.cause)
        assert 'output="ignore"' in str(result.cause)


def ending(text):
    return Ended(RETURNED, printed=comparable_lines(filter(None, text.split("/"))))


@pytest.mark.parametrize(
    ("first", "second", "actual", "excused", "is_impossible"),
    [
        ("ok", "used", ("used", "ok"), "", False),
        ("ok", "used", ("ok", "lock busy, retrying/used"), "", False),
        ("ok", "used", ("ok", "lock busy, retrying/ok"), "", True),
        ("ok", "used", ("ok", "try again later"), "", False),
        ("ok", "used", ("used", "used"), "B", False),
        ("ok", "used", ("ok", "ok"), "B", True),
        ("", "used", ("", ""), "", True),
        ("", "used", ("", ""), "B", False),
        ("start", "start/exists", ("start", "start/lost the race"), "", False),
        ("invoice 1001", "invoice 1002", ("invoice 1001", "invoice 1001"), "", True),
        ("took 3 ms", "took 4 ms", ("took 3 ms", "took 3 ms"), "", False),
        ("Subject: Hi/run 1", "run 2", ("Subject: Hi/run 3", "Subject: Hi/run 4"), "", True),
        ("Subject: Hi/run 1", "run 2", ("Subject: Hi/run 3", "run 4"), "", False),
        ("sent 1/sent 2", "", ("sent 1", "sent 2"), "", False),
    ],
)
def test_only_lines_that_tell_serial_runs_apart_count(
    first, second, actual, excused, is_impossible
):
    def serial(order):
        runs = zip(order, (first, second), strict=True)
        return SerialResult(0, 0, tuple(SoloRun(w, 0, ending(text), (), ()) for w, text in runs))

    endings = dict(zip("AB", map(ending, actual), strict=True))
    doubt = find_impossible_responses([serial("AB"), serial("BA")], endings, excused)
    assert (doubt is not None) == is_impossible


@pytest.mark.needs("php")
def test_a_key_that_is_stored_again_with_another_response_is_not_a_cache(php):
    def setup(lab):
        lab.redis.set("cooldown", "1", ex=60)
        lab.redis.set("note", "2026-01-02 00:00:00")

    code = """
    $redis->incr('requests');
    if ($redis->get('cooldown')) { exit('too soon'); }
    $redis->setex('cooldown', 60, '1');
    echo 'code sent';
    """
    result = explore(php(code), setup=setup, check=serializable_outcome, pauses=0)
    assert result.verdict == "undecided"
    assert "not due" in str(result.cause)


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("printed", "workers"),
    [
        ("$redis->incr('n')", ()),
        ("$redis->incr('n') < $redis->get('n') ? 'overtaken' : 'latest'", ("A", "B")),
    ],
    ids=["as-in-a-serial-run", "different"],
)
def test_a_passing_report_mentions_output_that_differs(php, printed, workers):
    result = explore(php(f"echo {printed};"), check=serializable_outcome, pauses=0)
    assert (result.verdict, result.uncompared_output) == ("holds within bounds", workers)
    assert ('use output="compare"' in str(result)) == bool(workers)


@pytest.mark.needs("php")
def test_a_usual_line_with_another_number_is_undecided_unless_output_is_ignored(php):
    code = "echo $redis->incr('n'), ' of ', $redis->get('n');"
    result = explore(php(code), check=serializable_outcome, pauses=0)
    assert result.verdict == "undecided" and 'output="ignore"' in str(result.cause)
    result = explore(php(code, output="ignore"), check=serializable_outcome, pauses=0)
    assert result.verdict == "holds within bounds"
