"""Run as much of a chapter as its widgets and figures need, once per build.

The chapter's own cells define the workers and their settings, so a page cannot drift from them.
"""

import ast
import linecache
from collections.abc import Callable, Mapping, Sequence
from contextlib import redirect_stdout
from functools import partial
from typing import Any

from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.browser.definitions import needed
from lockcourse.workbook.cells import CodeCell


def evaluate(
    chapter: str, cells: Sequence[CodeCell], web_versions: Mapping[str, Callable[..., Widget]]
) -> dict[str, Widget]:
    """Return, by cell ID, the widget of each cell that displays a call to one of `web_versions`."""
    sources = [cell.source for cell in cells]
    calls = {
        index: cell.call
        for index, cell in enumerate(cells)
        if cell.call and cell.function in web_versions
    }
    statements = _needed_statements(sources, calls)
    namespace: dict[str, Any] = {"__name__": "__main__"}
    widgets = {}
    for index, cell in enumerate(cells):
        filename, lines = f"<{chapter}, {cell.id}>", cell.source.splitlines(keepends=True)
        linecache.cache[filename] = (len(cell.source), None, lines, filename)
        with redirect_stdout(None):  # the page shows the saved output
            exec(compile(ast.Module(statements[index], []), filename, "exec"), namespace)
        if index in calls:
            web_version = partial(web_versions[cell.function], Place(chapter, cell.id))
            code = compile(ast.Expression(calls[index]), filename, "eval")
            widgets[cell.id] = eval(code, namespace | {cell.function: web_version})
    return widgets


def _needed_statements(sources: list[str], calls: Mapping[int, ast.Call]) -> list[list[ast.stmt]]:
    """For each cell, its statements on which the calls depend. `calls` is keyed by cell index."""
    displays = {(index, call.lineno) for index, call in calls.items()}
    selected: list[dict[tuple[int, int, tuple[str, str]], ast.stmt]] = [{} for _ in sources]
    for index in calls:
        for statement in needed(sources[index], sources[:index]):
            if (node := statement.node) and (statement.cell, node.lineno) not in displays:
                selected[statement.cell][node.lineno, node.col_offset, statement.imported] = node
    return [[nodes[position] for position in sorted(nodes)] for nodes in selected]
