"""The notebook policy, with one function per rule.

A rule takes a notebook's parsed JSON and yields one message per violation. nbval checks the stored
outputs. These rules check that nbval can compare them, that the notebook is readable, and that it
is reproducible. `RULES` lists them, and `test_policy.py` applies them.
"""

import json
import re
from collections.abc import Callable, Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from tests.notebooks.heights import SCREEN, height

Notebook = dict[str, Any]
Cell = dict[str, Any]
Findings = Iterator[str]

BYTES = 500_000
KERNEL = {"display_name": "Python 3 (ipykernel)", "language": "python", "name": "python3"}
WIDGET_VIEW = "application/vnd.jupyter.widget-view+json"

FORBIDDEN = {
    r";\s*\Z": "ends with ';', which does not hide the output under nbval: assign to _",
    r"\bOutput\(|\binteract\(|\binteractive\(|\binteractive_output\b": (
        "uses an Output widget, which nbval cannot compare: set the value of an HTML widget"
    ),
    r"\bclear_output\b|\bdisplay_id\b": "changes an output afterwards, which nbval cannot compare",
    r"\bsys\.path\b": "changes sys.path: labkit is installed",
    r"(?m)^\s*!\w|^\s*%pip\b|^\s*%conda\b": "runs a shell command or installs something",
    r"\btime\.time\(|\bdatetime\.now\b|\bdatetime\.utcnow\b|\bdate\.today\b": (
        "reads the clock, so every run differs"
    ),
    r"\brandom\.(?!Random\([^)]|seed\([^)]|default_rng\([^)])": (
        "uses randomness without a seed: rng = random.Random(7)"
    ),
    r"__version__|\bsys\.version|\bplatform\.|\bimportlib\.metadata\b": (
        "shows a version, which differs between lock, conda and Binder"
    ),
    r"(?m)^\s*#+\s*NBVAL_": "exempts itself from nbval",
}


def run_in_order(notebook: Notebook) -> Findings:
    """Every code cell was run, once, from top to bottom: nbval compares no cell without a count."""
    counts = [cell.get("execution_count") for _, cell in code_cells(notebook)]
    if counts != list(range(1, len(counts) + 1)):
        yield f"the code cells have the counts {counts}, not 1 to {len(counts)} in order"


def plain_metadata(notebook: Notebook) -> Findings:
    """The notebook says which kernel it wants and nothing that differs between machines."""
    expected = {"kernelspec": KERNEL, "language_info": {"name": "python"}}
    for name in sorted(expected.keys() | notebook["metadata"].keys()):
        if notebook["metadata"].get(name) != expected.get(name):
            yield f"the notebook's metadata '{name}' is {notebook['metadata'].get(name)}"


def format_with_ids(notebook: Notebook) -> Findings:
    """Format 4.5, in which every cell has an id of its own."""
    version = (notebook.get("nbformat"), notebook.get("nbformat_minor"))
    if version != (4, 5):
        yield f"the format is {version}, not (4, 5)"
    ids = [cell.get("id") for cell in notebook["cells"]]
    if None in ids or len(set(ids)) != len(ids):
        yield "some cells have no id, or share one"


def nothing_volatile(notebook: Notebook) -> Findings:
    """No times of execution and no ids of live widgets are stored."""
    for where, cell in cells(notebook):
        if "execution" in cell["metadata"]:
            yield f"{where} stores when it was run"
        if any(WIDGET_VIEW in output.get("data", {}) for output in cell.get("outputs", [])):
            yield f"{where} stores the id of a widget"


def no_forbidden_code(notebook: Notebook) -> Findings:
    """Nothing that nbval cannot compare or that gives another result in every run."""
    for where, cell in code_cells(notebook):
        for pattern, why in FORBIDDEN.items():
            if re.search(pattern, source(cell).rstrip()):
                yield f"{where} {why}"


def no_tags(notebook: Notebook) -> Findings:
    """A tag could exempt a cell from nbval."""
    for where, cell in cells(notebook):
        for tag in cell["metadata"].get("tags", []):
            yield f"{where} has the tag '{tag}'"


def orderly_headings(notebook: Notebook) -> Findings:
    """One title, at the top, and no level left out: headings are the table of contents."""
    levels = [len(hashes) for hashes, _ in headings(notebook)]
    if levels.count(1) != 1 or levels[0] != 1:
        yield f"the headings have the levels {levels}: exactly one must be 1, the first"
    for (before, _), (after, text) in pairwise(headings(notebook)):
        if len(after) > len(before) + 1:
            yield f"the heading '{text}' goes from level {len(before)} to {len(after)}"


def described_pictures(notebook: Notebook) -> Findings:
    """Pictures in the text say in words what they show."""
    for where, cell in prose_cells(notebook):
        text = without_code(source(cell))
        if re.search(r"!\[\s*\]\(", text):
            yield f"{where} has a picture without alternative text"
        for tag in re.findall(r"<img\b[^>]*>", text):
            if not re.search(r"""\balt=["'][^"']""", tag):
                yield f"{where} has a picture without alternative text"


def prose_fits_the_screen(notebook: Notebook) -> Findings:
    """Shift+Enter moves by whole cells, so it would skip the rest of a taller one."""
    for where, cell in prose_cells(notebook):
        if (pixels := height(source(cell))) > SCREEN:
            yield f"{where} is about {pixels} pixels tall: split it into cells of at most {SCREEN}"


def facts_beside_figures(notebook: Notebook) -> Findings:
    """nbval never compares PNG, and not everybody sees a figure: its fact is printed too."""
    for where, cell in code_cells(notebook):
        if images(cell) and not any(map(is_fact, texts(cell))):
            yield f"{where} shows a figure and prints nothing: print the fact it shows"


def no_addresses(notebook: Notebook) -> Findings:
    """No object's address in memory, which differs in every run."""
    for where, cell in code_cells(notebook):
        if re.search(r"\bat 0x[0-9a-fA-F]+", json.dumps(cell["outputs"])):
            yield f"{where} prints the address of an object"


def no_complaints(notebook: Notebook) -> Findings:
    """No stored traceback and no warning: a reader would think that something is broken."""
    for where, cell in code_cells(notebook):
        for output in cell["outputs"]:
            if output["output_type"] == "error" or output.get("name") == "stderr":
                yield f"{where} stores an error or a warning"


RULES: tuple[Callable[[Notebook], Findings], ...] = (
    run_in_order,
    plain_metadata,
    format_with_ids,
    nothing_volatile,
    no_forbidden_code,
    no_tags,
    orderly_headings,
    described_pictures,
    prose_fits_the_screen,
    facts_beside_figures,
    no_addresses,
    no_complaints,
)


def live_links(notebook: Notebook, folder: Path) -> Findings:
    """Relative links lead somewhere, from the originals and from the readers' copy alike.

    The copy holds only the notebooks and php/, so a link leads to those or out of the folder.
    """
    for where, cell in prose_cells(notebook):
        for target in re.findall(r"\]\(([^)\s]+)", without_code(source(cell))):
            path = unquote(target.partition("#")[0])
            if not path or re.match(r"[a-z]+:", path):
                continue
            if not (folder / path).exists():
                yield f"{where} links to {target}, which does not exist"
            elif not path.startswith(("../", "php/")) and not path.endswith(".ipynb"):
                yield f"{where} links to {target}, which the readers' copy does not have"


def small_file(size: int) -> Findings:
    """Code hosts show it, and a slow line loads it."""
    if size >= BYTES:
        yield f"the file has {size:,} bytes, not less than {BYTES:,}"


# --- reading a notebook ---------------------------------------------------------------------------


def cells(notebook: Notebook) -> Iterator[tuple[str, Cell]]:
    """Every cell, with a name that a person can find."""
    for number, cell in enumerate(notebook["cells"], start=1):
        first = source(cell).strip().partition("\n")[0][:40]
        yield f"cell {number} ({first})", cell


def code_cells(notebook: Notebook) -> Iterator[tuple[str, Cell]]:
    return ((where, cell) for where, cell in cells(notebook) if cell["cell_type"] == "code")


def prose_cells(notebook: Notebook) -> Iterator[tuple[str, Cell]]:
    return ((where, cell) for where, cell in cells(notebook) if cell["cell_type"] == "markdown")


def source(cell: Cell) -> str:
    return "".join(cell["source"])


def without_blocks(text: str) -> str:
    """Markdown without its code blocks."""
    return re.sub(r"(?ms)^\s*```.*?^\s*```|<pre\b.*?</pre>", " ", text)


def without_code(text: str) -> str:
    """Markdown without any code, in which a # is a comment and a link is a string."""
    return re.sub(r"`[^`\n]*`", " ", without_blocks(text))


def headings(notebook: Notebook) -> list[tuple[str, str]]:
    """(hashes, text) of every heading, in order."""
    return [
        heading
        for _, cell in prose_cells(notebook)
        for heading in re.findall(r"(?m)^(#{1,6})[ \t]+(.*)$", without_code(source(cell)))
    ]


def images(cell: Cell) -> list[dict[str, Any]]:
    """The outputs that hold a picture."""
    return [
        output
        for output in cell["outputs"]
        if any(mime.startswith("image/") for mime in output.get("data", {}))
    ]


def texts(cell: Cell) -> list[str]:
    """What the cell printed or showed as text."""
    streams = [output["text"] for output in cell["outputs"] if output.get("name") == "stdout"]
    shown = [output["data"].get("text/plain", "") for output in cell["outputs"] if "data" in output]
    return ["".join(text) for text in streams + shown]


def is_fact(text: str) -> bool:
    """Says something: not empty, not just `<Figure size ...>` or an object's name."""
    return bool(re.search(r"\w", re.sub(r"(?s)<[^<>]*>", "", text)))
