"""Call a learner's function that is not a simulated worker, and so has no scheduler to stop it."""

from collections.abc import Callable

from lockcourse.exercises import source_lines
from lockcourse.exercises.marking import Mark, undecided_mark
from locklab.engine.model.errors import WorkerStuckInPython
from locklab.engine.runtime import interrupts, watchdog
from locklab.engine.runtime.time_limit import OutOfTime

#: CPU seconds that the learner's code may use, not counting the searches that it starts.
BUSY_LOOP_LIMIT_S = 5.0


def supervised(grade: Callable[[], Mark], subject: str) -> Mark:
    """Call `grade`, and turn an exception or an endless loop in the answer into a failing mark.

    Args:
        subject: how the feedback refers to the answer, such as "Your test".
    """
    stuck = (
        f"{subject} ran for {BUSY_LOOP_LIMIT_S:g} s without finishing. Look for an endless loop."
    )
    try:
        with interrupts.propagating(), watchdog.limit(BUSY_LOOP_LIMIT_S, stuck):
            return grade()
    except WorkerStuckInPython as error:
        return Mark(False, str(error))
    except OutOfTime as error:
        return undecided_mark(str(error))
    except Exception as error:
        sentence = f"{subject} raised {type(error).__name__}: {error}"
        return Mark(False, sentence, source=source_lines.of_exception(error))
