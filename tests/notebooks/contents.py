"""Read code out of the notebooks and library notes, so that tests run what readers see."""

import json
import re
from pathlib import Path

from tests.project.source import ROOT

NOTEBOOKS = sorted((ROOT / "notebooks").glob("*.ipynb"))
LIBRARY_NOTES = ROOT / "docs" / "library-notes.md"
#: The listings that the library notes link to.
LISTING_FILES = sorted((ROOT / "examples" / "listings").iterdir())
#: Every file from which a reader of the course copies code.
FILES_WITH_CODE = [*NOTEBOOKS, LIBRARY_NOTES, *LISTING_FILES]


def cells(path):
    return [
        (cell["cell_type"], "".join(cell["source"]))
        for cell in json.loads(path.read_text("utf-8"))["cells"]
    ]


def sources(path, cell_type):
    return [source for kind, source in cells(path) if kind == cell_type]


def prose(path):
    """Return the Markdown of a notebook or of a page of the manual."""
    return path.read_text("utf-8") if path.suffix == ".md" else "\n".join(sources(path, "markdown"))


def fenced(markdown, language):
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", markdown)


def code_blocks(path: Path, language: str) -> list[str]:
    """Return the code in the prose of a notebook or page, or the whole of a listing's file."""
    if path in LISTING_FILES:
        return [path.read_text("utf-8")] if re.fullmatch(language, path.suffix[1:]) else []
    return fenced(prose(path), language)


def block(chapter, containing, language="php"):
    """Return the one code block in the chapter's prose that contains the given text.

    If the chapter has none, or `chapter` is "notes", the block comes from the library notes or
    one of their files.
    """
    paths = [path for path in NOTEBOOKS if path.name.startswith(f"{chapter}-")]
    assert paths or chapter == "notes", f"There is no chapter {chapter}."
    for files in (paths, [LIBRARY_NOTES, *LISTING_FILES]):
        codes = [code for path in files for code in code_blocks(path, language)]
        if matches := [code for code in codes if containing in code]:
            break
    assert matches, f"No block in {chapter} or the library notes contains {containing!r}"
    assert len(matches) == 1, f"{len(matches)} blocks in {chapter} contain {containing!r}"
    return matches[0].removeprefix("<?php\n")
