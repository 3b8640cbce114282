"""Find prose, code, outputs, questions and exercises in a stored notebook.

Parts are selected by quoting them, so adding or moving a cell cannot silently change a slide.
"""

import ast
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

import nbformat

from lockcourse.exercises.php_forms import PhpForm, forms
from lockcourse.publish.book.runnable import find_exercise
from lockcourse.workbook.files import ONE_HOUR, WorkbookError, chapter_number
from lockcourse.workbook.spoilers import without_labels

T = TypeVar("T")
FENCE = re.compile(r"(?ms)^```(\w+)\n(.*?)\n```$")
_PARAGRAPH = re.compile(r"(?ms)^```\w+\n.*?\n```$|[^\n].*?(?=\n\n|\n```|\n?\Z)")
_EXERCISE_HEADING = re.compile(r"(?m)^#+ ((?:Exercise|Optional exercise).*)")
_FOLD = re.compile(r"(?s)<details><summary>(Hint|Solution)</summary>(.*?)</details>")
_PHP_FUNCTION = re.compile(r"(?ms)^(?:/[*/][^\n]*\n)?function (\w+)\(.*?^\}")


class Exercise(NamedTuple):
    """An exercise. `position` is the index of its code cell, and the texts are Markdown.

    `name` comes from a heading such as "Exercise: reserve stock", and is otherwise empty.
    """

    position: int
    name: str
    task: str
    starter: str
    hint: str
    solution: str

    @property
    def code(self) -> str:
        return FENCE.findall(self.solution)[0][1]

    @property
    def id(self) -> str | None:
        """The progress ID of the grader that the cell calls."""
        exercise = find_exercise(self.starter)
        return exercise.id if exercise else None

    @property
    def php_form(self) -> PhpForm | None:
        return forms().get(self.id) if self.id else None


class Chapter:
    """One notebook. `paragraphs` is its prose and listings, without hints and solutions."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.number = chapter_number(path)
        self.notebook = nbformat.read(path, as_version=4)
        cells = self.notebook.cells = without_labels(self.notebook.cells)
        self.code_cells = [cell for cell in cells if cell.cell_type == "code"]
        prose = "\n\n".join(cell.source for cell in cells if cell.cell_type == "markdown")
        self._prose = _FOLD.sub("", prose)
        heading, *self.paragraphs = _PARAGRAPH.findall(self._prose)
        self.title = heading.removeprefix("# ")
        self.exercises = [
            self._exercise(index - 1)
            for index, cell in enumerate(cells)
            if _FOLD.search(cell.source)
        ]
        self.question_keys = [
            key
            for cell in self.code_cells
            for key in re.findall(r'predict\("(.+?)"\)', cell.source)
        ]

    @property
    def story(self) -> str:
        """The opening paragraph, skipping any that refers the reader to the one-hour notebook."""
        return next(text for text in self.paragraphs if f"]({ONE_HOUR}.ipynb" not in text)

    def position(self, start: str) -> int:
        """Return the index of the paragraph that begins with `start`, ignoring heading marks."""
        texts = enumerate(text.lstrip("#* ") for text in self.paragraphs)
        return self._one(start, (index for index, text in texts if text.startswith(start)))

    def paragraph(self, start: str, offset: int = 0) -> str:
        return self.paragraphs[self.position(start) + offset]

    def exercise(self, item_id: str) -> Exercise:
        """Return the exercise that has this progress ID."""
        return self._one(item_id, (item for item in self.exercises if item.id == item_id))

    def python(self, name: str) -> str:
        """Return the definition of a top-level function or variable."""
        sources = (
            "\n".join(cell.source.splitlines()[node.lineno - 1 : node.end_lineno])
            for cell in self.code_cells
            for node in ast.parse(cell.source).body
        )
        starts = (f"def {name}(", f"{name} = ")
        return self._one(name, (source for source in sources if source.startswith(starts)))

    def php(self, name: str) -> str:
        """Return a top-level PHP function, with its comment if that is a single line."""
        functions = _PHP_FUNCTION.finditer(self._prose)
        return self._one(name, (match[0] for match in functions if match[1] == name))

    def read(self, path: str | Path) -> str:
        """Return the text of a file beside the notebook."""
        return (self.path.parent / path).read_text("utf-8")

    def php_file(self, path: str, name: str) -> str:
        """Return a top-level function from a file beside the notebook, such as a solution."""
        functions = _PHP_FUNCTION.finditer(self.read(path))
        return self._one(name, (match[0] for match in functions if match[1] == name))

    def cells_up_to(self, function: str, quote: str) -> list[nbformat.NotebookNode]:
        """Return the code cells, up to the one that calls `function` and contains `quote`."""
        matches = (
            index
            for index, cell in enumerate(self.code_cells)
            if f"{function}(" in cell.source and quote in cell.source
        )
        return self.code_cells[: self._one(quote, matches) + 1]

    def listing(self, quote: str) -> str:
        """Return the fenced code block that contains `quote`."""
        listings = (code for _, code in FENCE.findall(self._prose) if quote in code)
        return self._one(quote, listings).removeprefix("<?php\n")

    def laravel(self, quote: str) -> str:
        """Return the Laravel listing that contains `quote`, without its imports."""
        listings = (code for _, code in FENCE.findall(self._prose) if "use Illuminate" in code)
        listing = self._one(quote, (code for code in listings if quote in code))
        return re.sub(r"(?m)^(<\?php|use [\w\\]+;)\n", "", listing).strip()

    def output(self, quote: str) -> dict[str, Any]:
        """Return, by MIME type, the last output of the cell whose code contains `quote`."""
        cells = (cell for cell in self.code_cells if cell.outputs and quote in cell.source)
        output = self._one(quote, cells).outputs[-1]
        return output.get("data") or {"text/plain": output.text}

    def _exercise(self, position: int) -> Exercise:
        cells = self.notebook.cells
        before = "\n\n".join(
            cell.source for cell in cells[:position] if cell.cell_type == "markdown"
        )
        *_, heading, section = _EXERCISE_HEADING.split(before)
        name = heading.partition(": ")[2]
        task = section.rpartition("</details>")[2]
        starter = cells[position].source
        folds = dict(_FOLD.findall(cells[position + 1].source))
        return Exercise(position, name, task, starter, folds["Hint"], folds["Solution"])

    def _one(self, quote: str, candidates: Iterable[T]) -> T:
        matches = list(candidates)
        if len(matches) != 1:
            raise WorkbookError(
                f"the kit expects one match for {quote!r} in {self.path.name}, but found "
                f"{len(matches)}. Restore the notebook with its outputs, or update the quotation "
                f"in outlines/{self.number}.jinja or templates/, both in lockcourse/publish/kit."
            )
        return matches[0]
