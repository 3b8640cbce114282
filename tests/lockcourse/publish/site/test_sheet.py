"""The handout and the pull request checklist match their generator and chapter 10."""

import re
from pathlib import Path

import pytest

from lockcourse.publish.site.sheet import review, sheet
from tests.notebooks.contents import sources

ROOT = Path(__file__).parents[4]
NUMBERED_QUESTION = re.compile(r"\*\*\d\. (.+?\?)\*\*")


@pytest.mark.parametrize(("name", "make"), [("one-sheet.html", sheet), ("pull-request.md", review)])
def test_the_files_are_up_to_date(name, make):
    stored = (ROOT / "docs" / name).read_text("utf-8")
    assert stored == make(), "run: python -m lockcourse.publish.site.sheet docs"


def test_questions_match_chapter_10():
    chapter = "\n".join(sources(ROOT / "notebooks/10-decide.ipynb", "markdown"))
    questions = NUMBERED_QUESTION.findall(chapter)
    assert len(questions) == 6
    assert NUMBERED_QUESTION.findall(review()) == questions
    assert all(question in sheet() for question in questions)
