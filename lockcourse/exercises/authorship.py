"""Tell the reader's own answer from code that came with the workbook.

Run All grades every starter, and that must not count as an attempt. Nor does it count as the
reader's success if they grade a file in `php/solutions/`, or run a solved notebook from the kit.
"""

import ast
import inspect
import json
import linecache
import os
import re
import textwrap
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from lockcourse.exercises.former import former_exercises
from lockcourse.workbook import files, starters

_SOLUTIONS = Path(starters.FOLDER, "solutions")
#: How the exercise cells of the kit's solved notebooks begin.
_SOLVED_CELL = "# Solution. Run all cells"


def is_supplied_solution(answer: Iterable[object], calling_file: str) -> bool:
    """Whether the answer is an unedited PHP solution, or is graded from a cell of the kit."""
    return linecache.getline(calling_file, 1).startswith(_SOLVED_CELL) or any(
        _is_copy(part, _SOLUTIONS) for part in answer
    )


def is_starter(answer: Iterable[object], chapter: str, grader: str) -> bool:
    """Whether the answer is still the exercise's starter. Comments in Python are ignored.

    If a removed exercise is not in `former.toml`, any answer may be its starter.

    Args:
        answer: the grader's arguments: functions, SQL, a schedule or the path of a PHP file.
        grader: the name of the grader function.
    """
    try:
        starter = _starter_cell(chapter, grader)
        return not starter.body or all(_is_unchanged(part, starter) for part in answer)
    except OSError, ValueError, TypeError, SyntaxError, files.WorkbookError:
        return False  # for example, a function that has no source, unlike any starter


@cache
def _starter_cell(chapter: str, grader: str) -> ast.Module:
    notebook = files.find_by_number(chapter, files.originals(files.source()))
    cells = json.loads(notebook.read_bytes())["cells"]
    sources = ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"]
    sources += [exercise.starter for exercise in former_exercises().values()]
    call = re.compile(rf"\bexercises\.\w+\.{grader}\(")
    return ast.parse(next(filter(call.search, sources), ""))


def _is_unchanged(part: object, starter: ast.Module) -> bool:
    if inspect.isfunction(part):
        # The reader may have changed only a helper, so compare every function of the cell.
        originals = {node.name: node for node in starter.body if isinstance(node, ast.FunctionDef)}
        current = part.__globals__ | {part.__name__: part}
        return part.__name__ in originals and all(
            _syntax(current.get(name)) == ast.dump(node) for name, node in originals.items()
        )
    if _is_copy(part, Path(starters.FOLDER)):
        return True
    if isinstance(part, str):
        constants = (node.value for node in ast.walk(starter) if isinstance(node, ast.Constant))
        return any(str(constant).split() == part.split() for constant in constants)
    return part is None


def _syntax(function: object) -> str:
    if not inspect.isfunction(function):
        return ""
    return ast.dump(ast.parse(textwrap.dedent(inspect.getsource(function))).body[0])


def _is_copy(part: object, folder: Path) -> bool:
    """Whether `part` is the path of an unedited file from this folder of the originals."""
    if not isinstance(part, str | os.PathLike):
        return False
    try:
        path = Path(part).absolute()
        original = files.source() / folder / path.name
        return path.parent.name == folder.name and path.read_bytes() == original.read_bytes()
    except OSError, ValueError:  # a missing file, or text that is not a path
        return False
