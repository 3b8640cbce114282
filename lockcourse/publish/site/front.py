"""The home page, with a slider that shows how a long pause causes a lost update.

A timeline is pre-rendered for every slider position, and front.js shows the selected one.
"""

import re
from string import Template
from urllib.parse import quote_plus

from lockcourse.bugs.lease import Run, lease_run
from lockcourse.bugs.lease_picture import first_lane_point, lease_picture
from lockcourse.publish.site.frame import (
    FIRST_CHAPTER,
    binder_url,
    chapter_url,
    page,
    read_asset,
    script,
    source,
)
from lockcourse.workbook.files import ONE_HOUR
from locklab.drawing.svg import escape

TTL_MS, WORK_MS = 300, 100
#: The slider's positions. The longest pause is selected initially.
PAUSES_MS = range(0, 601, 50)
UNTIL_MS = WORK_MS + PAUSES_MS[-1]
#: Narrow enough to be legible on a phone.
WIDTH = 360
EXAMPLE_QUERIES = ("webhook twice", "duplicate rows", "last item sold twice", "cron runs twice")


def front(repository: str = "", book: bool = False) -> str:
    """Render the home page.

    Args:
        repository: the project's clone URL, if known.
        book: whether the site includes the chapters and the manual.
    """
    runs = [lease_run(ttl_ms=TTL_MS, pause_ms=pause, work_ms=WORK_MS) for pause in PAUSES_MS]
    content = Template(read_asset("front.html")).substitute(
        runs="".join(_render_run(run, shown=run is runs[-1]) for run in runs),
        ttl=TTL_MS,
        minimum=PAUSES_MS[0],
        maximum=PAUSES_MS[-1],
        step=PAUSES_MS.step,
        value_text=escape(f"{PAUSES_MS[-1]} ms: {verdict(runs[-1])}"),
        **_slider_geometry(runs[-1]),
        example_queries="".join(
            f'<a class="chip" href="decide.html?q={quote_plus(query)}">{escape(query)}</a> '
            for query in EXAMPLE_QUERIES
        ),
        address=escape(repository or "ADDRESS"),
        install_note=_install_note(repository, book),
        start=_start_link() if book else "",
        workbook=_workbook_links(repository, book),
    )
    scripts = script(read_asset("front.js"))
    return page(
        "When does a Redis lock protect you? · Lock Lab",
        content,
        here="index.html",
        about=f"{verdict(runs[-1])} See why, and what to build instead.",
        scripts=scripts,
        book=book,
    )


def preview() -> tuple[str, str]:
    """Return the text and the SVG image for the page's link preview."""
    run = lease_run(ttl_ms=TTL_MS, pause_ms=PAUSES_MS[-1], work_ms=WORK_MS)
    return verdict(run), lease_picture(run, until_ms=UNTIL_MS, width=WIDTH).svg


def verdict(run: Run) -> str:
    """Summarize a run in one sentence."""
    if run.lost:
        return "The workers overlap, and one order is lost."
    return "The workers take turns, and both orders are counted."


def _render_run(run: Run, shown: bool) -> str:
    mark, kind = ("✗", "bad") if run.lost else ("✓", "good")
    picture = lease_picture(run, theme="live", until_ms=UNTIL_MS, width=WIDTH).svg
    return (
        f'<div data-pause="{run.pause_ms}"{"" if shown else " hidden"}>'
        f'<p class="verdict {kind}"><b aria-hidden="true">{mark}</b> {escape(verdict(run))}</p>'
        f"{picture}</div>"
    )


def _slider_geometry(run: Run) -> dict[str, str]:
    """Align the slider's thumb with A's write. Values are percentages of the picture's width."""
    svg = lease_picture(run, until_ms=UNTIL_MS, width=WIDTH).svg
    match = re.search(r'viewBox="0 0 (\d+) (\d+)"', svg)
    assert match is not None
    width, height = map(int, match.groups())
    left, right = (first_lane_point(at, run, UNTIL_MS, WIDTH) for at in (WORK_MS, UNTIL_MS))
    return {
        "left": f"{100 * left[0] / width:.2f}",
        "up": f"{100 * (height - left[1]) / width:.2f}",
        "length": f"{100 * (right[0] - left[0]) / width:.2f}",
    }


def _start_link() -> str:
    return (
        f'<p><a class="main" href="{chapter_url(ONE_HOUR, "", book=True)}">'
        "Learn it in one hour</a></p>"
        '<p class="why">It runs in your browser, with nothing to install. If you have more time, '
        f'<a href="{chapter_url(FIRST_CHAPTER, "", book=True)}">start the course</a>.</p>'
    )


def _workbook_links(repository: str, book: bool) -> str:
    """Link to the notebooks, starting with the options that need no installation."""
    first = chapter_url(FIRST_CHAPTER, repository, book)
    if not first:
        return '<a class="main" href="#install">Open it on your machine</a>'
    binder = binder_url(ONE_HOUR, repository)
    online = f' or <a href="{escape(binder)}">on Binder</a>, which takes a few minutes to start'
    purpose = "To answer in PHP or use MySQL, run it" if book else "Run the exercises"
    return (
        f'<a class="main" href="{escape(first)}">Read the first chapter</a></p>'
        f'<p>{purpose} <a href="#install">on your machine</a>{online if binder else ""}.'
    )


def _install_note(repository: str, book: bool) -> str:
    """Link to the manual and, if the repository is unknown, explain the ADDRESS placeholder."""
    note = "" if repository else "<p>Replace ADDRESS with the URL of the Lock Lab repository.</p>"
    manual = "docs/README.html" if book else source(repository, "docs/README.md")
    return note + (f'<p>Next, see the <a href="{escape(manual)}">manual</a>.</p>' if manual else "")
