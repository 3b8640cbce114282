"""The code review quiz: scoring, explanations and saved answers."""

import json
import re
from pathlib import Path

import pytest

from labkit import choices
from labkit.merging import NO, YES, Answer, merge_or_not
from lockcourse.bugs.quiz import explanation
from lockcourse.bugs.snippets import CLOSING, OPENING, RETIRED, closing_round
from lockcourse.exercises import settings
from lockcourse.workbook.files import MODE_VARIABLE, RECORD

#: Written by the released quiz, for a reader who missed only "Edit a page".
RELEASED_FILE = Path(__file__).with_name("released-review.json")


@pytest.fixture(autouse=True)
def file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path / "my-review.json"


@pytest.fixture
def readers_folder(tmp_path, monkeypatch):
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    (tmp_path / RECORD).touch()


def vote(votes, *, closing=False):
    """Each vote is YES, NO without a line, or the number of the line to blame."""
    quiz = merge_or_not(answers=closing)
    for ballot, value in zip(quiz.children[1::2], votes, strict=False):
        ballot.verdict.value = YES if value == YES else NO
        assert (ballot.line.layout.display == "none") == (value == YES)
        if isinstance(value, int):
            ballot.line.value = value
    return quiz.children[-1].value


def perfect(snippets):
    return [YES if snippet.safe else snippet.faulty_lines[-1] for snippet in snippets]


def static_html(*, closing):
    return merge_or_not(answers=closing)._repr_mimebundle_()["text/html"]


def test_answers_saved_by_earlier_versions_are_all_scored_and_explained(file):
    file.write_bytes(RELEASED_FILE.read_bytes())
    assert "first attempt" in vote([YES] * 6)
    result = vote([YES] * 6, closing=True)
    assert "You scored 3 of 6. In chapter 00, you scored 5 of 6." in result
    assert "did not ask for the faulty line" in result
    for title, answer in json.loads(RELEASED_FILE.read_bytes()).items():
        assert f"{'✗' if title == 'Edit a page' else '✓'} {title}. You said: {answer}." in result
    assert all(explanation(snippet) in result for snippet in OPENING + RETIRED)
    assert file.read_bytes() == RELEASED_FILE.read_bytes()


@pytest.mark.parametrize(("key", "language"), settings.LANGUAGES.items())
def test_the_closing_round_is_in_the_readers_language(file, monkeypatch, key, language):
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    settings.save(settings.FILE, settings.Settings(language=key))
    file.write_bytes(RELEASED_FILE.read_bytes())
    assert static_html(closing=True).count(f"</b> ({language}).") == 6
    assert "6 of 6. In chapter 00, you scored 5 of 6." in vote(perfect(CLOSING), closing=True)
    for snippet in closing_round(language):
        assert ("$" in snippet.code) == (language == "PHP")
        assert all(call in snippet.code for call in re.findall(r"`(\S+\()\)`", snippet.reason))


def test_only_the_first_attempt_is_saved_with_its_lines():
    assert "are saved" in vote([3, *perfect(OPENING)[1:]])
    assert "first attempt" in vote([YES] * 6)
    result = vote(perfect(CLOSING), closing=True)
    assert "You scored 6 of 6. In chapter 00, you scored 5 of 6." in result
    assert "because of line 3. That is the right verdict, but the wrong line." in result
    assert "did not ask" not in result


def test_the_first_closing_score_stands(readers_folder):
    unanswered = static_html(closing=True)
    quiz, other_copy = merge_or_not(answers=True), merge_or_not(answers=True)
    for ballot in quiz.children[1::2]:
        ballot.verdict.value = YES
    assert all(ballot.verdict.disabled for ballot in quiz.children[1::2])
    other_copy.children[1].verdict.value = NO
    assert "You scored 3 of 6." in other_copy.children[-1].value
    assert "You scored 3 of 6." in vote(perfect(CLOSING), closing=True)
    assert static_html(closing=True) == unanswered


@pytest.mark.parametrize("closing", [False, True])
def test_an_unfinished_round_continues_in_its_language(readers_folder, closing):
    line = min((closing_round("Python") if closing else OPENING)[1].statements)
    vote([YES, line], closing=closing)
    code = merge_or_not(answers=closing).children[0].value
    settings.save(settings.FILE, settings.Settings(language="php"))
    quiz = merge_or_not(answers=closing)
    assert quiz.children[0].value == code
    answers = [ballot.answer for ballot in quiz.children[1::2]]
    assert answers == [Answer(YES), Answer(NO, line), None, None, None, None]


def test_the_opening_answers_are_shown_again_until_their_file_is_deleted(readers_folder, file):
    vote([YES] * 6)
    assert merge_or_not().children[1].answer == Answer(YES)
    file.unlink()
    assert merge_or_not().children[1].answer is None


@pytest.mark.parametrize("text", ["{", "[]", '{"language": [], "answers": 1}'])
def test_damaged_closing_answers_are_ignored(readers_folder, text):
    choices.FOLDER.mkdir(parents=True)
    (choices.FOLDER / "quiz-closing.json").write_text(text)
    assert "You scored 3 of 6." in vote([YES] * 6, closing=True)


def test_failure_to_save_the_closing_answers_is_reported(readers_folder):
    choices.FOLDER.parent.touch()
    assert "was not saved" in vote([YES] * 6, closing=True)


def test_rejecting_everything_scores_three_at_best():
    def rejections(snippets):
        return [min(snippet.faulty_lines or snippet.statements) for snippet in snippets]

    vote(rejections(OPENING))
    result = vote(rejections(CLOSING), closing=True)
    assert "You scored 3 of 6. In chapter 00, you scored 3 of 6." in result


@pytest.mark.parametrize("closing", [False, True])
def test_a_rejection_is_incomplete_without_a_line(file, closing):
    status = vote([YES] * 5 + [NO], closing=closing)
    assert ">You have answered 5 of 6. Choose the faulty line of pull request 6.<" in status
    assert not file.exists()


@pytest.mark.parametrize("lines", [[], {"Ship an order": "<i>"}])
def test_damaged_lines_leave_the_verdict(file, lines):
    file.write_text(json.dumps({"Ship an order": NO, "faulty lines": lines}), "utf-8")
    assert "✓ Ship an order. You said: do not merge it." in vote([YES] * 6, closing=True)


@pytest.mark.parametrize("text", ["", "[]", "{", '{"Ship an order": "<b>"}', '{"x": "merge it"}'])
def test_damaged_file_is_ignored(file, text):
    file.write_text(text, "utf-8")
    assert "<b>You scored 6 of 6.</b>" in vote(perfect(CLOSING), closing=True)


def test_failure_to_save_is_reported(file):
    file.mkdir()
    assert "Could not save" in vote([YES] * 6)


def test_only_the_closing_round_explains_all_twelve_snippets():
    opening = static_html(closing=False) + vote([YES] * 6)
    live, static = vote([YES] * 6, closing=True), static_html(closing=True)
    assert len({snippet.reason for snippet in OPENING + CLOSING}) == 12
    assert "You said" not in static
    for text in map(explanation, OPENING + closing_round("Python")):
        assert text in live
        assert text in static.partition("<details>")[2]
        assert text not in opening
