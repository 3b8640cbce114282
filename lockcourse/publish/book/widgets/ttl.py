"""A TTL slider on the histogram of run durations."""

from typing import Any

from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.book.widgets.figure import Frame, Slider, with_sliders
from lockcourse.publish.browser.pictures import responsive
from lockcourse.ttl.form import Chooser
from lockcourse.ttl.histogram import WIDTH, Histogram, format_time
from lockcourse.ttl.stops import Stops, describe_costs
from locklab.drawing.svg import escape
from locklab.engine.model.errors import LabkitError


def ttl_chooser(place: Place, **initial: Any) -> Widget:
    """Take the fields of the workbook's form. The page has the slider and the report, no form."""
    chooser = Chooser(**initial)
    choice = chooser.choice
    if choice is None:
        problem = chooser.error or " ".join(chooser.warnings)
        raise LabkitError(f"The TTL chooser in {place.chapter} has no result. {problem}")
    stops = Stops(choice)

    def draw(ttl_ms: int) -> Frame:
        row = chooser.costs(ttl_ms)
        picture = responsive(lambda width: Histogram(choice, width).svg(row), WIDTH)
        return Frame(picture, describe_costs(row, choice))

    ttls = [max(ttl_ms, stops.shortest_ms) for ttl_ms in stops.ttls_ms]
    slider = Slider("TTL", ttls, max(stops.initial_ms, stops.shortest_ms), format_time)
    report = (
        "<details><summary>Show the full calculation</summary>"
        f'<pre tabindex="0">{escape(choice)}</pre></details>'
        '<p class="note">To load your own measurements, open this chapter '
        '<a href="../docs/install.html">in the workbook</a>.</p>'
    )
    return with_sliders(place, [slider], draw, report)
