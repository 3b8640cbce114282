"""Draw the README's picture of a lock that saves work, from the workers of chapter 06b."""

import nbformat

from lockcourse.crowd.picture import many_requests
from lockcourse.crowd.run import Handler
from lockcourse.publish.book.build import ROOT
from lockcourse.publish.book.definitions import evaluate
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.workbook.cells import CodeCell
from locklab.drawing.sheet import Picture

CHAPTER = ROOT / "notebooks/06b-when-a-lock-is-right.ipynb"
PICTURE = ROOT / "docs/pictures/stampede.svg"
#: The titles of two of the chapter's panels.
_PANELS = ("No lock", "Lock and second check")
#: This is legible in GitHub's column.
_WIDTH = 720


def draw() -> Picture:
    workers: dict[str, Handler] = {}

    def collect(place: Place, handlers: dict[str, Handler], **settings: object) -> Widget:
        workers.update(handlers)
        return Widget("")

    notebook = nbformat.read(CHAPTER, as_version=4)
    cells = [CodeCell(cell) for cell in notebook.cells if cell.cell_type == "code"]
    evaluate(CHAPTER.stem, cells, {"many_requests": collect})
    return many_requests({title: workers[title] for title in _PANELS}, width=_WIDTH)


if __name__ == "__main__":
    PICTURE.write_text(draw().svg, "utf-8", newline="\n")
