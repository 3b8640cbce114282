"""Show the reader what they have solved, and the line that they can send to their trainer."""

from dataclasses import dataclass
from html import escape

from lockcourse.workbook import progress as saved
from lockcourse.workbook.files import WorkbookError
from lockcourse.workbook.progress import SOLVED, TRIED, Item, State
from locklab.engine.result_html import INCONCLUSIVE, PASSED, Status, result_html

_HEADING = Status("●", "Progress", "#8c959f")
_UNREADABLE = INCONCLUSIVE._replace(word="Progress")
_STATUS: dict[State | None, Status] = {
    SOLVED: PASSED._replace(word="solved"),
    TRIED: INCONCLUSIVE._replace(word="tried, not solved yet"),
    None: Status("○", "not started", "inherit"),
}
_ELSEWHERE = (
    "In your own copy of the workbook, this cell shows the challenges and exercises that you have "
    "solved. Here, nothing is saved."
)
_CELL = "text-align:left;vertical-align:top;padding:.2em .6em .2em 0"


@dataclass(frozen=True, repr=False)
class ProgressReport:
    """Prints as one line, and has a fuller form in a notebook."""

    text: str
    html: str

    def __repr__(self) -> str:
        return self.text

    def _repr_html_(self) -> str:
        return self.html


def progress() -> ProgressReport:
    """Show which challenges and exercises you have solved, and one line to paste into a chat.

    The workbook saves them in `my-progress/`, beside your notebooks, and sends nothing anywhere.
    Delete that folder to start again.
    """
    folder = saved.readers_folder()
    if folder is None:
        return ProgressReport(_ELSEWHERE, result_html(_HEADING, _ELSEWHERE))
    try:
        states = saved.load(folder)
    except WorkbookError as error:
        return ProgressReport(str(error), result_html(_UNREADABLE, str(error)))
    line = saved.format_line(states)
    listed = [states.get(item.id) for items in saved.chapters(states).values() for item in items]
    headline = (
        f"You have solved {listed.count(SOLVED)} of {len(listed)} challenges and exercises. "
        "If your trainer asks, run this cell again and paste this line into the chat:"
    )
    selectable_line = (
        '<pre style="margin:.5em 0;background:none;white-space:pre-wrap;word-break:normal;'
        f'-webkit-user-select:all;user-select:all">{escape(line)}</pre>'
    )
    html = result_html(_HEADING, headline, evidence=selectable_line + _table(states))
    return ProgressReport(line, html)


def _table(states: dict[str, State]) -> str:
    """The items of the chapters that the reader has started."""
    rows = "".join(
        f'<tr style="background:none"><th scope="row" style="{_CELL}">{chapter}</th>'
        f'<td style="{_CELL}">{"<br>".join(_entry(item, states) for item in items)}</td></tr>'
        for chapter, items in saved.chapters(states).items()
        if any(item.id in states for item in items)
    )
    return f'<table style="margin:0;font-size:inherit">{rows}</table>' if rows else ""


def _entry(item: Item, states: dict[str, State]) -> str:
    status = _STATUS[states.get(item.id)]
    symbol = (
        f'<b aria-hidden="true" style="display:inline-block;width:1.3em;color:{status.color}">'
        f"{status.symbol}</b>"
    )
    return f"{symbol}{escape(item.title)}: <i>{status.word}</i>"
