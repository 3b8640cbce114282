"""A challenge: the reader reaches a goal by violating the invariant, and then attacks the fix."""

from locklab.drawing.stepper import page
from locklab.drawing.stepper.model import Stepper
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.schedule import Schedule

_SPOILED = (
    "This challenge can no longer be won. An edit, perhaps in an earlier cell, may be why. Undo "
    "the edit, and run its cell and this one again."
)


class Challenge:
    """A goal, with one stepper for the original code and optionally one for a proposed fix.

    Attributes:
        stepper: the stepper that is on screen.
        should_fail: whether the goal can be reached unless the reader has edited the code.
    """

    def __init__(
        self, goal: str, original: Stepper, fix: Stepper | None = None, *, should_fail: bool = False
    ) -> None:
        if not original.has_invariant:
            raise LabkitError(
                "goal= and fix= need check=, because the goal is reached when the check fails."
            )
        self.goal, self.original, self.fix = goal, original, fix
        self.stepper, self.should_fail = original, should_fail
        self._wins: dict[Stepper, Schedule] = {}
        self._attack = self._replayed = Schedule(())
        self._replay_error = ""

    @property
    def on_fix(self) -> bool:
        return self.stepper is self.fix

    @property
    def solved(self) -> bool:
        """Whether the reader has reached the goal with this code, now or earlier."""
        return self.stepper in self._wins

    @property
    def needs_search(self) -> bool:
        """Whether the messages depend on a search, even if the reader has not asked for one."""
        return self.on_fix or (self.should_fail and self.stepper.trace.complete)

    @property
    def is_spoiled(self) -> bool:
        """Whether the search has ended without the win that the unedited code allows."""
        search = self.original.full_search
        has_no_win = search.finished and not search.stopped and search.shortest is None
        return self.should_fail and has_no_win and not self.on_fix

    def record_win(self) -> None:
        """Remember the current schedule if it reaches the goal, so that an undo cannot lose it."""
        if self.stepper.trace.broken is not None:
            self._wins[self.stepper] = self.stepper.trace.schedule

    def switch(self) -> None:
        """Show the other code. The fix replays the reader's attack, unless it has seen it."""
        if self.on_fix or self.fix is None:
            self.stepper = self.original
            return
        self.stepper = self.fix
        attack = self._wins.get(self.original, self.original.trace.schedule)
        if attack != self._attack:
            self._attack, self._replay_error = attack, self.fix.follow(attack)
            self._replayed = self.fix.trace.schedule

    def messages(self) -> list[tuple[str, str]]:
        """Headings and sentences for the status area."""
        stepper = self.stepper
        lines = [self._latest_event(), (page.REACHED, page.score(stepper, "winning"))]
        if stepper.trace.broken is None and stepper.trace.complete:
            again = (
                ""
                if self.on_fix or self.is_spoiled
                else " Undo or restart, and try another schedule."
            )
            lines.append(("Goal not reached:", f"No steps are left.{again}"))
        if self.on_fix and stepper.trace.broken is None:
            lines.append(("Checker:", verdict(stepper)))
        if self.is_spoiled:
            lines.append(("Note:", _SPOILED))
        return lines

    def _latest_event(self) -> tuple[str, str]:
        """What became of the reader's attack if it has just been replayed, or the last step."""
        if not (self.on_fix and self._attack and self.stepper.trace.schedule == self._replayed):
            return page.last_step(self.stepper)
        if self._replay_error:
            done, total = len(self._replayed), len(self._attack)
            text = f"It ends after {done} of your {total} steps, because {self._replay_error}."
        elif self.stepper.trace.complete or self.stepper.trace.broken is not None:
            text = "your whole schedule."
        else:
            text = "your whole schedule, but the run has not ended. Choose the next step."
        return "Replayed on the fix:", text


def verdict(stepper: Stepper) -> str:
    """Whether any schedule reaches the goal. It does not reveal the schedule."""
    if stepper.shortest is not None:
        steps = page.count_steps(len(stepper.shortest))
        return f"This code can still be broken, in {steps} from the start. Can you find how?"
    if not stepper.full_search.finished:
        return _progress(stepper)
    if stopped := stepper.full_search.stopped:
        return f"The search stopped at {stopped}, so a winning schedule may still exist."
    if stepper.undecided_reason:
        return (
            f"No winning schedule was found, but that is inconclusive. {stepper.undecided_reason}"
        )
    return (
        f"No schedule reaches the goal ({stepper.bounds}). Not tested: {stepper.bounds.not_tried}."
    )


def hint(stepper: Stepper) -> str:
    """The next step towards the goal, which leaves the rest of the schedule to the reader."""
    if stepper.trace.broken is not None:
        return "You have reached the goal. Undo or restart to look for another way."
    path, stopped = stepper.path_to_violation
    if path:
        first = page.option_label(stepper, path[0])
        return f"The goal is {page.count_steps(len(path))} away. Next, choose {first}."
    if not stepper.searched:
        return _progress(stepper)
    if stepper.shortest is not None and not stopped:
        return "The goal cannot be reached from here. Undo or restart."
    return verdict(stepper)


def counts(stepper: Stepper) -> str:
    """How many schedules there are, and how many of them reach the goal."""
    if not stepper.full_search.finished:
        return _progress(stepper)
    return page.counts(stepper, "reach the goal")


def _progress(stepper: Stepper) -> str:
    return page.progress(stepper, reveal=False)
