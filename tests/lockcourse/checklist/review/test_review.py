"""The review of an existing lock."""

from pathlib import Path

import pytest

from lockcourse.checklist.model import AnswerError, catalogue
from lockcourse.checklist.review.gaps import form, review
from lockcourse.publish.site.sheet import QUESTIONS

SOUND = {
    "invariant": "database",
    "acquire": "atomic",
    "owner": "atomic",
    "pause": "handled",
    "resource": "both",
    "waiting": "yes",
}


def test_questions_are_those_of_the_workbook():
    assert [one.question for one in form().questions] == [one.text for one in QUESTIONS]


def test_pull_request_of_chapter_10_has_its_data_loss_listed_first():
    gaps = review(SOUND | {"pause": "expiry", "resource": "neither", "waiting": "untested"})
    expected = ["stale_database_write", "repeated_change", "unnoticed_expiry", "untested"]
    assert [gap.id for gap in gaps] == expected


def test_efficiency_lock_needs_no_check_in_the_resource():
    assert review(SOUND | {"invariant": "efficiency", "resource": "neither"}) == []


def test_every_weak_or_unknown_answer_reports_a_gap():
    assert review(SOUND) == []
    for question in form().questions[1:]:
        for value in {*question.choices, "unknown"} - {SOUND[question.id]}:
            gaps = review(SOUND | {question.id: value})
            assert {gap.confirmed for gap in gaps} == {value != "unknown"}


def test_gaps_refer_to_existing_patterns_and_chapters():
    for gap in form().gaps:
        assert gap.pattern in catalogue().patterns
        assert (Path(__file__).parents[4] / "notebooks" / f"{gap.chapter}.ipynb").exists()


@pytest.mark.parametrize("answers", [{"owner": "maybe"}, {"onwer": "none"}])
def test_invalid_answers_are_rejected(answers):
    with pytest.raises(AnswerError, match="is not a valid"):
        review(answers)
