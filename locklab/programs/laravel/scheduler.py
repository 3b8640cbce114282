"""Recognize a worker that stands for one server's run of Laravel's scheduler."""

import re
from collections.abc import Sequence

from locklab.engine.model.external import Occasion
from locklab.engine.model.verdict import Reason

_COMMAND = "schedule:run"
#: It may be a part of a shell's script, as in `sh -c 'sleep 5; php artisan schedule:run'`.
_IN_COMMAND_LINE = re.compile(rf"\s{_COMMAND}\b")


def occasion_of(command: Sequence[str]) -> Occasion | None:
    """The scheduler runs the tasks that are due in the current minute."""
    if _IN_COMMAND_LINE.search(" ".join(command)):
        return Occasion(_COMMAND, Reason.REPEATED_TASK, period_s=60)
    return None
