"""Grader for chapter 03, Lease expiry."""

from __future__ import annotations

from collections.abc import Callable

from lockcourse.exercises.marking import Mark

INITIAL_TTL_S = 10
DURATION_S = {"load": 4, "render": 25, "upload": 4}
MAX_TTL_S = {"load": 10, "render": 60, "upload": 10}
MAX_RENEWALS = 100


class _Mistake(BaseException):
    """Ends the run with feedback, even if the learner's code catches Exception."""


class Job:
    """A report job that tracks the time left on its lease. One stage may pause past the expiry."""

    def __init__(self, paused_stage: str | None) -> None:
        self.completed: list[str] = []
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
                f"{self._ttl:g} left when it starts. Renew it for longer than the stage takes."
            )
        if self._ttl > MAX_TTL_S[stage]:
            raise _Mistake(
                f"A crash during {stage}() would block other workers for up to {self._ttl:g} "
                f"seconds, but the limit is {MAX_TTL_S[stage]}. Set a shorter TTL for this stage."
            )
        self._ttl = 0 if stage == self._paused_stage else self._ttl - DURATION_S[stage]
        self.completed.append(stage)


def renew_between_stages(build_report: Callable[[Job], object]) -> Mark:
    """Run the report normally, then with a pause in each stage that has a successor."""
    for paused_stage in (None, "load", "render"):
        job = Job(paused_stage)
        try:
            result = build_report(job)
        except _Mistake as mistake:
            return Mark(False, str(mistake))
        except Exception as error:
            return Mark(False, f"Your function raised {type(error).__name__}: {error}")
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
    return Mark(
        True,
        "The lease covers every stage, a crash frees the lock in time, "
        "and the job stops when a renewal fails.",
    )
