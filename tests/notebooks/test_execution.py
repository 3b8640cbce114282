"""Run each solved notebook once with every program installed, to check what nbval cannot see.

Recordings match a live run, exercises start unsolved, the printed solutions pass, and real servers
agree with every simulated schedule.
"""

import ast
import itertools
import linecache
import re
import sys
from types import ModuleType

import pytest

from labkit.predicting import PREDICTIONS
from labkit.recorded import MODE_VARIABLE, LabelledOutput
from lockcourse.exercises.marking import Mark
from lockcourse.kit.chapter import Chapter
from lockcourse.kit.solved import solved
from locklab.servers import running
from locklab.servers.live_replay import replay_trace
from locklab.stores.mysql import installation
from tests.locklab.servers.recording import recorded
from tests.notebooks.contents import NOTEBOOKS, cells, fenced

SOLUTION = re.compile(r"(?s)<summary>Solution.*?</details>")


@pytest.fixture(scope="module")
def servers():
    with running("valkey") as valkey, running("redis") as redis:
        yield valkey, redis


def run_cell(source, name, namespace):
    """Execute a cell as IPython would, and return the value of its last expression."""
    linecache.cache[name] = (len(source), None, (source + "\n").splitlines(True), name)
    tree = ast.parse(source)
    last = tree.body.pop() if isinstance(tree.body[-1], ast.Expr) else None
    exec(compile(tree, name, "exec"), namespace)
    return last and eval(compile(ast.Expression(last.value), name, "eval"), namespace)


@pytest.mark.needs("redis-server", "postgresql", "php", "mariadb", "virtual-time")
@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_solved_notebook_runs_live(path, servers, monkeypatch):
    module = ModuleType("chapter")
    monkeypatch.setitem(sys.modules, "chapter", module)
    monkeypatch.setenv(MODE_VARIABLE, "verify")
    monkeypatch.setattr(PREDICTIONS, "_asked", {})
    monkeypatch.chdir(path.parent)
    replays = []
    editions = zip(cells(path), solved(Chapter(path)).cells, strict=True)
    for number, ((kind, source), solved_cell) in enumerate(editions, start=1):
        name = f"<{path.name}, cell {number}>"
        if solved_cell.source != source:
            # The starter gets its own namespace, so that the solution cannot depend on it.
            with recorded() as shown:
                result = run_cell(source, name, dict(vars(module)))
            replays += shown
            assert not result.solved, f"{name} is solved before the reader starts"
            result = run_cell(solved_cell.source, f"<{name}, solved>", vars(module))
            assert result.solved, f"{name}: {result}"
        elif kind == "code":
            with recorded() as shown:
                result = run_cell(source, name, vars(module))
            replays += shown
            assert not isinstance(result, Mark), f"{name} has no solution"
        alternatives = fenced("\n".join(SOLUTION.findall(source)), "python")[1:]
        for index, solution in enumerate(alternatives):
            result = run_cell(solution, f"<{name}, alternative {index}>", vars(module))
            assert result.solved, f"{name}: {result}"
    for prediction in PREDICTIONS.asked:
        assert prediction.right in prediction.choices
    assert replays, "the notebook shows no schedule"
    for server, replay in itertools.product(servers, replays):
        assert str(replay_trace(server, replay.program, replay.trace)) == str(replay.trace)


@pytest.mark.needs("postgresql", "php", "mysql", "virtual-time")
@pytest.mark.parametrize(
    "path", [path for path in NOTEBOOKS if path.stem.startswith("05")], ids=lambda path: path.stem
)
def test_mysql_gives_the_results_recorded_on_mariadb(path, monkeypatch):
    module = ModuleType("chapter")
    monkeypatch.setitem(sys.modules, "chapter", module)
    monkeypatch.setenv(installation.PROGRAM, installation.find("MySQL").path)
    monkeypatch.setattr(PREDICTIONS, "_asked", {})
    monkeypatch.chdir(path.parent)
    recordings, results = [], []
    for number, (kind, source) in enumerate(cells(path), start=1):
        name = f"<{path.name}, cell {number}>"
        monkeypatch.setenv(MODE_VARIABLE, "show")
        recording = kind == "code" and run_cell(source, name, vars(module))
        if isinstance(recording, LabelledOutput):
            monkeypatch.delenv(MODE_VARIABLE)
            live = run_cell(source, name, vars(module))
            assert (live.label == "Live result.") == ("innodb_snapshot_isolation" not in source)
            results += live.text.splitlines()
            recordings += recording.text.splitlines()
    assert results and results == recordings
