"""Show one line of progress while a grader runs, however many searches it starts."""

import contextlib
import os
import time
from collections.abc import Iterator, Sequence

from lockcourse.workbook.files import MODE_VARIABLE
from locklab.engine import progress

#: Real seconds from the start of the grading to the first message.
DELAY_S = 2.0


class _Display(progress.ProgressDisplay):
    """Shows the scenario and the time so far, in place of each search's own statistics.

    It stays silent where a message would leave a trace: in a log, on the website, under nbval and
    in the outputs that `lab.py notebooks` stores.
    """

    def __init__(self) -> None:
        super().__init__()
        self.clock, self.initial_delay_s = self._seconds_shown, 0.01
        self.scenario = ""
        self._started_at = time.perf_counter()
        self._is_silent = bool(os.environ.get(MODE_VARIABLE)) or not self.can_erase

    def __call__(self, text: str) -> None:
        if shown_s := self._seconds_shown():
            elapsed_s = DELAY_S + shown_s
            super().__call__(f"Checking your answer: {self.scenario}{elapsed_s:.0f} s so far.")

    def _seconds_shown(self) -> float:
        """A clock that stands still until the delay is over, so that no search reports earlier."""
        return 0 if self._is_silent else max(0, time.perf_counter() - self._started_at - DELAY_S)


def shown() -> contextlib.AbstractContextManager[object]:
    """Show the progress of the searches in the block, and erase it afterwards."""
    return progress.shared(_Display())


def numbered[T](scenarios: Sequence[T]) -> Iterator[T]:
    """Yield the scenarios, and include the number of the current one in the progress."""
    display = progress.shared_display.get()
    for number, scenario in enumerate(scenarios, 1):
        if isinstance(display, _Display):
            display.scenario = f"scenario {number} of {len(scenarios)}, "
        yield scenario
