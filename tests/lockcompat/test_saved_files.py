"""The files that an earlier commit saved open whole. The advice in a record may change."""

import json

import pytest

import labkit
from lockcourse.checklist import load, record
from lockcourse.checklist.dialogue.saved_stack import load_stack, stack_file
from lockcourse.checklist.model.case import case_of
from lockcourse.checklist.saved import load_file
from lockcourse.workbook import progress
from lockcourse.workbook.files import MODE_VARIABLE
from tests.lockcompat.recordings import covering, recorded

FILES, RECIPES, WEBSITE = recorded("files"), recorded("recipes"), recorded("website")
pytestmark = pytest.mark.parametrize("commit", FILES)


@pytest.fixture
def restore(tmp_path_factory, monkeypatch):
    """Write recorded files to a new working directory, and return the value that they stand for."""
    monkeypatch.delenv(MODE_VARIABLE, raising=False)

    def write(saved):
        folder = tmp_path_factory.mktemp("saved")
        for name, text in saved["files"].items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(text, "utf-8")
        monkeypatch.chdir(folder)
        for variable in "XDG_CONFIG_HOME", "APPDATA":
            monkeypatch.setenv(variable, str(folder))
        return saved["value"]

    return write


def reopen(old):
    """Load a record, and check that it keeps its answers and still describes a situation."""
    saved = load(json.dumps(old))
    assert (saved.problems, saved.answers) == ([], old["answers"])
    assert case_of(saved.decision.migrated).recipe, old["answers"]
    return saved


def test_every_challenge_and_exercise_keeps_its_progress(commit, restore):
    for saved in FILES[commit]["progress"]:
        states = restore(saved)
        assert progress.load(progress.readers_folder()) == states


def test_each_choice_of_database_is_kept(commit, restore):
    for saved in FILES[commit]["database"]:
        database = restore(saved)
        assert labkit.my_database() == database


def test_the_terminal_remembers_the_stack(commit, restore):
    stack = restore(FILES[commit]["stack"])
    assert load_stack(stack_file()) == stack


def test_a_record_keeps_its_free_text_and_its_rejected_pattern(commit, restore):
    expected = restore(FILES[commit]["record"])
    saved = load_file("decision.json")
    assert saved.problems == []
    assert {"answers": saved.answers, "typed": saved.typed} == expected


def test_both_rules_of_a_job_open_and_can_be_saved_again(commit):
    for old in WEBSITE[commit]["job"]["records"]:
        saved = reopen(old)
        again = json.loads(record(saved.decision, form="pr", **saved.typed).json)
        assert (again["name"], again["answers"]) == (old["name"], old["answers"])


@pytest.mark.slow
def test_every_answer_of_every_recipe_opens(commit):
    old = WEBSITE[commit]["job"]["records"][0]
    for recipe, questions in RECIPES[commit]["recipes"].items():
        for answers in covering(questions):
            assert reopen(old | {"answers": {"recipe": recipe} | answers}).decision.view


def test_every_pattern_can_still_be_ruled_out(commit):
    old = WEBSITE[commit]["job"]["records"][0]
    reopen(old | {"answers": old["answers"] | {"rejected_patterns": RECIPES[commit]["patterns"]}})
