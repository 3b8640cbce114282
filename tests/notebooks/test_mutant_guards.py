"""The test of the mutants can fail too, as these small notebooks show."""

import json
from dataclasses import replace

import pytest

from tests.notebooks.mutation import Mutant
from tests.notebooks.test_mutants import assert_caught, problems, unreadable_checks

COUNTER = """
from labkit import explore

def count(me):
    me.redis.incr("views")  # atomic

def both_counted(lab):
    if lab.redis.get("views") != "2":
        return "a view is lost"

explore(count, check=both_counted)
"""
PASSED = "PASSED: the invariant holds within bounds."
RACE = 'set("views", int(me.redis.get("views") or 0) + 1)'


@pytest.fixture
def notebook(tmp_path):
    def save(output=PASSED, source=COUNTER):
        cell = {"cell_type": "code", "id": "views", "source": source, "outputs": [{"text": output}]}
        path = tmp_path / "chapter.ipynb"
        path.write_text(json.dumps({"cells": [cell]}), "utf-8")
        return path

    return save


def racing(path, **changes):
    edit = {"old": 'incr("views")', "new": RACE, "violation": "is lost"}
    return replace(Mutant(notebook=path, cell="views", removes="INCR", **edit), **changes)


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        (PASSED, 'Add one:\n\n[[mutant]]\ncell = "views"\nremoves'),
        ("No schedule fails: Both are counted.", "has no mutant"),
        ("Old: violated (1 of 2)\nNew: holds within bounds (0 of 2)", 'label = "New"'),
        ("| Design | Pause | Crash |\n| Lock | ✗ 70 | ✓ |", 'label = "Lock / Crash"'),
        (f"{PASSED}\n{PASSED}", "Split the cell"),
    ],
)
def test_a_pass_without_a_mutant_is_reported(notebook, output, expected):
    (problem,) = problems(notebook(output), [])
    assert expected in problem


def test_try_the_fix_is_a_pass(notebook):
    (problem,) = problems(notebook("", "be_the_scheduler(buy, fix=buy_safely)"), [])
    assert "has no mutant" in problem


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"cell": "gone"}, 'no code cell "gone"'),
        ({"edited_cell": "gone"}, 'no code cell "gone" before'),
        ({"old": "decr"}, "0 times"),
        ({"old": '"views"'}, "2 times"),
        ({"label": "Retry"}, "has no pass"),
        ({"violation": ""}, "needs either"),
    ],
)
def test_an_outdated_mutant_is_reported(notebook, changes, expected):
    path = notebook()
    (problem,) = problems(path, [racing(path), racing(path, **changes)])
    assert expected in problem


def test_a_verdict_in_an_unknown_form_is_reported(notebook):
    assert list(unreadable_checks(notebook("All is well."))) == ["views"]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"old": "# atomic", "new": ""}, "The mutant survives"),
        ({"new": "incr(views)"}, "breaks the code itself"),
        ({"violation": "sold twice"}, "a view is lost"),
        ({"violation": "", "output": "Invariant"}, "changes nothing"),
        ({"violation": "", "output": "waits"}, "does not show"),
    ],
)
def test_only_the_stated_result_counts_as_caught(notebook, changes, expected):
    path = notebook()
    assert_caught(racing(path))
    with pytest.raises((AssertionError, pytest.fail.Exception), match=expected):
        assert_caught(racing(path, **changes))
