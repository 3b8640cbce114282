"""Create the solved edition of a notebook."""

from copy import deepcopy

import nbformat

from lockcourse.publish.kit.chapter import Chapter


def solved(chapter: Chapter) -> nbformat.NotebookNode:
    """Put each solution in its exercise's cell, and discard the output of the starter code."""
    notebook = deepcopy(chapter.notebook)
    for exercise in chapter.exercises:
        source = f"# Solution. Run all cells to grade it.\n{exercise.code}"
        notebook.cells[exercise.position].update(source=source, outputs=[], execution_count=None)
    return notebook
