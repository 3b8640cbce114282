"""Draw a picture in the page's colours, for wide and narrow screens.

The build and the web worker both use this, so a result after Run looks like the saved one.
"""

from collections.abc import Callable
from functools import partial

from lockcourse.crowd.picture import RequestsPicture
from lockcourse.demonstration import Demonstration

#: The results that can be drawn again without running their code.
Redrawable = Demonstration | RequestsPicture

#: In pixels. The text column is slightly narrower, but this fits most schedules into one row.
_COLUMN_WIDTH = 780
_PHONE_WIDTH = 360


def redraw(result: Redrawable) -> str:
    """Return the HTML that a page shows in place of a notebook's fixed image."""
    if isinstance(result, RequestsPicture):
        return in_column(partial(result.svg_at, theme="live"))
    return in_column(lambda width: result.picture(theme="live", width=width).svg)


def in_column(draw: Callable[[int], str]) -> str:
    """Fit an SVG image to the text column. `draw` takes its width."""
    return f'<div class="widget timeline">{responsive(draw, _COLUMN_WIDTH)}</div>'


def responsive(draw: Callable[[int], str], wide: int) -> str:
    """Draw an SVG image at two widths, of which the book's widgets.css shows the one that fits."""
    return f'<div class="wide">{draw(wide)}</div><div class="narrow">{draw(_PHONE_WIDTH)}</div>'
