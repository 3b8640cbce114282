"""Render the evidence below a mark's sentence: source lines, printed output and the timeline."""

from __future__ import annotations

import re

from locklab.drawing.svg import escape, svg_image
from locklab.drawing.timeline import timeline
from locklab.engine.model.trace import Trace

#: A timeline that is much taller than this scrolls, so that a mark fits on one screen.
_VISIBLE_HEIGHT_PX = 600
#: A listing of a whole file scrolls beyond this height, for the same reason.
_FILE_HEIGHT_PX = 340


def aside(text: str) -> str:
    """Return a line of small print, or "" if there is no text."""
    return f'<div style="margin-top:.2em;font-size:.9em">{escape(text)}</div>' if text else ""


def listing(text: str) -> str:
    """Return a block of preformatted text, or "" if there is no text."""
    if not text:
        return ""
    return (
        '<pre tabindex="0" style="margin:.6em 0 0;background:none;font-family:monospace;'
        f'white-space:pre;overflow-x:auto">{escape(text)}</pre>'
    )


def fold(title: str, text: str, *, is_open: bool = False) -> str:
    """Return a listing that the reader can unfold, or "" if there is no text."""
    if not text:
        return ""
    return (
        f'<details{" open" if is_open else ""}><summary style="cursor:pointer">{title}</summary>'
        f"{listing(text)}</details>"
    )


def graded_php(code: str) -> str:
    """Return the listing of a PHP file, in the page's own colors, or "" if there is none."""
    if not code:
        return ""
    return (
        '<details open><summary style="cursor:pointer">The PHP that was graded</summary>'
        '<pre tabindex="0" style="margin:.4em 0;padding:.5em;border:1px solid #8888;'
        "background:none;color:inherit;font-family:monospace;white-space:pre;"
        f'max-height:{_FILE_HEIGHT_PX}px;overflow:auto">{escape(code)}</pre></details>'
    )


def picture(trace: Trace) -> str:
    """Return the timeline, in a box that scrolls if it is long."""
    drawn = timeline(trace)
    image = svg_image(drawn.svg, drawn.alt)
    height = re.findall(r'viewBox="0 0 \d+ (\d+)', drawn.svg)[0]
    if int(height) <= 1.25 * _VISIBLE_HEIGHT_PX:
        return f'<div style="margin:.6em 0">{image}</div>'
    # A reversed column starts scrolled to its end, where the invariant is violated.
    return aside(f"The timeline has {len(trace.steps)} steps. Scroll up in it for the first.") + (
        '<div tabindex="0" role="group" aria-label="Timeline" style="margin:.6em 0;display:flex;'
        f'flex-direction:column-reverse;max-height:{_VISIBLE_HEIGHT_PX}px;overflow-y:auto">'
        f"<div>{image}</div></div>"
    )
