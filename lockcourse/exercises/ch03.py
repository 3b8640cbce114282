"""Grader for chapter 03, Lease expiry."""

import inspect
from collections.abc import Callable

from lockcourse.exercises.marking import Mark, mark_for_non_function
from lockcourse.exercises.running import supervised
from lockcourse.exercises.tracking import tracked

INITIAL_TTL_S = 10
DURATION_S = {"load": 4, "render": 25, "upload": 4}
MAX_TTL_S = {"load": 10, "render": 60, "upload": 10}
MAX_RENEWALS = 100
#: A solved mark points out a lease that outlasts its stage by less than this.
THIN_MARGIN_S = 1


class _Mistake(BaseException):
    """Ends the run with feedback, even if the learner's code catches Exception."""


class Job:
    """A report job that tracks the time left on its lease. One stage may pause past the expiry."""

    def __init__(self, paused_stage: str | None) -> None:
        self.completed: list[str] = []
        #: For each completed stage, the seconds that the lease had left at its end.
        self.margins: dict[str, float] = {}
        self._paused_stage = paused_stage
        self._ttl: float = INITIAL_TTL_S
        self._renewals = 0

    def renew(self, seconds: float) -> bool:
        """Replace the remaining TTL. Return False if the lease has already expired."""
        self._renewals += 1
        if self._renewals > MAX_RENEWALS:
            raise _Mistake(
                "Your function keeps renewing. An expired lease cannot be renewed, "
                "so return False when a renewal fails."
            )
        if not seconds > 0:
            raise _Mistake(f"job.renew({seconds}) would delete the lock. Use a positive TTL.")
        if self._ttl <= 0:
            return False
        self._ttl = seconds
        return True

    def load(self) -> None:
        self._run("load")

    def render(self) -> None:
        self._run("render")

    def upload(self) -> None:
        self._run("upload")

    def _run(self, stage: str) -> None:
        if self._ttl <= 0:
            raise _Mistake(
                f"The lease expired during a pause in {self._paused_stage}(), but your function "
                f"still started {stage}(). Renew first, and return False if that fails."
            )
        if self._ttl <= DURATION_S[stage]:
            raise _Mistake(
                f"{stage}() takes {DURATION_S[stage]} seconds, but the lease has only "
                f"{self._ttl:g} left when it starts."
            )
        if self._ttl > MAX_TTL_S[stage]:
            raise _Mistake(
                f"A crash during {stage}() would block other workers for up to {self._ttl:g} "
                f"seconds, but the limit is {MAX_TTL_S[stage]}. Set a shorter TTL for this stage."
                + _why_the_rule_of_thumb_fails(stage, self._ttl)
            )
        self.margins[stage] = self._ttl - DURATION_S[stage]
        self._ttl = 0 if stage == self._paused_stage else self._ttl - DURATION_S[stage]
        self.completed.append(stage)


def _why_the_rule_of_thumb_fails(stage: str, ttl: float) -> str:
    """Answer a learner who chose about three times the stage's duration, as the chapter advises."""
    duration, limit = DURATION_S[stage], MAX_TTL_S[stage]
    if ttl > 4 * duration:
        return ""
    return (
        f"\nA TTL of three times the work ({3 * duration} seconds) is a good default, but here it "
        "conflicts with the wait that the shop can accept after a crash. The stage cannot be "
        f"split, so use the largest TTL that the limit allows. {limit} seconds still leave "
        f"{limit - duration} for a slow run."
    )


def _thin_margin_warning(margins: dict[str, float]) -> str:
    stage = min(margins, key=margins.__getitem__)
    if margins[stage] >= THIN_MARGIN_S:
        return ""
    return (
        f"\nHowever, the lease has only {margins[stage]:.3g} seconds to spare in {stage}(), so a "
        f"slightly slower run would lose it. In production, use the {MAX_TTL_S[stage]} seconds "
        "that the limit allows."
    )


@tracked("renew-lease")
def renew_between_stages(build_report: Callable[[Job], object]) -> Mark:
    """Run the report normally, then with a pause in each stage that has a successor."""
    if refused := mark_for_non_function(build_report):
        return refused
    if inspect.isgeneratorfunction(build_report):
        return Mark(False, "Your function contains yield, so its body never runs. Use return.")
    return supervised(lambda: _grade(build_report), "Your function")


def _grade(build_report: Callable[[Job], object]) -> Mark:
    warning = ""
    for paused_stage in (None, "load", "render"):
        job = Job(paused_stage)
        try:
            result = build_report(job)
        except _Mistake as mistake:
            return Mark(False, str(mistake))
        if paused_stage is None and (job.completed != list(DURATION_S) or not result):
            return Mark(
                False, "A normal run must call load(), render() and upload(), then return True."
            )
        if paused_stage and result:
            return Mark(
                False,
                f"The lease expired during {paused_stage}(), but your function reported success. "
                "Return False when a renewal fails.",
            )
        if paused_stage is None:
            warning = _thin_margin_warning(job.margins)
    return Mark(
        True,
        "The lease covers every stage, a crash frees the lock in time, "
        f"and the job stops when a renewal fails.{warning}",
    )
