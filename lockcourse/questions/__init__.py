"""The prediction questions, one module per chapter.

A notebook names a question by its key, as in `predict("01-crash")`, so that the cell does not give
the answer away. The key starts with the chapter's number.
"""

import importlib
import importlib.util
import re
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple


class Choice(NamedTuple):
    """A possible answer, with whole sentences that explain why it is right or wrong."""

    value: Any
    text: str
    explanation: str


class Question(NamedTuple):
    """A question whose `answer` runs the scenario and returns the value of the right choice."""

    text: str
    choices: Sequence[Choice]
    answer: Callable[[], Any]

    def right_choice(self) -> Choice:
        """Run the scenario, and return the choice that predicts its result."""
        return {choice.value: choice for choice in self.choices}[self.answer()]


def find(key: str) -> Question | None:
    chapter = re.match(r"\d\d[a-z]?(?=-)", key)
    if not chapter or not importlib.util.find_spec(module := f"{__name__}.ch{chapter[0]}"):
        return None
    return importlib.import_module(module).QUESTIONS.get(key)
