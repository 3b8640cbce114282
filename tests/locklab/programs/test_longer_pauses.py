"""Bugs that a cheaper search for longer pauses could miss."""

from unittest.mock import Mock

import pytest

from locklab import correct_lock, explore, serializable_outcome
from locklab.engine.model.verdict import Reason, Verdict
from locklab.engine.soundness import long_pauses

pytestmark = pytest.mark.needs("php", "virtual-time")

LOCK = """
$acquire = fn () => $redis->set('k', $name, ['nx', 'ex' => 60]);
$script = 'return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1]) or 0';
BODY
$redis->eval($script, ['k', $name], 1);
"""
#: The bug needs a free late start, and then the one pause.
LATE_START = """$acquire() or exit;
    $isSecond = $redis->incr('runs') > 1;
    $isLate = $redis->set('cooldown', 1, ['nx', 'ex' => 5]) && $isSecond;
    $redis->setex('rate', 2, 3);
    $redis->incrBy('points', $isLate ? (int) $redis->get('rate') : 3);"""
BUGS = {
    "only the probe of the second round finds it": f"""{LATE_START}
        $began = time();
        if (!$redis->exists('rate')) {{
            $redis->get('settings');
            if (time() - $began >= 1) $redis->get('fallback');
        }}""",
    "the pause goes on while another worker runs": """
        if (!$acquire()) { $redis->setex('refused', 2, 1); exit; }
        $redis->setex('busy', 1, 1);
        $redis->setex('rate', 10, 3);
        $redis->incrBy('points', (int) $redis->get('rate'));""",
    "the clock matters only after a pause": """$acquire() or exit;
        $redis->setex('busy', 2, 1);
        $redis->setex('rate', 10, $rate = 3);
        if (!$redis->exists('busy')) {
            $began = time();
            $redis->get('settings');
            if (time() - $began < 1) $rate = (int) $redis->get('rate');
        }
        $redis->incrBy('points', $rate);""",
    "only A works after its wait has run out": """
        for ($try = 0; !($isOurs = $acquire()) && $try < 100; $try++) usleep(100_000);
        if (!$isOurs && $name !== 'A') exit(1);
        $redis->set('points', $redis->get('points') + 1);""",
}


@pytest.mark.parametrize("name", BUGS)
def test_it_does_not_pass(php, name):
    result = explore(
        php(LOCK.replace("BODY", BUGS[name])),
        setup=lambda lab: lab.redis.set("points", 5),
        check=correct_lock,
        first=True,
    )
    assert result.verdict is not Verdict.HOLDS
    assert result.counterexample or result.cause.schedule


def holder_and_waiter(attempts, work):
    """A holds a lock while it adds a point. B waits for that lock, and then does this work."""
    return f"""
        for ($try = 1; !$redis->set('k', 1, ['nx']); $try++) {{
            if ($name === 'A' || $try === {attempts}) exit(1);
            usleep(100_000);
        }}
        $name === 'A' ? $redis->incr('points') : {work};
        $redis->del('k');"""


@pytest.fixture
def exhaustive_probe(monkeypatch):
    monkeypatch.setattr(long_pauses, "search", search := Mock(wraps=long_pauses.search))
    return search


@pytest.mark.parametrize(("attempts", "is_replaced"), [(8, False), (35, True)])
def test_only_a_probe_that_cannot_finish_is_replaced(php, exhaustive_probe, attempts, is_replaced):
    work = "$redis->incrBy('points', $try === 5 ? 7 : 1)"
    result = explore(php(holder_and_waiter(attempts, work)), check=serializable_outcome, first=True)
    assert result.cause.reason is Reason.VIOLATED_WITH_LONGER_PAUSE
    assert exhaustive_probe.called is not is_replaced


def test_a_queue_worker_replaces_the_probe_and_the_report_says_so(php, exhaustive_probe):
    code = """
        if ($name === 'A') exit(0 * $redis->rPush('jobs', 1));
        while (true) $redis->lPop('jobs') ? $redis->incr('points') : sleep(3);"""
    result = explore(php(code), check=serializable_outcome)
    assert result.verdict is Verdict.HOLDS and not exhaustive_probe.called
    assert "Not tried: longer pauses" in str(result)
