"""Every prediction and challenge marks its answer, so that a reader's copy can fold it."""

import json
import re
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import pytest

from lockcourse.publish.browser.definitions import needed
from lockcourse.workbook.edition import readers_edition
from lockcourse.workbook.spoilers import END, LABEL, answers, is_question, without_labels
from tests.notebooks.contents import NOTEBOOKS
from tests.notebooks.rules import Cell, source, without_blocks

#: Folding these cells would hide something that the reader has to use.
INTERACTIVE = re.compile(r"\bexercises\.|_sliders?\(|\bchoose_database\(")


def problems(cells: list[Cell]) -> Iterator[str]:
    cells = without_labels(cells)
    code = [source(cell) if cell["cell_type"] == "code" else "" for cell in cells]
    questions = [index for index, text in enumerate(code) if is_question(text)]
    ends = [index for index, cell in enumerate(cells) if END in source(cell).splitlines()]
    for question, following in zip(questions, [*questions[1:], len(cells)], strict=False):
        if not any(question < end < following for end in ends):
            yield f"cell {question + 1} asks a question: put {END} after its answer"
    if "\n".join(map(source, cells)).count(END) > len(questions):
        yield f"{END} must follow a question, on a line of its own"
    for first, last in answers(cells):
        where, folded = f"the answer from cell {first + 1}", range(first, last + 1)
        prose = "\n".join(source(cells[index]) for index in folded if not code[index])
        prose = without_blocks(prose.partition(END)[0])
        if re.search(r"(?m)^#+ ", prose):
            yield f"{where} contains a heading, which must stay visible"
        if "**" in re.sub(r"\*\*Steps? .*?\*\*", "", prose):
            yield f"{where} contains a definition or a conclusion, which must stay visible"
        if any(INTERACTIVE.search(code[index]) for index in folded):
            yield f"{where} contains an exercise or a widget, which must stay visible"
        for index in range(last, len(cells)):
            used = {item.cell for item in needed(code[index], code[:index])}
            if used.intersection(folded):
                yield f"{where} defines a name that cell {index + 1} needs, but readers may skip it"


@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_every_question_marks_its_answer(path):
    assert list(problems(json.loads(path.read_text("utf-8"))["cells"])) == []


@pytest.mark.parametrize(
    ("question", "prose", "expected"),
    [
        ('predict("a")', "It is 70.", "asks a question"),
        ('be_the_scheduler(\n    buy, goal="Win")', "Run A A t.", "asks a question"),
        ('predict("a")', f"It is 70.\n\n## Next\n\n{END}", "contains a heading"),
        ('predict("a")', f"This is **write skew**.\n\n{END}", "contains a definition"),
        ("buy()", f"It is 70.\n\n{END}", "must follow a question"),
    ],
)
def test_a_missing_or_misplaced_marker_is_reported(question, prose, expected):
    cells = [{"cell_type": "code", "source": question}, {"cell_type": "markdown", "source": prose}]
    (problem,) = problems(cells)
    assert expected in problem


@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_only_the_original_labels_its_hints_and_answers(path: Path) -> None:
    text = path.read_text("utf-8")
    cells = json.loads(text)["cells"]
    for first, _ in answers(cells):
        assert source(cells[first]).startswith(f"{LABEL}\n> **Answer below.**"), cells[first]["id"]
        assert source(cells[1]).startswith(LABEL) and "lab.py" in source(cells[1])
    for before, cell in pairwise(cells):
        if cell["cell_type"] == "code" and "hint=" in source(cell):
            assert source(before).startswith(f"{LABEL}\n> **Hint below.**"), cell["id"]
    assert LABEL not in readers_edition(text)
