"""What counts as the reader's attempt or success, in the cells of the real notebooks."""

import inspect
import json
import linecache
import re
import shutil
from itertools import count

import pytest

import labkit
from labkit import exercises
from lockcourse.exercises.marking import Mark
from lockcourse.exercises.tracking import tracked
from lockcourse.publish.kit.chapter import Chapter
from lockcourse.publish.kit.solved import solved
from lockcourse.workbook import copies, progress
from lockcourse.workbook.files import CHECKOUT, MODE_VARIABLE, chapter_number, originals
from tests.labkit.test_stepper_challenge import ATTACK, challenge
from tests.saved.recordings import recorded

REFUND = "UPDATE customers SET credit = credit + 20, fence = fence + 1 WHERE id = 1"

NOTEBOOKS = {chapter_number(path): path for path in originals(CHECKOUT)}
GRADER_CALL = re.compile(r"(?m)^exercises\.ch(\w+)\.(\w+)\(")
CELL_NUMBERS = count()


def code_cells(chapter):
    cells = json.loads(NOTEBOOKS[chapter].read_bytes())["cells"]
    return ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"]


def starters(cells):
    return [cell for cell in cells if GRADER_CALL.search(cell)]


def item_id(chapter, name):
    grader = getattr(getattr(exercises, f"ch{chapter}"), name)
    return inspect.getclosurevars(grader).nonlocals["item_id"]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    """A reader's folder, as the current directory."""
    (tmp_path / copies.RECORD).touch()
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    return tmp_path


@pytest.fixture
def run(monkeypatch):
    """Run an exercise's cell, with a grader that returns the given result without a search."""

    def run_cell(cell, is_solved=False):
        chapter, name = GRADER_CALL.search(cell).groups()
        module = getattr(exercises, f"ch{chapter}")

        def grader(*_, **__):
            return Mark(is_solved, "")

        grader.__name__, grader.__signature__ = name, inspect.signature(getattr(module, name))
        monkeypatch.setattr(module, name, tracked(item_id(chapter, name))(grader))
        filename = f"<cell {next(CELL_NUMBERS)}>"
        linecache.cache[filename] = (len(cell), None, cell.splitlines(True), filename)
        namespace = {"exercises": exercises, "my_database": lambda: "mysql"}
        namespace["my_language"] = lambda: "python"
        exec(compile(cell, filename, "exec"), namespace)

    return run_cell


def test_the_items_are_those_of_the_notebooks_in_order():
    used = []
    for chapter in NOTEBOOKS:
        for cell in code_cells(chapter):
            ids = re.findall(r'progress_id="(.*?)"', cell)
            ids += [item_id(*call) for call in GRADER_CALL.findall(cell)]
            used += [(chapter, each) for each in ids]
            assert ids or "goal=" not in cell or "fix=" in cell, f"not counted: {cell}"
    listed = [(item.chapter, item.id) for items in progress.chapters().values() for item in items]
    assert list(dict.fromkeys(used)) == listed


def test_untouched_starters_are_not_attempts_even_in_old_copies(run, folder):
    current = [cell for chapter in NOTEBOOKS for cell in starters(code_cells(chapter))]
    releases = recorded("notebooks").values()
    old = [cell for release in releases for cells in release.values() for cell in starters(cells)]
    assert current and old
    for cell in current + old:
        run(cell)
    assert progress.load(folder) == {}


@pytest.mark.parametrize(
    ("chapter", "old", "new", "expected"),
    [
        ("01", "< price", "<= price", {"spend-credit": "tried"}),
        ("01", "    return True", "    return True  # why?", {}),
        ("02", "me.redis.delete(key)", "pass", {"export-lock": "tried"}),
        ("04", "+ 20", "+ 20, fence = 0", {"safe-refund": "tried"}),
        ("10b", "> bought", ">= bought", {"review-returns": "tried"}),  # only a helper changes
        ("10b", 'migration=""', 'migration="ALTER TABLE"', {"review-returns": "tried"}),
    ],
)
def test_changed_code_is_an_attempt(run, folder, chapter, old, new, expected):
    starter = starters(code_cells(chapter))[0]
    assert old in starter
    run(starter.replace(old, new))
    assert progress.load(folder) == expected


def test_a_starter_that_passes_counts_because_the_reader_changed_another_cell(run, folder):
    run(starters(code_cells("09"))[0], is_solved=True)
    assert progress.load(folder) == {"catch-mutants": "solved"}


def test_only_an_edited_php_file_counts(run, folder):
    shutil.copytree(CHECKOUT / "php", folder / "php")
    run('exercises.ch01.spend_credit("php/01-spend.php")')
    run('exercises.ch01.spend_credit("php/solutions/01-spend.php")', is_solved=True)
    assert progress.load(folder) == {}
    shutil.copy("php/solutions/01-spend.php", "php/01-spend.php")
    run('exercises.ch01.spend_credit("php/01-spend.php")', is_solved=True)
    assert progress.load(folder) == {"spend-credit": "solved"}


def test_the_kits_solved_notebook_does_not_count_even_in_the_readers_folder(run, folder):
    (cell,) = starters(
        cell.source for cell in solved(Chapter(NOTEBOOKS["03"])).cells if cell.cell_type == "code"
    )
    run(cell, is_solved=True)
    assert progress.load(folder) == {}


def test_a_grader_that_raises_still_leaves_an_attempt(folder):
    with pytest.raises(labkit.LabkitError):
        exercises.ch04.safe_refund("UPDATE", database="oracle")
    assert progress.load(folder) == {"safe-refund": "tried"}


def test_a_real_grader_and_the_report():
    exercises.ch04.safe_refund("UPDATE customers SET credit = 0")
    assert re.fullmatch(r"Lock Lab: 04 0/\d+ \(tried: safe-refund\)", repr(labkit.progress()))
    assert "from the checkout: <i>tried, not solved yet" in labkit.progress()._repr_html_()
    exercises.ch04.safe_refund(REFUND)
    exercises.ch04.safe_refund("UPDATE customers SET credit = 0")
    assert re.fullmatch(r"Lock Lab: 04 1/\d+", repr(labkit.progress()))
    assert "You have solved 1 of" in labkit.progress()._repr_html_()


def test_nothing_is_saved_or_shown_under_nbval(folder, monkeypatch):
    progress.save(folder, "restock", progress.SOLVED)
    monkeypatch.setenv(MODE_VARIABLE, "show")
    assert exercises.ch04.safe_refund(REFUND).solved
    assert progress.load(folder) == {"restock": "solved"}
    assert "Here, nothing is saved." in repr(labkit.progress())


def test_an_unusable_folder_breaks_nothing(folder, capsys):
    (folder / progress.FOLDER).touch()
    assert exercises.ch04.safe_refund(REFUND).solved
    assert capsys.readouterr().err.count("Your progress was not saved") == 1
    assert "cannot be read" in repr(labkit.progress())
    screen = challenge(progress_id="beat-lease")
    screen.named["Schedule"].value = ATTACK
    assert screen.shows("Your progress was not saved") and screen.shows("That took")


def test_a_challenge_counts_the_readers_own_steps(folder):
    screen = challenge("A", progress_id="beat-lease")
    assert progress.load(folder) == {}
    screen.named["Schedule"].value = "A A"
    assert progress.load(folder) == {"beat-lease": "tried"}
    screen.named["Schedule"].value = ATTACK
    assert progress.load(folder) == {"beat-lease": "solved"}


def test_a_challenge_that_is_run_again_says_that_it_was_solved(folder):
    for schedule in ("A A", ATTACK):
        screen = challenge(progress_id="beat-lease")
        assert "Solved" not in screen.twin.children[0].value
        screen.named["Schedule"].value = schedule
    assert "Solved before" in challenge(progress_id="beat-lease").twin.children[0].value


def test_a_win_that_came_with_the_cell_is_not_the_readers(folder):
    screen = challenge(ATTACK, progress_id="beat-lease")
    screen.click("Undo")
    screen.click("Redo")
    assert progress.load(folder) == {"beat-lease": "tried"}
