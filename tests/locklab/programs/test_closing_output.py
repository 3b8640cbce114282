"""A worker that fails to acquire the lock but prints the success message is flagged."""

import pytest

from locklab import explore, process, serializable_outcome

JOB = """
$r = new Redis(); $r->connect(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
$r->get('settings'); echo "starting\\n";
if ($r->setnx('lock', 'held')) { $r->incr('n'); $r->del('lock'); } else { %s }
echo 'OK at ', microtime(true);
"""


@pytest.mark.slow
@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("when_busy", "reason"), [("", "work_missing"), ("exit;", None), ('echo "busy\\n";', None)]
)
def test_a_locked_out_worker_must_not_print_success(when_busy, reason):
    result = explore(process(["php", "-r", JOB % when_busy]), check=serializable_outcome, pauses=0)
    assert not result.counterexample
    assert (result.cause and result.cause.reason) == reason
