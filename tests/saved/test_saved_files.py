"""The files that an earlier commit saved open whole. The advice in a record may change."""

import json
from pathlib import Path

import pytest

import labkit
from labkit import stepper
from lockcourse.checklist import check_file, load, record, terminal
from lockcourse.checklist.dialogue.saved_stack import load_stack, stack_file
from lockcourse.checklist.model.case import case_of
from lockcourse.checklist.review.result import review_view
from lockcourse.checklist.saved import CHANGED, UNCHANGED, load_file
from lockcourse.workbook import progress
from lockcourse.workbook.files import MODE_VARIABLE
from tests.saved.recordings import covering, distinct, free_text, merged, recorded

FILES, RECIPES, WEBSITE = recorded("files"), recorded("recipes"), recorded("website")
REVIEWS = recorded("reviews")
each_commit = pytest.mark.parametrize("commit", FILES)


def each_saved(kind):
    """Run a test with each recorded file of this kind, from the commits that have it."""
    files = {
        f"{commit}-{index}": saved
        for commit, recording in FILES.items()
        for index, saved in enumerate(recording.get(kind, ()))
    }
    assert files, f"no commit has recorded {kind!r}"
    return pytest.mark.parametrize("saved", files.values(), ids=files)


@pytest.fixture
def restore(tmp_path_factory, monkeypatch):
    """Write recorded files to a new working directory, and return the value that they stand for."""
    monkeypatch.delenv(MODE_VARIABLE, raising=False)

    def write(saved):
        folder = tmp_path_factory.mktemp("saved")
        for name, text in saved["files"].items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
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


@each_saved("progress")
def test_every_challenge_and_exercise_keeps_its_progress(saved, restore):
    states = restore(saved)
    assert progress.load(progress.readers_folder()) == states


@each_saved("database")
def test_each_choice_of_database_is_kept(saved, restore):
    database = restore(saved)
    assert labkit.my_database() == database


@each_saved("language")
def test_each_choice_of_language_is_kept(saved, restore):
    language = restore(saved)
    assert labkit.my_language() == language


@each_saved("practice")
def test_every_practice_answer_is_shown_and_is_still_correct(saved, restore):
    for name, lines in restore(saved).items():
        for card, line in zip(labkit.practice(name).cards, lines, strict=True):
            assert "✓" in card.result.value
            assert line is None or f"because of line {line}" in card.result.value


@each_saved("choices")
def test_both_quizzes_and_the_steppers_language_are_kept(saved, restore, monkeypatch):
    chosen = restore(saved)
    for name in "opening", "closing":
        quiz = labkit.merge_or_not(answers=name == "closing")
        answers = [ballot.answer for ballot in quiz.children[1::2] if ballot.answer]
        assert [answer.line for answer in answers] == chosen[name]
    assert chosen["score"] in quiz.children[-1].value
    monkeypatch.setattr(stepper, "_language_chosen", None)
    assert stepper._wants_php()


@pytest.mark.slow
def test_every_prediction_keeps_its_answer(restore):
    choices = {commit: one["choices"][0] for commit, one in FILES.items() if "choices" in one}
    assert choices
    for saved in distinct(choices).values():
        for key, was_correct in restore(saved)["predictions"].items():
            verdict = labkit.predict(key).children[-1].value
            assert ("Correct" if was_correct else "Not quite") in verdict, key


@each_commit
def test_the_terminal_remembers_the_stack(commit, restore):
    stack = restore(FILES[commit]["stack"])
    assert load_stack(stack_file()) == stack


@each_commit
def test_a_record_keeps_its_free_text_and_its_rejected_pattern(commit, restore):
    expected = restore(FILES[commit]["record"])
    saved = load_file("decision.json")
    assert saved.problems == []
    assert {"answers": saved.answers, "typed": saved.typed} == expected


@each_commit
def test_both_rules_of_a_job_open_and_can_be_saved_again(commit):
    for old in WEBSITE[commit]["job"]["records"]:
        saved = reopen(old)
        again = json.loads(record(saved.decision, form="pr", **saved.typed).json)
        assert (free_text(again), again["answers"]) == (free_text(old), old["answers"])


@pytest.mark.parametrize("file", ["decision.json", "decision.md"])
@pytest.mark.parametrize("commit", [key for key in WEBSITE if "files" in WEBSITE[key]["job"]])
def test_one_file_opens_with_both_rules(commit, file):
    job = WEBSITE[commit]["job"]
    first = load(job["files"][file])
    for saved, old in zip([first, *first.others], job["records"], strict=True):
        assert (saved.problems, saved.answers) == ([], old["answers"])
        assert saved.typed == free_text(old)


@pytest.mark.slow
def test_every_answer_of_every_recipe_opens():
    old = WEBSITE["641deabd"]["job"]["records"][0]
    for recipe, questions in merged(RECIPES.values())["recipes"].items():
        for answers in covering(questions):
            assert reopen(old | {"answers": {"recipe": recipe} | answers}).decision.view


@each_commit
def test_every_pattern_can_still_be_ruled_out(commit):
    old = WEBSITE[commit]["job"]["records"][0]
    reopen(old | {"answers": old["answers"] | {"rejected_patterns": RECIPES[commit]["patterns"]}})


@pytest.mark.parametrize(
    "saved",
    [
        pytest.param(saved, id=f"{commit}-{place}-{kind}")
        for commit, recording in REVIEWS.items()
        for place in ("terminal", "website")
        for kind, saved in recording[place].items()
    ],
)
def test_a_lock_review_opens_and_can_be_saved_again(saved, restore):
    answers, replies = restore(saved), ["s", "again", "q"]
    assert check_file("lock-review.json")[0] in (UNCHANGED, CHANGED)
    assert terminal.reopen("lock-review.md", lambda _: replies.pop(0)) == 0
    assert json.loads(Path("again.json").read_text("utf-8"))["answers"] == answers


@pytest.mark.parametrize("commit", REVIEWS)
def test_every_answer_of_a_lock_review_opens(commit):
    old = json.loads(REVIEWS[commit]["terminal"]["symptom"]["files"]["lock-review.json"])
    for answers in covering(REVIEWS[commit]["choices"]):
        assert load(json.dumps(old | {"answers": answers})).review["answers"] == answers
        assert review_view(answers)["sections"]
        assert review_view(answers | {"symptom": "none"})["lock"]
