"""Checks the answers of a review, whether they come from a caller or from a saved file."""

from collections.abc import Mapping
from typing import Any

from lockcourse.checklist.model.schema import UNKNOWN
from lockcourse.checklist.model.validation import AnswerError, Problem, check_choice
from lockcourse.checklist.review.loading import form, opening_questions
from locklab.engine.model.errors import LabkitError

RECORD_HEADER = {"format": "lock lab review", "model": 1}


def validate(answers: Mapping[str, object]) -> None:
    """Raise `AnswerError` unless every answer is valid."""
    choices = {one.id: [*one.choices] for one in opening_questions()}
    choices |= {one.id: [*one.choices, UNKNOWN] for one in form().questions}
    problems = []
    for key, value in answers.items():
        unknown_question = check_choice(key, choices, "review question")
        if sentence := unknown_question or check_choice(value, choices[key], f"answer to {key}"):
            problems.append(Problem(key, sentence))
    if problems:
        raise AnswerError(problems, answers)


def is_review(answers: object) -> bool:
    """Whether a value from a file is a set of valid answers."""
    if not isinstance(answers, dict):
        return False
    try:
        validate(answers)
    except AnswerError:
        return False
    return True


def check_review(record: Mapping[str, Any]) -> None:
    """Raise a `LabkitError` if a saved review is damaged, or comes from a newer release."""
    advice = "Update Lock Lab, or restore the file from version control."
    if record.get("model") != RECORD_HEADER["model"] or not isinstance(record.get("answers"), dict):
        raise LabkitError(f'This review needs "model": 1 and an "answers" object. {advice}')
    try:
        validate(record["answers"])
    except AnswerError as error:
        raise LabkitError(f"This review cannot be opened. {error.problems[0]} {advice}") from None
