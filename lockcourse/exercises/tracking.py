"""What every grader does around grading: select the answer, name it, and record the progress."""

import functools
import inspect
import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from lockcourse.exercises import authorship, grading_progress, languages
from lockcourse.exercises.marking import Mark
from lockcourse.exercises.php_forms import forms
from lockcourse.workbook import progress

Grader = Callable[..., Mark]


def tracked(item_id: str) -> Callable[[Grader], Grader]:
    """Make a grader record the reader's own attempts and successes under this ID.

    The grader gains the argument `language` (see `languages.select`), and the attribute `item_id`.
    """
    chapter = progress.items()[item_id].chapter

    def decorate(grader: Grader) -> Grader:
        def is_starter(answer: Sequence[object]) -> bool:
            return authorship.is_starter(answer, chapter, grader.__name__)

        @functools.wraps(grader)
        def grade(*args: Any, language: str | None = None, **kwargs: Any) -> Mark:
            selected, remark = languages.select(args, language, forms().get(item_id), is_starter)
            named = dict(zip(inspect.signature(grader).parameters, selected, strict=False)) | kwargs
            database = named.pop("database", None)
            answer = list(named.values())
            folder = progress.readers_folder()
            if folder and authorship.is_supplied_solution(
                answer, sys._getframe(1).f_code.co_filename
            ):
                folder = None
            problem = ""
            # Save the attempt first, because the grader may raise or be interrupted.
            if folder and not is_starter(answer):
                problem = progress.save(folder, item_id, progress.TRIED)
            with grading_progress.shown():
                mark = grader(*selected, **kwargs)
            if folder and mark.solved:
                problem = progress.save(folder, item_id, progress.SOLVED)
            if problem:
                print(problem, file=sys.stderr)
            graded = f"{languages.describe(answer, database)} {remark}".strip()
            return replace(mark, graded=graded, is_about_file=languages.is_php_file(answer))

        vars(grade)["item_id"] = item_id
        return grade

    return decorate
