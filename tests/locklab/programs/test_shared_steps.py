"""A step that reads no clock is memoized once, for all the times at which it can run."""

import contextlib

import pytest

from locklab import process
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.search.reply_tree import ReplyTree

SCRIPT = r"""
$redis = fsockopen(getenv('REDIS_HOST'), (int) getenv('REDIS_PORT'));
foreach ([1, 2] as $_) {
    fwrite($redis, "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n");
    fgets($redis);
}
echo 'labkit: returned ', time(), "\n";
"""


@pytest.mark.needs("php", "virtual-time")
def test_the_time_of_a_shared_step_does_not_leak_into_an_earlier_schedule():
    worker = process(["php", "-n", "-r", SCRIPT])
    with worker, contextlib.closing(ReplyTree({"A": worker}, {})) as tree:
        shared = tree.after(tree.start["A"], 1, b":1\r\n", 10_000)
        end = tree.after(shared, 1, b":2\r\n", 0)
        assert int(tree.nodes[end].ended.value) == EPOCH_S
