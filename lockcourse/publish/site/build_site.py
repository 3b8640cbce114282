"""Build the static website for `locklab site`.

The site has a home page, the checklist, a quiz, the bug catalogue, and a self-contained page for
each class of bug (called a fault, with an ID such as F04). Fault pages are built in parallel,
because each one explores the state space of its cases. A case whose database server is unavailable
is reported, and appears without its interactive stepper.

With `book=True`, the pages also link to the chapters and the manual from `lockcourse.publish.book`.
"""

import importlib.metadata
import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterable
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from pathlib import Path

from lockcourse import bugs as faults
from lockcourse.checklist.web.building import content, scripts
from lockcourse.checklist.web.data import DESCRIPTION, TITLE
from lockcourse.publish.site import front, pages, previews
from lockcourse.publish.site.case_export import export
from lockcourse.publish.site.frame import chapter_url, page, source
from locklab.engine.model.errors import LabkitError, NoServer


def main(folder: str, *fault_ids: str, book: bool = False) -> int:
    """Build the site, optionally for selected faults only, and return the exit code."""
    try:
        for fault in fault_ids:
            faults.of(fault)
    except LabkitError as error:
        print(error, file=sys.stderr)
        return 1
    if previews.site_url() and not previews.available():
        print("Skipping the link preview images, because Chromium was not found.")
    try:
        missing = build(Path(folder), fault_ids or tuple(faults.FAULTS), book)
    except OSError as error:
        print(cannot_write(folder, error), file=sys.stderr)
        return 1
    for line in missing:
        print(line)
    if not book:  # the book says how to serve the site
        print(f"Open {Path(folder, 'index.html').resolve().as_uri()}")
    return int(bool(missing))


def cannot_write(folder: str, error: OSError) -> str:
    return f"Cannot write the website to {folder}: {error}. Name a folder that you can write to."


def build(
    folder: Path, faults: Iterable[str] = tuple(faults.FAULTS), book: bool = False
) -> list[str]:
    """Write the site to `folder`, and return a message for each case that lacks a stepper."""
    write_top_pages(folder, book)
    paths = [str(folder / "cases" / f"{fault}.html") for fault in faults]
    missing = []
    with ProcessPoolExecutor(mp_context=get_context("spawn")) as pool:
        for number, lines in enumerate(pool.map(partial(write_fault_page, book=book), paths), 1):
            print(f"  Bug page {number} of {len(paths)}", flush=True)
            missing += lines
    return missing


def write_top_pages(folder: Path, book: bool = False) -> None:
    """Write the top-level pages: home, checklist, catalogue, quiz and 404."""
    (folder / "cases").mkdir(parents=True, exist_ok=True)
    top_pages = {
        "index.html": front.front(repository(), book),
        "decide.html": decision(book),
        "faults.html": pages.catalogue(book),
        "quiz.html": pages.quiz(book),
    }
    has_preview = _try_preview(folder / "index.png", front.preview)
    for name, text in top_pages.items():
        _write(folder / name, previews.with_preview(text, "index.png") if has_preview else text)
    if previews.site_url():
        _write(folder / "404.html", pages.not_found(previews.site_url(), book))


def decision(book: bool = False) -> str:
    """Render the checklist with the site's layout and navigation."""
    manual = "docs/{page}.html" if book else source(repository(), "docs/{page}.md")
    body = content(chapters=chapter_url("{chapter}", repository(), book), manual=manual)
    return page(TITLE, body, about=DESCRIPTION, here="decide.html", scripts=scripts(), book=book)


def repository() -> str:
    """Return the repository URL from GitHub Actions or pip's metadata, or "" if it is unknown."""
    server, name = (
        os.environ.get(f"GITHUB_{suffix}", "") for suffix in ("SERVER_URL", "REPOSITORY")
    )
    if server and name:
        return f"{server}/{name}"
    try:
        metadata = importlib.metadata.distribution("locklab").read_text("direct_url.json")
    except importlib.metadata.PackageNotFoundError:
        return ""
    url = str(json.loads(metadata or "{}").get("url", ""))
    return url.removesuffix(".git") if url.startswith("https://") else ""


def write_fault_page(path: str, book: bool = False) -> list[str]:
    """Write the page for the fault ID in the file name. Return messages as `build` does."""
    fault, exports, missing = Path(path).stem, {}, []
    for case in faults.of(fault):
        try:
            exports[case.name] = export(case)
        except NoServer as error:
            missing.append(f'The case "{case.title}" has no stepper: {error}')
    text = pages.bug_class(fault, exports, repository(), book)
    first = next((case for case in faults.of(fault) if case.name in exports), None)
    if first and _try_preview(Path(path).with_suffix(".png"), partial(pages.preview, first)):
        text = previews.with_preview(text, f"cases/{fault}.png")
    _write(Path(path), text)
    return missing


def _try_preview(path: Path, preview: Callable[[], tuple[str, str]]) -> bool:
    """Try to render a link preview, and return whether that worked. Previews are optional."""
    if not previews.available():
        return False
    try:
        previews.render(*preview(), path)
    except (OSError, subprocess.SubprocessError) as error:
        print(f"{path.stem} has no link preview image: {error}", file=sys.stderr)
        return False
    return True


def _write(path: Path, text: str) -> None:
    path.write_text(text, "utf-8", newline="\n")
