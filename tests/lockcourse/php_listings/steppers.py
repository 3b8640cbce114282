"""Collect the workers of the notebooks' steppers, with the settings under which they run."""

import hashlib
import inspect
from dataclasses import dataclass, field
from typing import Any

import nbformat

from lockcourse.php_listings.listing import FOLDER
from lockcourse.publish.book.definitions import evaluate
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.workbook.cells import CodeCell
from lockcourse.workbook.files import source
from locklab.drawing.stepper.source import fingerprint

CHAPTERS = sorted(notebook.stem for notebook in source().glob("*.ipynb"))
#: The arguments of `be_the_scheduler` that do not change which schedules are possible.
_PRESENTATION = {"goal", "hint", "hide", "present", "progress_id"}

Settings = dict[str, Any]


@dataclass
class ShownWorker:
    """A Python worker that one or more of a chapter's steppers show.

    Attributes:
        name: the path that its PHP file has, or would have, in `lockcourse/php_listings`.
        cells: the IDs of the steppers' cells.
        settings: the steppers' arguments for `Stepper`, without duplicates.
    """

    name: str
    function: Any
    cells: list[str] = field(default_factory=list)
    settings: list[Settings] = field(default_factory=list)

    @property
    def has_php(self) -> bool:
        return (FOLDER / self.name).exists()

    def versions(self) -> dict[str, str]:
        """Hashes of the Python worker, and of its PHP, bounds and setup, for lines.json."""
        inputs = [(FOLDER / self.name).read_text("utf-8"), *map(_describe, self.settings)]
        digest = hashlib.sha256(repr(inputs).encode()).hexdigest()[:16]
        return {"python": fingerprint(self.function), "inputs": digest}


def _describe(settings: Settings) -> list[tuple[str, Any]]:
    """The invariant is left out, because it changes neither a command nor a line."""
    return [
        (name, inspect.getsource(value) if callable(value) else value)
        for name, value in sorted(settings.items())
        if name != "check"
    ]


def shown_workers(chapter: str) -> dict[str, ShownWorker]:
    """Run the chapter's definitions, and return its steppers' workers and fixes by name."""
    workers: dict[str, ShownWorker] = {}

    def collect(at: Place, worker: Any, schedule: Any = "", fix: Any = None, **more: Any) -> Widget:
        settings = {name: value for name, value in more.items() if name not in _PRESENTATION}
        for function in filter(None, (worker, fix)):
            name = f"{chapter}/{function.__name__}.php"
            shown = workers.setdefault(name, ShownWorker(name, function))
            assert shown.function is function, f"Two workers need {name}, so rename one of them."
            shown.cells.append(at.cell_id)
            if settings not in shown.settings:
                shown.settings.append(settings)
        return Widget("")

    notebook = nbformat.read(source() / f"{chapter}.ipynb", as_version=4)
    cells = [CodeCell(cell) for cell in notebook.cells if cell["cell_type"] == "code"]
    collected = evaluate(chapter, cells, {"be_the_scheduler": collect})
    calls = sum(cell.source.count("be_the_scheduler(") for cell in cells)
    assert len(collected) == calls, f"In {chapter}, make each stepper its cell's last statement."
    return workers
