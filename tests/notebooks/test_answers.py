"""Every prediction and challenge marks its answer, so that a reader's copy can fold it."""

import json
import re
from collections.abc import Iterator

import pytest

from lockcourse.workbook.spoilers import END, START, answers
from tests.notebooks.contents import NOTEBOOKS
from tests.notebooks.rules import Cell, source, without_blocks

QUESTION = re.compile(r"(?s)\bpredict\(|\bbe_the_scheduler\(.*\bgoal=")
#: Folding these cells would hide something that the reader has to use.
INTERACTIVE = re.compile(r"\bexercises\.|_sliders?\(|\bchoose_database\(")


def problems(cells: list[Cell]) -> Iterator[str]:
    marked = list(answers(cells))
    questions = [
        index
        for index, cell in enumerate(cells)
        if cell["cell_type"] == "code" and QUESTION.search(source(cell))
    ]
    for question, following in zip(questions, [*questions[1:], len(cells)], strict=False):
        if not any(question < answer[-1].cell < following for answer in marked):
            yield f"cell {question + 1} asks a question: put {END} after its answer"
    text = "\n".join(map(source, cells))
    if text.count(END) != len(marked):
        yield f"{END} must follow a question or {START}, on a line of its own"
    for passage in (passage for answer in marked for passage in answer):
        cell, where = cells[passage.cell], f"the answer in cell {passage.cell + 1}"
        text = source(cell)[passage.start : passage.end]
        if cell["cell_type"] == "markdown" and re.search(r"(?m)^#+ ", without_blocks(text)):
            yield f"{where} contains a heading, which must stay visible"
        if cell["cell_type"] == "code" and INTERACTIVE.search(text):
            yield f"{where} contains an exercise or a widget, which must stay visible"


@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_every_question_marks_its_answer(path):
    assert list(problems(json.loads(path.read_text("utf-8"))["cells"])) == []


@pytest.mark.parametrize(
    ("question", "prose", "expected"),
    [
        ('predict("a")', "It is 70.", "asks a question"),
        ('be_the_scheduler(\n    buy, goal="Win")', "Run A A t.", "asks a question"),
        ('predict("a")', f"It is 70.\n\n## Next\n\n{END}", "contains a heading"),
        ("buy()", f"It is 70.\n\n{END}", "must follow a question"),
    ],
)
def test_a_missing_or_misplaced_marker_is_reported(question, prose, expected):
    cells = [{"cell_type": "code", "source": question}, {"cell_type": "markdown", "source": prose}]
    (problem,) = problems(cells)
    assert expected in problem
