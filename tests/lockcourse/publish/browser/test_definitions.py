"""A cell gets exactly the earlier statements that it needs."""

import ast

import pytest

from lockcourse.publish.browser import cells
from lockcourse.publish.browser.definitions import needed
from lockcourse.publish.browser.runnable import obstacle


def selected(source, definitions):
    statements = needed(source, definitions)
    return [ast.unparse(item.node) for item in statements if item.cell < len(definitions)]


@pytest.mark.parametrize(
    "notebook",
    [
        ["x = 1", "x = 2", "x"],
        ["x = 1", "y = x", "x = 2", "x, y"],
        ["x = 1", "x += 1", "x += 1\nx"],
        ["x = 1", "if False:\n    x = 2", "x"],
        ["x = 1", "x: int", "x"],
        ["def f(): return g()", "def g(): return 1", "def g(): return 2", "f()"],
        ["def f(): return n", "n = 1", "early = f()", "n = 2", "early, f()"],
        ["def f(): return n", "n = 1", "def g(): return f()", "y = g()", "n = 2", "y"],
        ["items = [1]", "items.append(2)", "items"],
        ["items = [1]", "alias = items", "alias.append(2)", "items"],
        ["items = [1, 2]", "last = items.pop()", "items"],
        ["d = {}", "for n in (1, 2):\n    d[n] = n", "d"],
        ["n = 0", "def count():\n    global n\n    n += 1", "count()", "n"],
        ["def create():\n    global n\n    n = 1", "create()", "n"],
        ["import random", "random.seed(3)", "random.random()"],
        ["from math import *", "floor(1.5)"],
        ["seen = []", "@seen.append\ndef f(): pass", "len(seen)"],
        ["n = 1", "class C:\n    n = n + 1", "C.n"],
        ["n = 2", "squares = [i**n for i in range(3)]", "squares"],
        ["rows = [1]", "def add(to=rows): to.append(2)", "add()", "rows"],
    ],
    ids=lambda notebook: "; ".join(notebook),
)
def test_a_cell_gives_the_same_value_as_a_run_from_the_top(notebook):
    from_the_top = cells.run("\n".join(notebook))["outputs"]
    assert from_the_top[0]["type"] == "text"
    assert cells.run(notebook[-1], notebook[:-1])["outputs"] == from_the_top


def test_other_experiments_and_unused_imports_are_left_out():
    definitions = [
        "from labkit import explore, predict, replay",
        "def buy(me):\n    trace = 1\npredict('01-crash')",
        "def check_all(worker):\n    print(explore(worker))\ncheck_all(buy)",
        "trace = replay(buy, 'A')",
        "while True:\n    pass",
    ]
    assert selected("trace = explore(buy)\ntrace", definitions) == [
        "from labkit import explore",
        "def buy(me):\n    trace = 1",
    ]


def test_an_experiment_is_run_for_the_name_that_it_assigns():
    definitions = ["from labkit import replay", "trace = replay(print, 'A')"]
    assert selected("trace.steps", definitions) == definitions


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("explore(print, setup=shop.last_item)", ""),
        ("my_database()", ""),
        ("predict('01-crash')", "predict()"),
        ("run_for_real(print)", "run_for_real()"),
        ("decide({})", "decide()"),
        ("days", "NumPy"),
    ],
)
def test_a_cell_can_run_unless_it_needs_a_widget_a_server_or_a_missing_package(source, reason):
    definitions = [
        "import numpy as np\nfrom labkit import explore, my_database, predict, run_for_real, shop",
        "from labkit import decide\ndays = np.arange(30)",
    ]
    problem = obstacle(source, definitions)
    assert reason in problem and bool(problem) == bool(reason)
