"""Render the links from a bug's page to its design and its chapter."""

import json
from pathlib import PurePosixPath

from lockcourse.bugs.case import Case
from lockcourse.bugs.designs import design_for
from lockcourse.publish.site.chapters import notebook_for
from lockcourse.publish.site.frame import chapter_url, source
from lockcourse.workbook import files
from locklab.drawing.svg import escape


def design_link(case: Case, repository: str, book: bool) -> str:
    """Render "What to build instead". The checklist reads `?bug=` to offer the way back."""
    design = design_for(case)
    if design.link:
        address = f"../decide.html?bug={case.fault}.{case.name}#{design.link}"
    else:
        address = _section_url(design.section, repository, book)
    note = escape(design.note)
    if not address:
        file = design.section.partition("#")[0]
        return f"<p><b>What to build instead:</b> {note} See <code>{file}</code>.</p>"
    button = f'<p><a class="main" href="{escape(address)}">What to build instead</a></p>'
    return f"{button}<p>{note}</p>" if note else button


def chapter_link(fault: str, repository: str, book: bool) -> str:
    """Render the link to a bug class's chapter, under the title that the chapter has."""
    name = notebook_for(fault)
    if not name:
        return "<p>The course does not cover this bug.</p>"
    title, address = escape(_title(name)), chapter_url(name, repository, book, root="..")
    link = f'<a href="{escape(address)}">{title}</a>' if address else title
    return f"<p>Related chapter: {link}</p>"


def _section_url(section: str, repository: str, book: bool) -> str:
    """Return a section's URL in the book or else on GitHub, or "" if there is neither."""
    if not book:
        return source(repository, section)
    file, _, anchor = section.partition("#")
    return f"../{PurePosixPath(file).with_suffix('.html')}#{anchor}"


def _title(chapter: str) -> str:
    notebook = json.loads((files.source() / f"{chapter}.ipynb").read_text("utf-8"))
    texts = (cell["source"] for cell in notebook["cells"] if cell["cell_type"] == "markdown")
    lines = (line for text in texts for line in "".join(text).splitlines())
    return next(line.removeprefix("# ") for line in lines if line.startswith("# "))
