"""An exercise's cell grades the answer in the reader's language, and says which one it graded."""

import json
import linecache
import shutil
from pathlib import Path

import pytest

from labkit import LabkitError, exercises
from lockcourse.exercises import settings
from lockcourse.exercises.former import former_exercises
from lockcourse.exercises.php_forms import forms
from lockcourse.exercises.readiness import problem
from lockcourse.workbook import copies, files, progress

SPEND = forms()["spend-credit"]
PHP_GRADED = "Graded php/01-spend.php on PostgreSQL."
PYTHON_GRADED = "Graded the Python function spend() on PostgreSQL."


@pytest.fixture(scope="module")
def working_copies(tmp_path_factory):
    folder = tmp_path_factory.mktemp("copies")
    copies.update(files.CHECKOUT, folder)
    return folder


@pytest.fixture(autouse=True)
def readers_folder(working_copies, tmp_path, monkeypatch):
    monkeypatch.delenv(files.MODE_VARIABLE, raising=False)
    shutil.copytree(working_copies, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def cell(chapter, containing):
    cells = json.loads(next(Path().glob(f"{chapter}-*.ipynb")).read_text("utf-8"))["cells"]
    sources = ("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    return next(source for source in sources if containing in source)


def run(source, language):
    """Run an exercise's cell as the reader would, and return its mark."""
    settings.save(settings.FILE, settings.Settings(language=language))
    source = source.replace("\nexercises.", "\nmark = exercises.")
    name = f"<cell {hash(source)}>"
    linecache.cache[name] = (len(source), None, source.splitlines(keepends=True), name)
    variables = {}
    exec("from labkit import exercises, my_database, my_language", variables)
    exec(compile(source, name, "exec"), variables)
    return variables["mark"]


@pytest.mark.needs("php", "postgresql")
@pytest.mark.parametrize(
    ("language", "edited", "graded"),
    [
        ("python", "", PYTHON_GRADED),
        ("php", "", f"{PHP_GRADED} It is still the starter"),
        ("php", "php python", f"{PHP_GRADED} You chose PHP in chapter 00, so your edits in Python"),
        ("python", "php python", f"{PYTHON_GRADED} You chose Python in chapter 00, so your edits"),
        ("python", "php", f"{PHP_GRADED} You chose Python in chapter 00, but edited only this"),
        ("php", "python", f"{PYTHON_GRADED} You chose PHP in chapter 00, but edited only this"),
    ],
)
def test_the_chosen_language_is_graded_unless_only_the_other_was_edited(
    language, edited, graded, only_scenario
):
    only_scenario("two concurrent purchases (credit 100, prices 30 and 30)")
    source = cell("01", "spend_credit(")
    if "python" in edited:
        source = source.replace("return True", "return 1 == 1")
    if "php" in edited:
        SPEND.answer_file.write_text(SPEND.solution())
    mark = run(source, language)
    assert mark.graded.startswith(graded) and mark.graded in " ".join(repr(mark).split())
    above_the_verdict = mark._repr_html_().partition("<strong>")[0]
    assert (mark.graded in above_the_verdict) == graded.startswith(PHP_GRADED)
    assert mark.solved == (graded.startswith(PHP_GRADED) and "php" in edited)
    expected = {SPEND.item: "solved" if mark.solved else "tried"} if edited else {}
    assert progress.load(Path()) == expected


@pytest.mark.slow
@pytest.mark.needs("postgresql")
def test_a_cell_from_an_earlier_edition_grades_what_it_passes():
    SPEND.answer_file.write_text(SPEND.solution())
    source = cell("01", "spend_credit(").replace(", language=my_language()", "")
    assert run(source, "php").graded == PYTHON_GRADED


@pytest.mark.needs("php", "postgresql")
@pytest.mark.parametrize(
    ("edit", "remark", "saved"),
    [("// My attempt.", "", {"restock": "tried"}), ("", "It is still the starter", {})],
)
def test_a_former_exercise_still_grades_the_readers_php_file(edit, remark, saved):
    form = forms()["restock"]
    form.answer_file.write_text((files.CHECKOUT / form.answer_file).read_text("utf-8") + edit)
    mark = run(former_exercises()[form.name].starter, "php")
    assert (
        mark.graded.partition(":")[0]
        == f"Graded php/06-restock.php on PostgreSQL. {remark}".strip()
    )
    assert progress.load(Path()) == saved


def test_an_exercise_without_a_php_form_says_so():
    assert "no PHP form" in run(cell("03", "renew_between_stages("), "php").graded


def test_an_unknown_language_is_refused():
    with pytest.raises(LabkitError, match="my_language"):
        exercises.ch01.spend_credit(print, language="ruby")


@pytest.mark.slow
@pytest.mark.parametrize("form", forms().values(), ids=lambda form: form.name)
def test_each_php_form_has_a_starter_and_a_cell_that_passes_the_language(form):
    former = former_exercises().get(form.name)
    assert form.answer_file.is_file() != bool(former)
    chapter = progress.items()[form.item].chapter
    first_chapter = form.name.partition("-")[0]  # An exercise that moves keeps its grader's name.
    graders = vars(getattr(exercises, f"ch{first_chapter}")).items()
    name = next(name for name, grader in graders if getattr(grader, "item_id", "") == form.item)
    assert "language=my_language()" in (former.starter if former else cell(chapter, f".{name}("))


@pytest.mark.mariadb_only
@pytest.mark.needs("php", "mariadb")
def test_the_trial_answer_runs_and_notices_a_missing_driver(tmp_path, monkeypatch):
    chosen = settings.Settings("mariadb", "php")
    assert problem(chosen) == ""
    (tmp_path / "ini").mkdir()
    (tmp_path / "ini/php.ini").write_text("extension=igbinary\nextension=redis\nextension=pdo\n")
    monkeypatch.setenv("PHP_INI_SCAN_DIR", str(tmp_path / "ini"))
    assert '"pdo_mysql" extension is not installed' in problem(chosen)
