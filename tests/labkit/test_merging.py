"""The code review quiz: scoring, explanations and saved answers."""

import json

import pytest

from labkit.merging import NO, YES, merge_or_not
from lockcourse.bugs.snippets import CLOSING, OPENING
from lockcourse.site.quiz import explanation

#: A perfect score, as saved by every released version.
SAVED = {
    "Ship an order": "do not merge it",
    "Edit a page": "do not merge it",
    "Release a lock": "do not merge it",
    "Sell the last item": "merge it",
    "Charge an order": "do not merge it",
    "Charge an order, with a lock": "do not merge it",
}


@pytest.fixture(autouse=True)
def file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path / "my-review.json"


def vote(votes, *, closing=False):
    quiz = merge_or_not(answers=closing)
    choices = [child for child in quiz.children if hasattr(child, "options")]
    for choice, value in zip(choices, votes, strict=False):
        choice.value = value
    return quiz.children[-1].value


def static_html(*, closing):
    return merge_or_not(answers=closing)._repr_mimebundle_()["text/html"]


def test_answers_saved_by_earlier_versions_keep_their_meaning(file):
    file.write_text(json.dumps(SAVED), "utf-8")
    result = vote([YES] * 6, closing=True)
    assert "You scored 2 of 6. In chapter 00, you scored 6 of 6." in result
    assert "✗ Build the nightly report. You said: merge it." in result
    for title, answer in SAVED.items():
        assert f"✓ {title}. You said: {answer}." in result


def test_only_the_first_attempt_is_saved(file):
    assert "are saved" in vote(SAVED.values())
    assert "first attempt" in vote([YES] * 6)
    vote([YES] * 6, closing=True)
    assert json.loads(file.read_text("utf-8")) == SAVED


@pytest.mark.parametrize("closing", [False, True])
def test_incomplete_round_shows_only_progress(file, closing):
    assert ">You have answered 5 of 6.<" in vote([NO] * 5, closing=closing)
    assert not file.exists()


@pytest.mark.parametrize("text", ["", "[]", "{", '{"Ship an order": "<b>"}', '{"x": "merge it"}'])
def test_damaged_file_is_ignored(file, text):
    file.write_text(text, "utf-8")
    assert "<b>You scored 6 of 6.</b>" in vote([NO, YES, NO, YES, NO, NO], closing=True)


def test_failure_to_save_is_reported(file):
    file.mkdir()
    assert "Could not save" in vote([NO] * 6)


def test_only_the_closing_round_explains_all_twelve_snippets():
    opening = static_html(closing=False) + vote([NO] * 6)
    live, static = vote([NO] * 6, closing=True), static_html(closing=True)
    assert len({snippet.reason for snippet in OPENING + CLOSING}) == 12
    assert "You said" not in static
    for text in map(explanation, OPENING + CLOSING):
        assert text in live
        assert text in static.partition("<details>")[2]
        assert text not in opening


def test_related_cases_exist():
    for snippet in OPENING + CLOSING:
        assert snippet.case.name == snippet.related_case
