"""Reviews an existing lock with the six questions of chapter 10. The form is in gaps.toml."""

import re
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from lockcourse.checklist.model.schema import UNKNOWN, Condition
from lockcourse.checklist.model.selection import possible
from lockcourse.checklist.model.validation import AnswerError, Problem
from lockcourse.checklist.review.loading import causes
from lockcourse.checklist.view.lock_verdict import lock_verdict

PRIORITIES = ("high", "medium", "low")


@dataclass(frozen=True)
class Question:
    """A review question. `choices` maps each value to its label."""

    id: str
    question: str
    choices: dict[str, str]
    find_out: str = ""  #: what to do if you do not know the answer


@dataclass(frozen=True)
class Gap:
    """A weakness of a lock. It is not `confirmed` if it depends on an unknown answer."""

    id: str
    priority: str
    title: str
    risk: str
    fix: str
    pattern: str
    chapter: str
    when: Condition
    confirmed: bool = True
    cause: str = ""  #: the entry of causes.toml that supplies its fix


@dataclass(frozen=True)
class Verdict:
    """Whether the lock protects the work, if every answer in `when` is known."""

    when: Condition
    lock: dict[str, str]


@dataclass(frozen=True)
class Form:
    """The questions, every possible gap, and the text for a review that finds none."""

    questions: list[Question]
    gaps: list[Gap]
    no_gaps: str
    verdicts: list[Verdict]
    search_words: list[str]


@cache
def form() -> Form:
    """The review form, with its gaps in order of priority."""
    data = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
    for entry in data["gaps"]:
        if "cause" in entry:
            entry["fix"] = causes()[entry["cause"]].fix
    gaps = [Gap(**entry) for entry in data["gaps"]]
    gaps.sort(key=lambda gap: PRIORITIES.index(gap.priority))
    questions = [Question(**entry) for entry in data["questions"]]
    verdicts = [Verdict(**entry) for entry in data["verdicts"]]
    return Form(questions, gaps, data["no_gaps"], verdicts, data["search_words"])


def asks_about_a_lock(description: str) -> bool:
    """Whether a search should offer the review."""
    return all(re.search(words, description, re.IGNORECASE) for words in form().search_words)


def verdict(answers: Mapping[str, str]) -> dict[str, str]:
    """The same kind of verdict as a result has. Unknown answers never count in its favour."""
    _validate(answers)
    complete = {question.id: answers.get(question.id, UNKNOWN) for question in form().questions}
    return lock_verdict(next(one.lock for one in form().verdicts if possible(one.when, complete)))


def review(answers: Mapping[str, str]) -> list[Gap]:
    """The gaps that the answers do not rule out, most urgent first."""
    _validate(answers)
    known = {key: value for key, value in answers.items() if value != UNKNOWN}
    gaps = [
        replace(gap, confirmed=gap.when.keys() <= known.keys())
        for gap in form().gaps
        if possible(gap.when, known)
    ]
    return sorted(gaps, key=lambda gap: (PRIORITIES.index(gap.priority), not gap.confirmed))


def _validate(answers: Mapping[str, str]) -> None:
    choices = {question.id: [*question.choices, UNKNOWN] for question in form().questions}
    problems = []
    for key, value in answers.items():
        if key not in choices:
            sentence = f"{key!r} is not a review question. Choose from: {', '.join(choices)}."
            problems.append(Problem(key, sentence))
        elif value not in choices[key]:
            allowed = ", ".join(choices[key])
            sentence = f"{value!r} is not a valid answer to {key}. Choose from: {allowed}."
            problems.append(Problem(key, sentence))
    if problems:
        raise AnswerError(problems, answers)
