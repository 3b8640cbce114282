"""The notebook stepper's switch between Python and PHP, and its panel of stored data."""

import re
from typing import Any

import nbformat
import pytest

from labkit import choose_database, database_setting, my_language, stepper
from lockcourse.exercises import readiness
from lockcourse.publish.book.definitions import evaluate
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.workbook.cells import CodeCell
from lockcourse.workbook.files import MODE_VARIABLE, RECORD
from tests.labkit.test_stepper_view import Screen, screen
from tests.project.source import ROOT

pytestmark = pytest.mark.slow
LEASE = "03-outlive-your-lease", "beat-lease"


def chapter_stepper(chapter: str, quote: str) -> tuple[Any, dict[str, Any]]:
    """The worker and the settings of the first stepper whose cell contains `quote`."""
    calls = []

    def collect(_: Place, worker: Any, **settings: Any) -> Widget:
        calls.append((worker, settings))
        return Widget("")

    notebook = nbformat.read(ROOT / "notebooks" / f"{chapter}.ipynb", as_version=4)
    cells = [CodeCell(cell) for cell in notebook.cells if cell["cell_type"] == "code"]
    end = next(index for index, cell in enumerate(cells, 1) if quote in cell.source)
    evaluate(chapter, cells[:end], {"be_the_scheduler": collect})
    return calls[-1]


def open_stepper(schedule: str = "", **more: Any) -> Screen:
    worker, settings = chapter_stepper(*LEASE)
    return screen(schedule, worker, **settings | more)


def text(shown: Screen) -> str:
    return re.sub("<.*?>", "", shown.report.value)


@pytest.fixture(autouse=True)
def new_kernel(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    monkeypatch.setattr(stepper, "_language_chosen", None)
    monkeypatch.setattr(stepper, "_views", set())
    monkeypatch.setattr(readiness, "problem_in_subprocess", lambda _: "")


@pytest.fixture
def php_reader():
    database_setting.FILE.write_text('{"database": "postgresql", "language": "php"}')


def test_the_switch_keeps_the_schedule_and_the_language_of_the_exercises():
    shown = open_stepper("A A A A B")
    assert "def buy" in text(shown) and "Note:" not in text(shown)
    assert shown.lines[0] == ["A finished (returned True)"]
    shown.click("Show PHP")
    assert "function buy" in text(shown) and shown.schedule == "A A A A B"
    assert shown.named["Show Python"].layout.display is None
    assert my_language() == "python" and not database_setting.FILE.exists()
    shown.click("Undo")
    assert shown.shows("A returned true") and "A returned true" in text(shown)
    assert shown.lines[0] == ["A finished (returned true)"]


def test_a_closed_stepper_switches_too_without_being_opened(monkeypatch):
    monkeypatch.setattr(stepper, "_OPEN_VIEWS_MAX", 1)
    closed, latest = open_stepper("A A A A"), open_stepper()
    latest.click("Show PHP")
    assert "function buy" in text(closed) and closed.shows("A returned true")
    assert closed.lines[0] == ["A finished (returned true)"]
    latest.click("Show Python")
    assert "def buy" in text(closed) and closed.shows("A returned True")


def test_a_closed_stepper_without_php_does_not_stop_the_switch(monkeypatch):
    monkeypatch.setattr(stepper, "_OPEN_VIEWS_MAX", 1)
    closed, latest = screen("A"), open_stepper()
    latest.click("Show PHP")
    assert "function buy" in text(latest) and not latest.shows("Error")
    assert stepper._NO_PHP in closed.report.value
    latest.click("Show Python")
    assert stepper._NO_PHP not in closed.report.value


def test_a_stepper_that_could_not_be_drawn_does_not_stop_the_switch(monkeypatch):
    monkeypatch.setattr(stepper, "_OPEN_VIEWS_MAX", 1)
    broken = open_stepper()
    with monkeypatch.context() as patch:
        patch.setattr(stepper, "report", None)
        broken.click("A")
    working = open_stepper()
    working.click("Show PHP")
    assert "function buy" in text(working) and not working.shows("Error")
    assert broken.shows("Error")


def test_steppers_follow_a_new_language_setting_but_not_a_new_database(php_reader):
    shown = open_stepper()
    shown.click("Show Python")
    _, database, _, language, _ = choose_database().children
    database.value = "mysql"
    assert "def buy" in text(shown)
    language.value = "python"
    language.value = "php"
    assert "function buy" in text(shown)


def test_the_switch_survives_a_restart_until_the_setting_changes(tmp_path, monkeypatch):
    (tmp_path / RECORD).touch()
    open_stepper().click("Show PHP")
    monkeypatch.setattr(stepper, "_language_chosen", None)
    assert "function buy" in text(open_stepper())
    language = choose_database().children[3]
    language.value = "php"
    language.value = "python"
    assert "def buy" in text(open_stepper())


def test_code_without_php_has_neither_the_button_nor_a_note():
    shown = screen()
    assert "Note:" not in text(shown) and shown.named["Show PHP"].layout.display == "none"


def test_a_damaged_setting_leaves_the_stepper_in_python():
    database_setting.FILE.write_text("{")
    assert "def buy" in text(open_stepper())


def test_an_edited_worker_keeps_the_button_which_says_why_there_is_no_php():
    worker, settings = chapter_stepper(*LEASE)
    worker.__globals__["RELEASE"] = "return 0"
    shown = screen("", worker, **settings)
    assert "Note:" not in text(shown) and shown.named["Show PHP"].layout.display is None
    for button in "Show PHP", "A":
        shown.click(button)
        assert "def buy" in text(shown) and "unedited code" in text(shown)


def test_code_without_php_is_not_blamed_on_an_edit(php_reader):
    assert "This example has no PHP version" in text(screen())


def test_a_line_that_the_php_was_not_compared_at_is_not_blamed_on_an_edit(php_reader, monkeypatch):
    monkeypatch.setattr(stepper, "in_php", lambda _: None)
    assert "not been tested with these settings" in text(open_stepper())


def test_php_has_room_for_its_braces_except_on_a_projector(php_reader):
    assert "--rows:25" in open_stepper().report.value
    assert "--rows:11" in open_stepper(present=True).report.value
    assert "--rows:19" in screen().report.value


def test_the_stored_number_is_large_and_the_lock_names_its_holder():
    shown = open_stepper("A A t B")
    assert re.search('"ll-number"><span>credit</span> <b>100</b>', shown.report.value)
    assert re.findall(r"(\w) holds the lock", text(shown)) == ["B"]
    assert "holds" not in text(open_stepper("A A t"))
    assert "holds" not in text(open_stepper("A A t B", hide="B"))


@pytest.mark.parametrize(("schedule", "holders"), [("A A", ["A"]), ("A A A A", [])])
def test_a_database_lock_names_its_holder_until_the_commit(schedule, holders):
    worker, settings = chapter_stepper("05-let-the-database-decide", "(buy_pessimistic")
    shown = screen(schedule, worker, **settings)
    assert re.findall(r"(\w) holds a database lock", text(shown)) == holders


@pytest.mark.parametrize(
    ("chapter", "quote", "schedule", "numbers"),
    [
        ("04-fence-the-late-write", "beat-fencing", "", ["credit 100", "price 30"]),
        ("05b-avoid-the-traps", "exceed-limit", "", ["credit 100", "due 60"]),
        ("07-handle-an-unknown-answer", "charge-twice", "A A", []),
    ],
)
def test_a_row_shows_its_first_quantity_in_large_type(chapter, quote, schedule, numbers):
    worker, settings = chapter_stepper(chapter, quote)
    html = screen(schedule, worker, **settings).report.value
    large = re.findall(r'"ll-number"><span>(\w+).*?<b>(\d+)', html)
    assert [" ".join(pair) for pair in large] == numbers
