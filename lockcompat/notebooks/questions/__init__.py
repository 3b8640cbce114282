"""Prediction questions from earlier editions of the workbook.

    question      the question type and helpers that compute answers
    nb01 to nb10  the questions of each notebook

Readers' notebooks look up a question by its text, so the texts and choices must not change.
"""

from __future__ import annotations

import importlib
from collections.abc import Iterator
from pathlib import Path

from lockcompat.notebooks.questions.question import Question
from locklab.engine.model.errors import LabkitError

MODULES = sorted(path.stem for path in Path(__file__).parent.glob("nb*.py"))


def every() -> Iterator[tuple[str, str, Question]]:
    """Yield (module name, question text, question) for all questions."""
    for name in MODULES:
        questions: dict[str, Question] = importlib.import_module(f"{__name__}.{name}").QUESTIONS
        for text, question in questions.items():
            yield name, text, question


def asked(text: str) -> Question:
    """Look up a question by its exact text, or raise `LabkitError`."""
    match = next((question for _, known, question in every() if known == text), None)
    if match is None:
        raise LabkitError(
            f'predict("{text}"): no answer to this question is known. For a question '
            f"of your own: predict(question, [choices], answer=...)."
        )
    return match
