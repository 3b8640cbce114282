"""Adapt a notebook for the website, where its cells cannot be run."""

import re
from pathlib import Path

import nbformat

from lockcourse.book import steppers
from lockcourse.site.frame import binder_url, source
from locklab.drawing.svg import escape

#: The sentence with which a widget's stored output asks for a kernel.
_RUN_PROMPT = re.compile(r"Run this cell to ([^.<]*)\.")
#: The widgets that have an equivalent on the website: function -> URL and link text.
_EQUIVALENTS = {
    "checklist": ("decide.html", "Open the checklist"),
    "lease_sliders": ("index.html", "Vary the pause in a similar example"),
}
#: Calls that only display questions, so their code is of no interest.
_QUESTIONS = ("predict", "merge_or_not", "checklist")


def pages(path: Path, repository: str) -> dict[str, str]:
    """Return the adapted notebook and the pages of its steppers, by file name."""
    notebook = nbformat.read(path, as_version=4)
    title, _, introduction = notebook.cells[0].source.partition("\n")
    notebook.cells[0].source = f"{title}\n\n{_how_to_run(path.stem, repository)}\n{introduction}"
    cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
    files: dict[str, str] = {}
    exported = steppers.load_all(path.stem, [cell.source for cell in cells])
    for index, cell in enumerate(cells):
        function = steppers.displayed_call(cell.source)
        link = _EQUIVALENTS.get(function)
        if stepper := exported.get(index):
            number = list(exported).index(index) + 1
            name, anchor = f"steppers/{path.stem}-{number}.html", f"stepper-{number}"
            files[name] = stepper.page(title.lstrip("# "), anchor)
            link = (f"{name}#{stepper.fragment}", stepper.link_text)
            data = cell.outputs[-1].data
            data["text/html"] = f'<div id="{anchor}">{data["text/html"]}</div>'
        if function in _QUESTIONS and "\n" not in cell.source:
            cell.metadata["tags"] = ["remove-input"]
        _adapt_outputs(cell, link)
    return files | {f"notebooks/{path.name}": nbformat.writes(notebook)}


def _adapt_outputs(cell: nbformat.NotebookNode, link: tuple[str, str] | None) -> None:
    """Give images a text alternative, and point widgets to a version that the reader can use."""
    prompt = r"In the notebook, you can \1."
    if link:
        prompt = f'<a class="play" href="../{escape(link[0])}">{link[1]}</a>'
    for data in (output.get("data", {}) for output in cell.outputs):
        if "text/html" in data:
            data["text/html"] = _RUN_PROMPT.sub(prompt, data["text/html"])
        elif any(kind.startswith("image/") for kind in data):
            cell.metadata["mystnb"] = {"image": {"alt": data["text/plain"]}}


def _how_to_run(chapter: str, repository: str) -> str:
    text = (
        "This page shows the notebook's saved results, with the exercises unsolved. To edit the "
        "code, run it [on your machine](../docs/install.md)"
    )
    if binder := binder_url(chapter, repository):
        notebook = source(repository, f"notebooks/{chapter}.ipynb")
        text += f" or [on Binder]({binder}). Its source is [on GitHub]({notebook})"
    return f"```{{container}} how-to-run\n{text}.\n```"
