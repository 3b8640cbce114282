"""The cell runner, which does not need a browser: outputs, errors, marks and progress."""

import pytest

from lockcourse.publish.browser import cells
from lockcourse.workbook.files import MODE_VARIABLE
from tests.lockcourse.publish.browser.notebook_cells import first_exercise


@pytest.fixture(autouse=True)
def as_a_reader(monkeypatch):
    monkeypatch.delenv(MODE_VARIABLE, raising=False)


def outputs(source, *definitions):
    return [(item["type"], item["data"]) for item in cells.run(source, definitions)["outputs"]]


def test_it_shows_what_the_cell_prints_and_its_last_value_but_nothing_of_earlier_cells():
    assert outputs("print(x)\n'<b>'", "x = print('earlier') or 1") == [
        ("stdout", "1\n"),
        ("text", "'<b>'"),
    ]


def test_nothing_is_left_from_an_earlier_run():
    outputs("leftover = 1")
    assert outputs("leftover")[0][1].startswith("NameError")
    assert outputs("items.append(1)\nitems", "items = []") == [("text", "[1]")]
    assert outputs("items.append(1)\nitems", "items = []") == [("text", "[1]")]


def test_printing_is_cut_off():
    [(_, printed)] = outputs("for _ in range(2000):\n    print('x' * 99)")
    assert printed == ("x" * 99 + "\n") * 1000 + "\n[The rest was cut off.]"


def test_an_exception_lists_only_the_readers_lines():
    [(kind, text)] = outputs("\nload()", "import json\ndef load():\n    return json.loads('')")
    assert kind == "error"
    assert text.splitlines()[1:] == [
        "Line 3 of an earlier cell, in load:",
        "    return json.loads('')",
        "Line 2:",
        "    load()",
    ]


@pytest.mark.parametrize(
    ("source", "message"),
    [
        (
            "print(1)\ndef f(me)\n    pass",
            "SyntaxError: expected ':'\nLine 2:\n    def f(me)\n" + " " * 13 + "^",
        ),
        (
            "print(1)\nreturn 1",
            "SyntaxError: 'return' outside function\nLine 2:\n    return 1\n    ^",
        ),
        ("raise SystemExit(3)", "SystemExit: 3\nLine 1:\n    raise SystemExit(3)"),
    ],
)
def test_an_error_names_its_line(source, message):
    assert outputs(source) == [("error", message)]


def test_a_broken_earlier_cell_matters_only_if_it_is_needed():
    definitions = "def f(): return 1\nx = 2", "def f(:\n    return 3"
    assert outputs("x", *definitions) == [("text", "2")]
    [(kind, text)] = outputs("f()", *definitions)
    assert kind == "error" and "Line 1 of an earlier cell" in text


def test_only_the_readers_own_answer_is_progress():
    starter, solution, definitions = first_exercise("02")
    attempt = "def request_export(*_):\n    return 1\n" + starter[starter.index("def run_export") :]
    results = [
        cells.run(source, definitions) for source in (f"# Hm.\n{starter}", attempt, solution)
    ]
    assert [result["mark"] for result in results] == ["not solved", "not solved", "solved"]
    states = [[entry["state"] for entry in result["progress"]] for result in results]
    assert states == [[], ["tried"], ["solved"]]


def test_a_limit_replaces_the_mark_even_if_it_is_caught():
    _, solution, definitions = first_exercise("02")
    caught = (
        "from lockcourse.publish.browser.limits import CannotCheck\n"
        "try:\n    raise CannotCheck('It needs <PHP>.')\nexcept Exception:\n    print('caught')\n"
    )
    result = cells.run(caught + solution, definitions)
    [output] = result["outputs"]
    assert result["mark"] == "cannot be checked"
    assert "It needs &lt;PHP&gt;." in output["data"] and "Solved" not in output["data"]
    assert [entry["state"] for entry in result["progress"]] == ["tried"]
