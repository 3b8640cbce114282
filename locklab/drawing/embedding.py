"""Put a timeline into the HTML of a report, such as a failed search or a grader's mark."""

import re
from itertools import pairwise

from locklab.drawing.damage import chosen_damage, find_damage
from locklab.drawing.story import Story
from locklab.drawing.svg import svg_image
from locklab.drawing.timeline import timeline
from locklab.drawing.vocabulary import LOCK_KEYS
from locklab.engine.model.trace import Trace
from locklab.engine.result_html import aside

#: A timeline that is much taller than this scrolls, so that a report fits on one screen.
_VISIBLE_HEIGHT_PX = 500
#: The top of the frame around a timeline's decisive step, and the line between two rows of steps.
_FRAME = re.compile(r'<rect [^>]*\by="(\d+)[^>]*class="frame"')
_ROW_END = re.compile(r'<path d="M0 (\d+)[.\d]*H')


def picture(trace: Trace, blamed: tuple[int, str] | None = None) -> str:
    """Return the timeline. A long one scrolls, and opens on its decisive step or else its end.

    Args:
        blamed: the number and the label of the decisive step, if the trace alone does not show it.
    """
    story = Story(trace, LOCK_KEYS)
    found = find_damage(story)
    drawn = timeline(trace, damage=None if found else blamed)
    image = svg_image(drawn.svg, drawn.alt)
    height = int(re.findall(r'viewBox="0 0 \d+ (\d+)', drawn.svg)[0])
    if height <= 1.25 * _VISIBLE_HEIGHT_PX:
        return f'<div style="margin:.6em 0">{image}</div>'
    damage, frame = found or chosen_damage(story, blamed or 0), _FRAME.search(drawn.svg)
    if trace.broken is None or not (damage and frame):
        note = f"The timeline has {len(trace.steps)} steps. Scroll up in it for the first."
        return aside(note) + _scrolled_to_end(image, _VISIBLE_HEIGHT_PX)
    # Without a script, a box cannot start in the middle, so we end the picture with this row.
    edges = [0, *map(int, _ROW_END.findall(drawn.svg)), height]
    top, bottom = next(row for row in pairwise(edges) if int(frame[1]) < row[1])
    box_height = max(_VISIBLE_HEIGHT_PX, bottom - top)
    note = " Scroll up in the timeline for earlier steps." if bottom > box_height else ""
    box = _scrolled_to_end(svg_image(_cropped(drawn.svg, bottom), drawn.alt), box_height)
    rest = f'<details><summary style="cursor:pointer">The whole timeline</summary>{image}</details>'
    return aside(f"{damage}{note}") + box + (rest if bottom < height else "")


def _cropped(svg: str, height: int) -> str:
    """Keep the top of a drawing. Without a size of its own, it has the shape of its viewBox."""
    svg = re.sub(r' width="\d+" height="\d+"', "", svg, count=1)
    return re.sub(r'(viewBox="0 0 \d+) \d+', rf"\1 {height}", svg, count=1)


def _scrolled_to_end(image: str, height: int) -> str:
    """Return a box that starts scrolled to its end, because it is a reversed column."""
    return (
        '<div tabindex="0" role="group" aria-label="Timeline" style="margin:.6em 0;display:flex;'
        f'flex-direction:column-reverse;max-height:{height}px;overflow-y:auto">'
        f"<div>{image}</div></div>"
    )
