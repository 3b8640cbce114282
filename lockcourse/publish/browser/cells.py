"""Run one cell of a chapter without Jupyter, and collect what a notebook would show.

Every run has a new namespace, so its result does not depend on what the reader ran before.
"""

import ast
import contextlib
import io
import itertools
import json
import linecache
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any, Literal, NotRequired, TypedDict

from lockcourse.exercises.marking import Mark
from lockcourse.publish.browser import errors, host, limits, pictures
from lockcourse.publish.browser.definitions import needed
from lockcourse.workbook import progress
from lockcourse.workbook.files import RECORD
from locklab.engine.result_html import Status, result_html

#: The number of printed characters that are kept.
MAX_PRINTED = 100_000

_CANNOT_BE_CHECKED = Status("–", "Cannot be checked in the browser", "#6e7781")
#: A cell that depends on one of these names of labkit uses PostgreSQL.
_POSTGRES_NAMES = {"my_database", "postgres", "postgres_or_sqlite"}
_run_numbers = itertools.count(1)


class Output(TypedDict):
    """Markup if its type is "html" or "svg", and otherwise plain text.

    Attributes:
        alt: a picture's result in words, for a screen reader.
    """

    type: Literal["stdout", "text", "html", "svg", "error"]
    data: str
    alt: NotRequired[str]


class Result(TypedDict):
    """What a run shows, its mark if it is an exercise, and the progress that it has made."""

    outputs: list[Output]
    mark: Literal["solved", "not solved", "undecided", "cannot be checked"] | None
    progress: list[dict[str, str]]


def run_json(request: str) -> str:
    """Call `run` for the web worker."""
    cell = json.loads(request)
    if any(statement.imported[1] in _POSTGRES_NAMES for statement in needed(**cell)):
        host.postgres()  # now, so that the download does not use up a search's time limit
    return json.dumps(run(**cell))


def run(source: str, definitions: Sequence[str] = ()) -> Result:
    """Run a cell, after those statements of the earlier cells that it depends on."""
    printed = _BoundedText()
    with limits.recording() as reasons, _readers_folder() as folder, _new_main_module():
        value, outputs = _run(source, definitions, printed)
        states = progress.load(folder)
    result = Result(outputs=outputs, mark=_mark(value), progress=[])
    if reasons:
        html = result_html(_CANNOT_BE_CHECKED, reasons[0])
        result.update({"outputs": [Output(type="html", data=html)], "mark": "cannot be checked"})
        states = dict.fromkeys(states, progress.TRIED)
    elif printed.getvalue():
        outputs.insert(0, Output(type="stdout", data=printed.getvalue()))
    result["progress"] = [{"id": item, "state": state} for item, state in states.items()]
    return result


def _run(source: str, definitions: Sequence[str], printed: io.StringIO) -> tuple[Any, list[Output]]:
    """Return the value of the cell's last expression, and the output for it or for an error."""
    # A mark sorts its source lines by file name, so the cell's own lines come first.
    number = next(_run_numbers)
    file = _register(source, f"<cell {number}>")
    earlier = [
        _register(cell, f"<earlier cell {number}.{index:03}>")
        for index, cell in enumerate(definitions)
    ]
    try:
        compile(source, file, "exec", dont_inherit=True)  # report any syntax error first
        body = ast.parse(source, file).body
        with _printing_to(_BoundedText()):
            for statement in needed(source, definitions):
                if statement.cell < len(definitions):
                    code = statement.node or definitions[statement.cell]
                    _execute(code, earlier[statement.cell])
        with _printing_to(printed):
            value = _evaluate(body, file)
            return value, [] if value is None else [_display(value)]
    except BaseException as error:  # including SystemExit, which would end Pyodide
        cells = dict.fromkeys(earlier, " of an earlier cell") | {file: ""}
        return None, [Output(type="error", data=errors.describe(error, cells))]


def _register(source: str, file: str) -> str:
    """Give a cell a file name under which graders and tracebacks find its source."""
    linecache.cache[file] = len(source), None, io.StringIO(f"{source}\n").readlines(), file
    return file


def _execute(code: ast.stmt | str, file: str) -> None:
    module = code if isinstance(code, str) else ast.Module([code], [])
    exec(compile(module, file, "exec", dont_inherit=True), vars(sys.modules["__main__"]))


def _evaluate(body: list[ast.stmt], file: str) -> Any:
    """Execute statements, and return the value of the last one if it is an expression."""
    for statement in body:
        if statement is body[-1] and isinstance(statement, ast.Expr):
            code = compile(ast.Expression(statement.value), file, "eval", dont_inherit=True)
            return eval(code, vars(sys.modules["__main__"]))
        _execute(statement, file)
    return None


def _display(value: Any) -> Output:
    """Choose the richest representation, as Jupyter does."""
    if isinstance(value, pictures.Redrawable):
        return Output(type="html", data=pictures.redraw(value), alt=repr(value))
    bundle = _call_method(value, "_repr_mimebundle_") or {}
    bundle = bundle[0] if isinstance(bundle, tuple) else bundle  # without its metadata
    if html := bundle.get("text/html") or _call_method(value, "_repr_html_"):
        return Output(type="html", data=html)
    if svg := bundle.get("image/svg+xml") or _call_method(value, "_repr_svg_"):
        return Output(type="svg", data=svg, alt=bundle.get("text/plain", ""))
    return Output(type="text", data=repr(value)[:MAX_PRINTED])


def _call_method(value: object, name: str) -> Any:
    return getattr(value, name)() if hasattr(type(value), name) else None


def _mark(value: object) -> Literal["solved", "not solved", "undecided"] | None:
    if not isinstance(value, Mark):
        return None
    if value.undecided:
        return "undecided"
    return "solved" if value.solved else "not solved"


class _BoundedText(io.StringIO):
    """Keeps only the start of the output, so that an endless loop cannot exhaust the memory."""

    def write(self, text: str) -> int:
        room = MAX_PRINTED - self.tell()
        if room >= 0:
            super().write(text if len(text) <= room else f"{text[:room]}\n[The rest was cut off.]")
        return len(text)


@contextlib.contextmanager
def _printing_to(stream: io.StringIO) -> Iterator[None]:
    with contextlib.redirect_stdout(stream), contextlib.redirect_stderr(stream):
        yield


@contextlib.contextmanager
def _new_main_module() -> Iterator[None]:
    original = sys.modules["__main__"]
    sys.modules["__main__"] = ModuleType("__main__")
    try:
        yield
    finally:
        sys.modules["__main__"] = original


@contextlib.contextmanager
def _readers_folder() -> Iterator[Path]:
    """Work in an empty folder that graders take for a reader's, so that they record progress."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        Path(folder, RECORD).touch()
        yield Path(folder)
