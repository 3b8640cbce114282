"""Figures that are drawn during the build, for every position of their sliders.

The browser only selects a drawing, so it cannot disagree with the workbook.
"""

import json
from collections.abc import Callable, Sequence
from itertools import product
from typing import NamedTuple
from zlib import crc32

from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.book.widgets.assets import shared_and
from locklab.drawing.svg import escape


class Slider(NamedTuple):
    """A slider over `values`, which `describe` turns into text."""

    label: str
    values: Sequence[int]
    initial: int
    describe: Callable[[int], str]


class Frame(NamedTuple):
    """The HTML for one position of the sliders."""

    picture: str
    caption: str


def with_sliders(
    place: Place, sliders: Sequence[Slider], draw: Callable[..., Frame], footer: str = ""
) -> Widget:
    """Render a figure that `draw` produces from one value of each slider.

    The page contains the initial frame. The others are in a script that sliders.js loads when the
    reader gets near, because a page that is opened from a file cannot fetch JSON.
    """
    frames = {
        " ".join(map(str, indexes)): draw(
            *(slider.values[index] for slider, index in zip(sliders, indexes, strict=True))
        )
        for indexes in product(*(range(len(slider.values)) for slider in sliders))
    }
    path = f"_static/frames/{place.chapter}-{place.cell_id}.js"
    script = f"document.currentScript.parentElement.start({json.dumps(frames)});\n"
    initial = draw(*(slider.initial for slider in sliders))
    html = (
        f'<lab-sliders class="widget card" data-script="../{path}?v={crc32(script.encode()):x}">'
        f'<div class="picture">{initial.picture}</div>{"".join(map(_slider, sliders))}'
        f'<p class="result" role="status">{initial.caption}</p>{footer}'
        "<noscript><p>The sliders need JavaScript.</p></noscript></lab-sliders>"
    )
    return Widget(html, shared_and("sliders.js"), {path: script})


def _slider(slider: Slider) -> str:
    texts = json.dumps([slider.describe(value) for value in slider.values])
    return (
        f'<label class="slider"><span>{escape(slider.label)}: '
        f'<b aria-hidden="true">{escape(slider.describe(slider.initial))}</b></span>'
        f'<input type="range" max="{len(slider.values) - 1}" '
        f'value="{slider.values.index(slider.initial)}" data-texts="{escape(texts)}"></label>'
    )
