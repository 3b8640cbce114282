"""The questions that the notebooks ask are complete, and their answers cannot be guessed."""

import importlib
import re
from collections import Counter

import pytest

from labkit import predict
from locklab.engine.model.errors import LabkitError
from tests.notebooks.contents import NOTEBOOKS, sources
from tests.project.source import ROOT

QUESTIONS = {
    key: question
    for path in sorted(ROOT.glob("lockcourse/questions/ch*.py"))
    for key, question in importlib.import_module(
        f"lockcourse.questions.{path.stem}"
    ).QUESTIONS.items()
}


def test_every_question_is_asked_once_or_kept_for_old_copies():
    code = "\n".join(source for path in NOTEBOOKS for source in sources(path, "code"))
    asked = re.findall(r'predict\("([^"]+)"\)', code)
    released = "".join(
        path.read_text("utf-8") for path in ROOT.glob("tests/saved/*/notebooks.json")
    )
    retired = {key for key in QUESTIONS if f'predict(\\"{key}\\")' in released} - set(asked)
    assert sorted([*asked, *retired]) == sorted(QUESTIONS)


@pytest.mark.parametrize("key", QUESTIONS)
def test_each_choice_has_its_own_explanation(key):
    explanations = [choice.explanation for choice in QUESTIONS[key].choices]
    assert all(explanations) and len(set(explanations)) == len(explanations)


@pytest.mark.slow
@pytest.mark.needs("postgresql")
def test_right_answers_are_spread_over_all_positions():
    positions = Counter()
    for question in QUESTIONS.values():
        values = [choice.value for choice in question.choices]
        index = values.index(question.answer())
        positions["last" if index == len(values) - 1 else index] += 1
    assert max(positions.values()) <= len(QUESTIONS) / 2, positions
    assert min(positions[place] for place in (0, 1, "last")) >= len(QUESTIONS) / 5, positions


def test_an_unknown_question_is_rejected_with_advice():
    with pytest.raises(LabkitError, match="There is no question .* reset"):
        predict("Is it?")
