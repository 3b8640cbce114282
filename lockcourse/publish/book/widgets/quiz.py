"""The code review quiz. The opening round saves its answers; the closing round explains both."""

from collections.abc import Sequence

from lockcourse.bugs.quiz import explanation, question
from lockcourse.bugs.snippets import CLOSING, OPENING, RETIRED, Snippet
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.book.widgets.assets import shared_and
from lockcourse.publish.site.frame import read_asset
from locklab.drawing.svg import escape


def merge_or_not(place: Place, *, answers: bool = False) -> Widget:
    """Render the opening round, or with `answers` the closing round."""
    questions = _round("current", CLOSING if answers else OPENING, explained=answers)
    html = (
        f'<lab-review class="widget">{questions}<p class="result card" role="status"></p>'
        f"{_comparison() if answers else ''}"
        "<noscript><p>Voting needs JavaScript. Write down your choices and the faulty lines.</p>"
        f"{_answer_key() if answers else ''}</noscript></lab-review>"
    )
    return widget(html)


def widget(html: str, *scripts: str) -> Widget:
    """Return HTML that contains a `lab-review`, with the assets for that and further `scripts`."""
    shared = ("quiz.css", "quiz.js")
    files = {f"_static/{name}": read_asset(name) for name in shared}
    return Widget(html, shared_and(*shared, "review.js", *scripts), files)


def _answer_key() -> str:
    """Explain both rounds to a reader who cannot vote."""
    entries = "".join(
        f"<li>{escape(snippet.title)}. {explanation(snippet)}</li>" for snippet in CLOSING + OPENING
    )
    return (
        f"<details><summary>Show the answers to both rounds</summary><ul>{entries}</ul></details>"
    )


def _comparison() -> str:
    """Repeat the opening round. A retired pull request appears only to those who answered it."""
    return (
        '<details class="comparison" hidden>'
        "<summary>Show the answers to the quiz in chapter 00</summary>"
        f"{_round('opening', OPENING)}{_round('retired', RETIRED, first=len(OPENING) + 1)}"
        "</details>"
    )


def _round(name: str, snippets: Sequence[Snippet], explained: bool = True, first: int = 1) -> str:
    questions = "".join(
        question(number, snippet, explanation(snippet) if explained else "", "h3")
        for number, snippet in enumerate(snippets, first)
    )
    return f'<div class="{name}">{questions}</div>'
