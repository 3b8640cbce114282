"""A code cell that the reader can edit and run in the page.

The HTML is a plain listing with its saved output. `static/cell.js` adds the controls, and loads the
editor and Python from the site's `run` folder when they are first needed.
"""

import ast
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from html import escape

from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import PythonLexer

from lockcourse import exercises
from lockcourse.exercises.php_forms import forms
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.book.widgets.assets import shared_and
from lockcourse.publish.site.frame import json_script

_ASSETS = shared_and("cell.css", "cell-draft.js", "cell-output.js", "cell-runner.js", "cell.js")
#: Cells that have moved to another chapter, and the chapter under which readers' edits are saved.
_MOVED_CELLS = {Place("10c-your-own-case", "own-case"): "10-decide"}


@dataclass(frozen=True)
class Exercise:
    """An exercise's cell, divided into the reader's part and the call that grades it.

    Attributes:
        id: its ID in `progress.toml`.
        grader: the grader's name in a notebook, such as "exercises.ch02.export_lock".
        call: the hidden call. It is empty if the call contains part of the answer, such as SQL,
            and therefore belongs to `starter`.
    """

    id: str
    grader: str
    starter: str
    call: str


def find_exercise(source: str) -> Exercise | None:
    """Return the exercise in a cell that ends by calling a grader, or None for any other cell."""
    match ast.parse(source).body:
        case [*_, ast.Expr(ast.Call() as call)]:
            grader = ast.unparse(call.func)
        case _:
            return None
    match grader.split("."):
        case ["exercises", module, function]:
            item_id = getattr(getattr(exercises, module), function).item_id
        case _:
            return None
    lines = source.split("\n")[: call.end_lineno]
    arguments = [*call.args, *(keyword.value for keyword in call.keywords)]
    if any(isinstance(argument, ast.Constant) for argument in arguments):
        return Exercise(item_id, grader, "\n".join(lines), "")
    starter, hidden = lines[: call.lineno - 1], lines[call.lineno - 1 :]
    return Exercise(item_id, grader, "\n".join(starter).rstrip(), "\n".join(hidden))


def chapter_code(sources: Mapping[str, str]) -> Widget:
    """Return the code on which a chapter's runnable cells build. A page needs this once.

    Args:
        sources: all the code cells, including hidden ones, by their ID and in order.
    """
    # An unfinished answer must not break the cells below it, so exercises define nothing for them.
    cells = [
        {"id": cell_id, "source": "" if find_exercise(source) else source}
        for cell_id, source in sources.items()
    ]
    return Widget(json_script("chapter-code", cells))


def former_code(chapter: str, exercise_ids: Iterable[str]) -> Widget:
    """Return a fold for the reader's edits of removed examples, and of these removed exercises."""
    return Widget(
        f'<lab-former-code class="widget" data-chapter="{chapter}" '
        f'data-moved="{" ".join(map(_key, _MOVED_CELLS))}" '
        f'data-exercises="{" ".join(exercise_ids)}"><details hidden>'
        "<summary>Show your code for an earlier edition of this chapter</summary>"
        '<div class="versions"></div></details></lab-former-code>',
        shared_and("cell-draft.js", "former-code.js"),
    )


def render(
    place: Place, source: str, saved_output_html: str, *, after: str = "", runtime_version: str
) -> Widget:
    """Return a cell. An exercise shows neither its grader's call nor its saved output.

    Args:
        after: hidden code that runs after the reader's, such as a call that draws the result.
        runtime_version: identifies the site's `run` folder, or is "" if there is none.
    """
    attributes = {
        "cell": place.cell_id,
        "key": _key(place),
        "file": f"{place.chapter}-{place.cell_id}.py",
        "after": after,
    }
    if exercise := find_exercise(source):
        attributes |= {
            "key": f"locklab:code:{exercise.id}",  # permanent too, like `_key`
            "file": f"{exercise.id}.py",
            "exercise": exercise.id,
            "grader": exercise.grader,
            "after": exercise.call,
        }
        if exercise.id in forms():
            attributes["php"] = ""
        source, saved_output_html = exercise.starter, ""
    if runtime_version:
        attributes["runtime"] = runtime_version
    data = " ".join(f'data-{name}="{escape(value)}"' for name, value in attributes.items())
    return Widget(
        f"<lab-cell {data}>"
        f'<div class="lab-code highlight"><pre>{_listing(source)}</pre></div>'
        f'<div class="lab-output cell_output">{saved_output_html}</div>'
        "</lab-cell>",
        _ASSETS,
    )


def _key(place: Place) -> str:
    """Readers' browsers keep their edits under this key, so it must not change."""
    return f"locklab:code:{_MOVED_CELLS.get(place, place.chapter)}:{place.cell_id}"


def _listing(source: str) -> str:
    """Return highlighted code with an element for each line, which the style sheet numbers."""
    html = highlight(source, PythonLexer(stripnl=False), HtmlFormatter(nowrap=True))
    lines = html.removesuffix("\n").split("\n")
    return "\n".join(f'<span class="lab-line">{line}</span>' for line in lines)
