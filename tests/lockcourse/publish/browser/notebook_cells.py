"""The chapters' code, as the runtime receives it."""

import json
import re

from lockcourse.workbook import files

CHAPTERS = {files.chapter_number(path): path for path in files.originals(files.CHECKOUT)}


def code_cells(chapter):
    """Return each code cell's source, the sources before it, and its saved outputs."""
    cells = [cell for cell in _cells(chapter) if cell["cell_type"] == "code"]
    sources = ["".join(cell["source"]) for cell in cells]
    return [(sources[index], sources[:index], cell["outputs"]) for index, cell in enumerate(cells)]


def needs_a_server(chapter):
    """Return the sources of the cells whose metadata says that they cannot run in a browser."""
    marked = (cell for cell in _cells(chapter) if "needs" in cell["metadata"].get("website", {}))
    return ["".join(cell["source"]) for cell in marked]


def first_exercise(chapter):
    """Return the starter, the printed solution, and the sources before them."""
    starter, definitions, _ = next(
        cell for cell in code_cells(chapter) if "exercises.ch" in cell[0]
    )
    prose = "".join("".join(cell["source"]) for cell in _cells(chapter))
    listings = re.findall(r"```python\n(.*?)```", prose, re.DOTALL)
    return starter, next(code for code in listings if "exercises.ch" in code), definitions


def _cells(chapter):
    return json.loads(CHAPTERS[chapter].read_bytes())["cells"]
