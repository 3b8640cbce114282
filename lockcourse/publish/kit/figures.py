"""Solve the challenges, and compute the interactive figures so that the slides need no server."""

import math
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from lockcourse.bugs.case import Workers
from lockcourse.bugs.lease import Run, lease_run
from lockcourse.bugs.lease_picture import lease_picture
from lockcourse.crowd import picture as crowd
from lockcourse.publish.book.definitions import evaluate
from lockcourse.publish.book.steppers import ChapterStepper
from lockcourse.publish.book.widgets import Place, Widget
from lockcourse.publish.kit.chapter import Chapter
from lockcourse.publish.site.front import verdict
from lockcourse.workbook import progress
from lockcourse.workbook.cells import CodeCell
from lockcourse.workbook.files import WorkbookError
from locklab.drawing.stepper.model import Stepper

#: The sliders' positions. The longest pause outlasts the longest TTL, which is the lesson.
TTLS_MS = range(300, 1_201, 300)
PAUSES_MS = range(0, 1_201, 200)
_PICTURE_WIDTH = 760
_STEPPER = "be_the_scheduler"


class LeasePosition(NamedTuple):
    """What the slide shows for one position of its two sliders."""

    run: Run
    verdict: str
    svg: str


class Solution(NamedTuple):
    """A schedule that wins a challenge, with the description of each step and of the damage."""

    title: str
    schedule: str
    steps: list[str]
    violation: str


def stepper(chapter: Chapter, quote: str) -> str:
    """Render the stepper whose cell contains `quote`, as the website does."""

    def render(place: Place, *arguments: Any, **settings: Any) -> str:
        return ChapterStepper(place, *arguments, **settings).element(tag="slide-stepper")

    return _render_call(chapter, _STEPPER, quote, render)


def many_requests(chapter: Chapter, quote: str) -> str:
    """Draw the picture whose cell contains `quote` as SVG, in the deck's colours."""

    def render(place: Place, *arguments: Any, **settings: Any) -> str:
        return crowd.many_requests(*arguments, **settings, theme="live", width=_PICTURE_WIDTH).svg

    return _render_call(chapter, "many_requests", quote, render)


def _render_call(chapter: Chapter, function: str, quote: str, render: Callable[..., str]) -> str:
    """Give `render` the arguments that the cell with `quote` passes to `function`."""
    cells = list(map(CodeCell, chapter.cells_up_to(function, quote)))

    def on_slide(place: Place, *arguments: Any, **settings: Any) -> Widget:
        is_quoted = place.cell_id == cells[-1].id
        return Widget(render(place, *arguments, **settings) if is_quoted else "")

    return evaluate(chapter.path.stem, cells, {function: on_slide})[cells[-1].id].html


def challenges(chapter: Chapter) -> list[Solution]:
    """Let the checker solve each challenge that counts toward a reader's progress."""
    solutions: dict[str, Solution] = {}

    def solve(place: Place, *arguments: Any, progress_id: str = "", **settings: Any) -> Widget:
        if progress_id and progress_id not in solutions:
            solutions[progress_id] = _solve(progress_id, *arguments, **settings)
        return Widget("")

    evaluate(chapter.path.stem, list(map(CodeCell, chapter.code_cells)), {_STEPPER: solve})
    return list(solutions.values())


def _solve(progress_id: str, worker: Workers, schedule: str = "", **settings: Any) -> Solution:
    """Continue from the steps with which the challenge starts."""
    for name in ("goal", "hint", "fix"):
        settings.pop(name, None)
    model = Stepper(worker, schedule, bounded=True, **settings)
    model.search(math.inf)
    rest, _ = model.path_to_violation
    if rest is None:
        raise WorkbookError(f"no schedule wins the challenge {progress_id!r}. Check its bounds.")
    model.set_schedule(f"{model.schedule} {rest}")
    title, trace = progress.items()[progress_id].title, model.trace
    return Solution(
        title, model.schedule, [step.spoken for step in trace.steps], trace.broken or ""
    )


def lease_positions() -> Iterator[LeasePosition]:
    runs = [lease_run(ttl_ms=ttl, pause_ms=pause) for ttl in TTLS_MS for pause in PAUSES_MS]
    until_ms = max(run.end_ms for run in runs)
    for run in runs:
        picture = lease_picture(run, theme="live", until_ms=until_ms, width=_PICTURE_WIDTH)
        yield LeasePosition(run, verdict(run), picture.svg)
