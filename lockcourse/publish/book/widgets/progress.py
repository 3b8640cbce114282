"""The reader's progress, which progress.js keeps in the browser."""

from pathlib import Path

from lockcourse.publish.book.widgets import Place, Widget, backup
from lockcourse.publish.book.widgets.assets import shared_and
from lockcourse.workbook.files import CHECKOUT, ONE_HOUR, chapter_number, find_by_number, originals
from lockcourse.workbook.progress import chapters, items
from locklab.drawing.svg import escape

_ASSETS = shared_and("progress.js", *backup.SCRIPTS)


def progress(place: Place) -> Widget:
    """Render the summary line, with the list of challenges and exercises folded."""
    return Widget(f'<div class="widget card">{_panel(unfolded=False)}</div>', _ASSETS)


def indicator(place: Place) -> Widget:
    """Render a button with the chapter's score, which opens the summary line and the list."""
    html = (
        f'<lab-progress-button class="widget" data-chapter="{chapter_number(Path(place.chapter))}">'
        '<dialog aria-label="Your progress"><form method="dialog" class="row">'
        f"<b>Your progress</b><button>Close</button></form>{_panel(unfolded=True)}</dialog>"
        "</lab-progress-button>"
    )
    return Widget(html, _ASSETS)


def chapter_page(number: str) -> str:
    """Return the file name of a chapter's page, given a number such as "05b"."""
    return f"{find_by_number(number, originals(CHECKOUT)).stem}.html"


def _panel(unfolded: bool) -> str:
    # Most readers begin with the hour, although the summary line has it last.
    hour_first = sorted(enumerate(chapters()), key=lambda entry: entry[1] != ONE_HOUR)
    listing = "".join(_chapter(number, position) for position, number in hour_first)
    return (
        "<lab-progress>"
        '<p><b class="total"></b> If your trainer asks, paste this line into the chat:</p>'
        '<p class="row"><samp></samp>'
        '<button type="button" name="copy" class="primary">Copy</button></p>'
        '<p class="message" role="status"></p>'
        '<p class="unsaved bad" role="status"></p>'
        f"{backup.CONTROLS}"
        f"<details{' open' if unfolded else ''}><summary>Challenges and exercises</summary>"
        f"{listing}</details>"
        '<p class="row"><span class="note storage">'
        "Your progress stays in this browser, and is sent nowhere.</span>"
        '<button type="button" name="reset">Start again</button></p>'
        "<noscript><p>Keeping your progress needs JavaScript.</p></noscript></lab-progress>"
    )


def _chapter(number: str, position: int) -> str:
    """Render a chapter's items. `position` is its place in the summary line."""
    label, name = ("Hour", "The hour") if number == ONE_HOUR else (number, f"Chapter {number}")
    page = chapter_page(number)
    entries = "".join(
        f'<li data-item="{item.id}" data-replaced-by="{item.replaced_by}">'
        f'<a href="{page}#item-{item.replaced_by or item.id}">'
        f'{escape(item.title)}</a> <span class="state"></span></li>'
        for item in items().values()
        if item.chapter == number
    )
    return (
        f'<div data-chapter="{number}" data-position="{position}"><b>{label}</b>'
        f'<ul aria-label="{name}">{entries}</ul></div>'
    )
