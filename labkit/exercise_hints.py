"""An exercise's hint and solution, in the language that the reader chose."""

import json
from pathlib import Path

from IPython.display import Markdown

from labkit.database_setting import my_language
from lockcourse.exercises.former import former_exercises
from lockcourse.exercises.php_forms import forms
from lockcourse.exercises.settings import PHP
from lockcourse.workbook import edition, files
from locklab.engine.model.errors import LabkitError


def hints(starter: str) -> Markdown:
    """Show the folded hint and solution of the exercise whose PHP starter is `php/STARTER.php`."""
    form = next((form for form in forms().values() if form.name == starter), None)
    if form is None:
        raise LabkitError(
            f"The workbook no longer has the exercise {starter!r}. To get the current chapter, "
            f"run: {files.command('reset ' + files.chapter_number(Path(starter)))}"
        )
    if my_language() == PHP:
        solution = f"```php\n{form.solution()}```\n\n{form.explanation}"
        return Markdown(f"{_fold('Hint', form.hint)}\n\n{_fold('Solution', solution)}")
    if former := former_exercises().get(starter):
        return Markdown(former.hints)
    # An exercise that moves to another chapter keeps its starter's name, so search them all.
    notebooks = (json.loads(path.read_bytes()) for path in files.originals(files.source()))
    exercises = (item for notebook in notebooks for item in edition.python_hints(notebook["cells"]))
    return Markdown(next(folds for _, name, folds in exercises if name == starter))


def _fold(title: str, markdown: str) -> str:
    return f"<details><summary>{title}</summary>\n\n{markdown.strip()}\n\n</details>"
