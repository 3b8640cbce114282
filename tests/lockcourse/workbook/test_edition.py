"""A reader's copy folds its setup, and shows hints in the reader's language."""

import ast
import json
import re

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_notebook

from labkit import LabkitError, hints
from lockcourse.exercises import settings
from lockcourse.exercises.former import former_exercises
from lockcourse.exercises.php_forms import forms
from lockcourse.workbook import files
from lockcourse.workbook.edition import readers_edition

ORIGINALS = files.originals(files.CHECKOUT)
FIXTURE = "def stock(lab):\n" + "\n".join(f"    lab.redis.set('{key}', 1)" for key in "abcd")


def edition(source, hide=()):
    cell = new_code_cell(source, metadata={"website": {"hide": list(hide)}})
    cells = json.loads(readers_edition(nbformat.writes(new_notebook(cells=[cell]))))["cells"]
    return [("jupyter" in cell["metadata"], "".join(cell["source"])) for cell in cells]


def test_imports_are_folded_under_a_line_that_says_what_to_do():
    ((is_folded, source),) = edition("from labkit import explore")
    assert is_folded and source.startswith("# Setup: run this cell.")


def test_a_fixture_moves_to_a_folded_cell_unless_it_is_short():
    (is_folded, setup), rest = edition(f"{FIXTURE}\n\n\nexplore(buy)", hide=["stock"])
    assert is_folded and setup.endswith(FIXTURE) and rest == (False, "explore(buy)")
    assert edition("n = 1\nexplore(buy)", hide=["n"]) == [(False, "n = 1\nexplore(buy)")]


def test_a_challenges_call_and_hint_are_folded_below_its_visible_code():
    worker, call = "def buy(me):\n    pass", 'be_the_scheduler(buy, hint="Take turns.")'
    visible, (is_folded, question) = edition(f"{worker}\n\n\n{call}")
    assert visible == (False, worker) and is_folded and question.endswith(f"\n{call}")


def test_a_run_on_a_real_server_stays_open_for_editing():
    call = 'run_for_real(buy, maxmemory_policy="volatile-lru")'
    assert edition(call) == [(False, call)]


def statements(cells):
    code = (cell for cell in cells if cell["cell_type"] == "code")
    sources = ("".join(cell["source"]) for cell in code if not cell["id"].startswith("hints-"))
    return [ast.dump(statement) for source in sources for statement in ast.parse(source).body]


@pytest.mark.parametrize("original", ORIGINALS, ids=lambda path: path.stem)
def test_a_copy_runs_all_the_originals_code_and_folds_only_the_harness(original):
    text = original.read_text("utf-8")
    copy = nbformat.reads(readers_edition(text), as_version=4)
    nbformat.validate(copy)
    assert statements(copy.cells) == statements(json.loads(text)["cells"])
    for cell in (cell for cell in copy.cells if cell.cell_type == "code"):
        is_folded = "jupyter" in cell.metadata
        misplaced = r"def \w+\(me\b" if is_folded else r"be_the_scheduler\(|predict\("
        assert not re.search(misplaced, cell.source), cell.id


@pytest.mark.parametrize("form", forms().values(), ids=lambda form: form.name)
def test_the_hint_and_solution_are_in_the_chosen_language(form, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(files.MODE_VARIABLE, raising=False)
    copies = (readers_edition(path.read_text("utf-8")) for path in ORIGINALS)
    is_current = any(f'hints(\\"{form.name}\\")' in copy for copy in copies)
    assert is_current != (form.name in former_exercises())

    in_python = hints(form.name).data
    assert "```python" in in_python and "```php" not in in_python

    settings.save(settings.FILE, settings.Settings(language="php"))
    in_php = hints(form.name).data
    assert form.solution() in in_php and form.hint.strip() in in_php and "```python" not in in_php


def test_the_hints_of_a_removed_exercise_say_how_to_get_the_new_one():
    with pytest.raises(LabkitError, match="reset 02"):
        hints("02-gone")
