"""A reader's copy shows the questions and folds the answers, and still counts as untouched."""

import json

import nbformat
import pytest
from nbformat.sign import MemorySignatureStore, NotebookNotary
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

from labkit import predict
from lockcourse.workbook import copies
from lockcourse.workbook.edition import readers_edition
from lockcourse.workbook.spoilers import END
from tests.lockcourse.workbook.outputs import strip_outputs
from tests.lockcourse.workbook.test_copies import NAME, Project


def chapter(*prose: str, question: str = 'predict("03-pause")') -> str:
    """A prediction, the code that answers it, and Markdown cells."""
    stored = predict("What is left?", [40, 70], answer=70)._repr_mimebundle_()
    data = {mime: stored[mime] for mime in ("text/plain", "text/html")}
    cells = [
        new_code_cell(question, outputs=[new_output("execute_result", data)]),
        new_code_cell("replay(buy)", outputs=[new_output("stream", text="<70\n\n40")]),
        *map(new_markdown_cell, prose),
    ]
    return nbformat.writes(new_notebook(cells=cells))


def edition(*prose: str, **question: str) -> list:
    notebook = nbformat.reads(readers_edition(chapter(*prose, **question)), as_version=4)
    nbformat.validate(notebook)
    return notebook.cells


def test_the_question_and_its_choices_are_visible_but_not_the_answer():
    (preview,) = edition(END)[0].outputs
    assert preview.text == "Predict. What is left?\n\n  - 40\n  - 70\n\nRun the cell to answer.\n"


def test_a_question_that_was_not_run_does_not_make_jupyter_distrust_the_notebook():
    notary = NotebookNotary(store_factory=MemorySignatureStore, secret=b"test")
    assert notary.check_cells(new_notebook(cells=edition(END)))


def test_the_answer_stays_real_cells_under_a_collapsed_heading():
    _, heading, code, *prose = edition("It is 70.", f"B wrote it.\n\n{END}\n\n## Next")
    assert heading.source == "### Show the answer"
    assert heading.metadata == {"jp-MarkdownHeadingCollapsed": True}
    assert (code.cell_type, code.source, code.outputs) == ("code", "replay(buy)", [])
    assert [cell.source for cell in prose] == ["It is 70.", "B wrote it.", "## Next"]


@pytest.mark.parametrize(
    ("prose", "lesson"),
    [
        ([f"{END}\n\nA lost update."], "### What this shows\n\nA lost update."),
        ([END, "A lost update."], "### What this shows\n\nA lost update."),
        ([END, "#### Too low"], "### What this shows\n\n#### Too low"),
        ([END, "### Next"], "### Next"),
    ],
)
def test_a_heading_ends_the_fold_before_the_lesson_of_a_challenge(prose, lesson):
    cells = edition(*prose, question="be_the_scheduler(buy)")
    assert [cell.source for cell in cells[2:]] == ["replay(buy)", lesson]


@pytest.mark.parametrize(
    ("rest", "visible"),
    [
        ("", "### Read on\n\nMore."),
        ("\n\n## Next\n\nText.", "## Next\n\nText."),
        ("\n\n**Try it.** Edit.", "### Read on\n\n**Try it.** Edit."),
    ],
)
def test_the_conclusion_of_a_prediction_is_folded_with_its_answer(rest, visible):
    conclusion = "A lost update.\n\n```python\n# A comment\n```"
    cells = edition(f"It is 70.\n\n{END}\n\n{conclusion}{rest}", "More.")
    assert [cell.source for cell in cells[3:5]] == [f"It is 70.\n\n{conclusion}", visible]


def test_nothing_is_folded_without_a_marker():
    assert [cell.source for cell in edition("It is 70.")[1:]] == ["replay(buy)", "It is 70."]


@pytest.fixture
def project(tmp_path) -> Project:
    project = Project(tmp_path)
    project.original.write_text(chapter(f"It is 70.\n{END}"))
    project.update()
    return project


def test_a_copy_that_was_only_read_and_saved_is_updated_without_a_backup(project):
    notebook = nbformat.read(project.mine, as_version=4)
    notebook.cells[0].metadata["collapsed"] = True
    nbformat.write(notebook, project.mine)
    assert project.update() == [] and copies.most_recently_used(project.copies) is None
    project.original.write_text(chapter(f"It is still 70.\n{END}"))
    assert project.update() == [f"{NAME} was updated to the latest version."]
    assert project.aside() == {}


def test_a_copy_in_which_the_question_was_run_is_backed_up(project):
    notebook = nbformat.read(project.mine, as_version=4)
    notebook.cells[0].outputs = [new_output("execute_result", {"text/plain": "prediction: ..."})]
    nbformat.write(notebook, project.mine)
    ran = project.mine.read_text()
    project.reset()
    assert list(project.aside().values()) == [ran]


def test_an_unedited_copy_from_an_earlier_release_gets_the_folds(project):
    old = strip_outputs(project.original.read_text())
    project.mine.write_text(old)
    (project.copies / copies.RECORD).write_text(json.dumps({NAME: copies.fingerprint(old)}))
    project.update()
    assert "Show the answer" in project.mine.read_text() and project.aside() == {}
