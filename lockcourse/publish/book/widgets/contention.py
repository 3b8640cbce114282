"""The chart of working and waiting workers."""

from lockcourse.bugs.contention import Contention
from lockcourse.bugs.contention_picture import contention_picture as draw
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.browser.pictures import responsive
from locklab.drawing.vocabulary import DEFAULT_WIDTH


def contention_picture(place: Place, found: Contention) -> Widget:
    """Draw the result of `contend` in the page's colours."""
    picture = responsive(lambda width: draw(found, theme="live", width=width).svg, DEFAULT_WIDTH)
    return Widget(f'<div class="widget card">{picture}</div>', ("widgets.css",))
