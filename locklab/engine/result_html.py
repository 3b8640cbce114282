"""Render the result of a check as a compact HTML block for notebooks.

The status is a symbol and a word as well as a color, so it survives where styles are stripped.
Text inherits its color and the background is translucent, which suits light and dark themes.
"""

from collections.abc import Iterable
from html import escape
from typing import NamedTuple


class Status(NamedTuple):
    """How an outcome is labeled. `color` is a six-digit hex color."""

    symbol: str
    word: str
    color: str


PASSED = Status("✓", "PASSED", "#2da44e")
FAILED = Status("✗", "FAILED", "#e5534b")
INCONCLUSIVE = Status("?", "UNDECIDED", "#bf8700")


def label(word: str, headline: str) -> str:
    """Return the status with its punctuation. A pass and its scope form one sentence."""
    if word == PASSED.word and headline.startswith("within bounds"):
        return word
    return f"{word}:"


def result_html(
    status: Status,
    headline: str,
    lines: Iterable[str] = (),
    trace: str = "",
    *,
    folded: bool = False,
    evidence: str = "",
) -> str:
    """Return the status and headline, further lines and an optional trace, all escaped.

    Args:
        evidence: HTML to show above the trace. It is not escaped.
    """
    title = f"<strong>{status.symbol} {escape(label(status.word, headline))}</strong>"
    body = "<br>".join(map(_paragraph, (headline, *lines)))
    details = ""
    if trace:
        details = (
            f"<details{'' if folded else ' open'}>"
            '<summary style="cursor:pointer">Trace</summary>'
            '<pre tabindex="0" style="margin:.4em 0 0;background:none;white-space:pre;'
            f'overflow-x:auto">{escape(trace)}</pre></details>'
        )
    # The suffix 1a gives the background an opacity of 10%.
    # The classes stop MathJax from typesetting the text between two PHP variables.
    return (
        '<div class="tex2jax_ignore mathjax_ignore" style="padding:.5em .8em;line-height:1.5;'
        f'border-left:4px solid {status.color};background:{status.color}1a">'
        f'<div style="white-space:pre-wrap">{title} {body}</div>{evidence}{details}</div>'
    )


def aside(text: str) -> str:
    """Return a line of small print, or "" if there is no text."""
    return f'<div style="margin-top:.2em;font-size:.9em">{escape(text)}</div>' if text else ""


def _paragraph(text: str) -> str:
    """A paragraph that starts with an empty line is a table, whose columns must stay aligned."""
    html = escape(text).replace("\n", "<br>")
    return f'<span style="font-family:monospace">{html}</span>' if text.startswith("\n  ") else html
