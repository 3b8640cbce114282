"""Decide whether an exercise's cell grades its Python functions or the reader's PHP file."""

import os
from collections.abc import Callable, Sequence
from typing import NamedTuple

from lockcourse.exercises.databases import CHOICES
from lockcourse.exercises.php_forms import PhpForm
from lockcourse.exercises.settings import LANGUAGES, PHP, PYTHON
from locklab.engine.model.errors import LabkitError


class Selection(NamedTuple):
    """The positional arguments for the grader, and a sentence if the choice needs explaining."""

    arguments: Sequence[object]
    remark: str = ""


def select(
    arguments: Sequence[object],
    language: object,
    form: PhpForm | None,
    is_starter: Callable[[Sequence[object]], bool],
) -> Selection:
    """Select the answer in the chosen language, unless the reader has edited only the other one.

    Args:
        arguments: what the cell passes. If that is a path instead of functions, it is graded.
        language: None if the cell passes none. Then its arguments are graded.
    """
    if language is None:
        return Selection(arguments)
    if not isinstance(language, str) or language.lower() not in LANGUAGES:
        raise LabkitError(f'language={language!r}: pass my_language(), "python" or "php".')
    chosen = language.lower()
    if not arguments or not all(map(callable, arguments)):
        return Selection(arguments)
    if form is None:
        return Selection(arguments, "This exercise has no PHP form." if chosen == PHP else "")

    answers = {PYTHON: arguments, PHP: [form.answer_file.as_posix()]}
    other = PYTHON if chosen == PHP else PHP
    is_edited = {
        PYTHON: not is_starter(arguments),
        PHP: form.answer_file.is_file() and not is_starter(answers[PHP]),
    }
    choice = f"You chose {LANGUAGES[chosen]} in chapter 00"
    if is_edited[chosen] and is_edited[other]:
        remark = f"{choice}, so your edits in {LANGUAGES[other]} were not graded."
        return Selection(answers[chosen], remark)
    if is_edited[other]:
        return Selection(answers[other], f"{choice}, but edited only this answer.")
    if chosen == PHP and form.answer_file.is_file() and not is_edited[PHP]:
        return Selection(answers[PHP], "It is still the starter: edit it, save it, and run again.")
    return Selection(answers[chosen])


def describe(answer: Sequence[object], database: object) -> str:
    """Say what a grader was given, as in "Graded php/01-spend.php on MySQL."."""
    if names := [f"{getattr(part, '__name__', '')}()" for part in answer if callable(part)]:
        subject = f"the Python function{'s' if len(names) > 1 else ''} {' and '.join(names)}"
    elif is_php_file(answer):
        subject = str(answer[0])
    else:
        subject = "the answer in this cell"
    server = CHOICES.get(str(database).lower())
    return f"Graded {subject} on {server.name}." if server else f"Graded {subject}."


def is_php_file(answer: Sequence[object]) -> bool:
    """Whether a grader was given the path of a PHP file."""
    path = answer[0] if answer else None
    return isinstance(path, str | os.PathLike) and str(path).lower().endswith(".php")
