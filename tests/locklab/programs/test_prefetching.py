"""Running a new process ahead saves runs, and changes nothing else."""

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.search.prefetching import Prefetcher
from locklab.programs.controller import Controller

pytestmark = pytest.mark.needs("php", "virtual-time")

#: Each worker's replies depend on the order, and it has to sleep before it ends.
COUNTING = """
    for ($count = 0; $count < 3; $count++) $redis->incr('n');
    sleep(1);"""


def test_the_search_is_the_same_with_fewer_runs(php, monkeypatch):
    def check():
        worker = php(COUNTING)
        result = explore(worker, check=serializable_outcome, pauses=0)
        return (result.verdict, result.schedules, result.states), worker.process_starts

    monkeypatch.setattr(Controller, "max_suspended", 2)
    result, runs = check()
    monkeypatch.setattr(Prefetcher, "after_expanding", lambda *_: None)
    expected, runs_without = check()
    assert result == expected and runs < runs_without
