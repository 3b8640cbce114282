"""Sliders that show how the TTL and a pause lead to overlapping lock holders."""

from typing import Any

from lockcourse.bugs.lease import lease_run
from lockcourse.bugs.lease_picture import lease_picture
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.book.widgets.figure import Frame, Slider, with_sliders
from lockcourse.publish.browser.pictures import responsive
from locklab.drawing.svg import escape
from locklab.drawing.vocabulary import DEFAULT_WIDTH

#: The longest pause outlasts the longest TTL, which is the lesson.
TTLS_MS = range(100, 1_201, 100)
PAUSES_MS = range(0, 1_201, 100)


def lease_sliders(place: Place, **initial: Any) -> Widget:
    """Take the arguments of `lease_run`. The work time and the number of workers stay fixed."""
    preset = lease_run(**initial)
    ttls, pauses = sorted({*TTLS_MS, preset.ttl_ms}), sorted({*PAUSES_MS, preset.pause_ms})
    runs = {
        (ttl, pause): lease_run(**initial | {"ttl_ms": ttl, "pause_ms": pause})
        for ttl in ttls
        for pause in pauses
    }
    until_ms = max(run.end_ms for run in runs.values())

    def draw(ttl_ms: int, pause_ms: int) -> Frame:
        run = runs[ttl_ms, pause_ms]
        picture = responsive(
            lambda width: lease_picture(run, theme="live", until_ms=until_ms, width=width).svg,
            DEFAULT_WIDTH,
        )
        verdict = '<b class="good">✓ Every update is counted.</b>'
        if run.lost:
            verdict = '<b class="bad">✗ An update is lost.</b>'
        return Frame(picture, f"{verdict}<br>{escape(run)}")

    sliders = [
        Slider("TTL", ttls, preset.ttl_ms, "{:,} ms".format),
        Slider("A's pause", pauses, preset.pause_ms, "{:,} ms".format),
    ]
    return with_sliders(place, sliders, draw)
