"""On PGlite, the chapters' SQL starters are not solved, and their printed solutions are."""

import re

import pytest

from lockcourse.browser import cells
from lockcourse.kit.chapter import Chapter
from lockcourse.kit.solved import solved
from tests.lockcourse.browser.notebook_cells import CHAPTERS, code_cells
from tests.lockcourse.browser.sql_on_node import on_pglite

pytestmark = pytest.mark.needs("node")

EXERCISES = [
    pytest.param(chapter, index, id=grader[1])
    for chapter in CHAPTERS
    for index, (source, _, _) in enumerate(code_cells(chapter))
    if (grader := re.search(r"exercises\.(\w+\.\w+)", source)) and "my_database()" in source
]


@pytest.mark.parametrize(("chapter", "index"), EXERCISES)
def test_the_starter_and_the_solution_are_graded(chapter, index):
    starter, definitions, _ = code_cells(chapter)[index]
    solved_cells = solved(Chapter(CHAPTERS[chapter])).cells
    solution = [cell.source for cell in solved_cells if cell.cell_type == "code"][index]
    with on_pglite():
        assert cells.run(starter, definitions)["mark"] == "not solved"
        assert cells.run(solution, definitions)["mark"] == "solved"
