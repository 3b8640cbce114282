"""The web versions of the workbook's widgets, which respond without Python.

Each is a function that takes a `Place`, followed by the arguments of the `labkit` function that it
replaces, and returns a `Widget`.

    prediction  a question that is answered before the code runs
    quiz        the code review quiz
    practice    the practice rounds, which extend that quiz
    lease       the sliders for the TTL and the pause
    ttl         the TTL chooser
    contention  the chart of the worker pool
    checklist   the checklist; checklist_app.js is its entry point
    progress    the summary line and the list of challenges and exercises
    backup      the export and import of everything that the site has saved
    figure      draws a figure for every slider position
    assets      the script and the style sheet that all widgets share
"""

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Place:
    """Where a widget appears.

    Attributes:
        chapter: the notebook's name, such as "01-break-a-naive-lock".
        cell_id: the cell's ID, which stays the same when cells are added or moved.
    """

    chapter: str
    cell_id: str


@dataclass(frozen=True)
class Widget:
    """A piece of a chapter's page, which is served from the site's `notebooks` folder.

    Attributes:
        assets: the scripts and style sheets that it needs, in order, by their name in `_static`.
        files: the text of generated files, by their path from the site's root.
    """

    html: str
    assets: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)
