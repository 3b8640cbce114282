"""Real programs that never exit. tests/locklab/engine/test_idle_workers.py tests the rule."""

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.search import idle_workers

WORKER = """
while (true) {
    $redis->setex("seen:$name", 60, time());
    if ($job = $redis->lPop("jobs")) {
        %s;
    } else {
        sleep(3);
    }
}"""


@pytest.mark.needs("php", "virtual-time")
@pytest.mark.parametrize(
    ("job", "verdict"),
    [
        ('$redis->incrBy("balance", (int) $job)', "holds within bounds"),
        ('$redis->set("balance", (int) $redis->get("balance") + (int) $job)', "violated"),
    ],
)
def test_a_php_queue_worker_ends_idle(php, job, verdict, monkeypatch):
    monkeypatch.setattr(idle_workers, "CONFIRMING_STEPS", 6)  # ending a real sleep is slow
    result = explore(
        php(WORKER % job),
        setup=lambda lab: lab.redis.rpush("jobs", 10, 20),
        check=serializable_outcome,
        pauses=0,
        first=True,
    )
    assert result.verdict == verdict and "ended idle" in str(result)
