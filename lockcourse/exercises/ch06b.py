"""The grader for chapter 06b: a job that every server schedules must send each summary once.

Sending appends to a Redis list, so it is a step that the invariant and the timeline can see.
"""

from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple

from lockcourse.exercises.marking import Criterion, Mark
from lockcourse.exercises.php import REDIS, PhpSource, WorkerFactory, grade_function
from lockcourse.exercises.php_worker import PHP_CODE
from lockcourse.exercises.queue_jobs import mark_job
from lockcourse.exercises.tracking import tracked
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.model.timestamps import EPOCH_S
from locklab.engine.model.transitions import Transition
from locklab.engine.runtime.handles import Lab, Me

Job = Callable[[Me, int, int, Callable[[], None]], object]

HOUR_S = 3_600
MAX_DELAY_S, MAX_TTL_S = 3 * HOUR_S, 7 * 24 * HOUR_S
EMAILS = "emails"


class _Copy(NamedTuple):
    """One copy of the job. `hour` counts from the start of the virtual clock, which is midnight."""

    shop: int = 1
    hour: int = 0
    delay_s: int = 0

    @property
    def summary(self) -> str:
        return f"shop {self.shop}, day {1 + self.hour // 24}, {self.hour % 24:02}:00"


_COPIES = {
    "A": _Copy(),
    "B": _Copy(),
    "C": _Copy(delay_s=1),
    "L": _Copy(delay_s=MAX_DELAY_S - 1),
    "S": _Copy(shop=2),
    "N": _Copy(hour=1),
    "O": _Copy(delay_s=HOUR_S),
    "P": _Copy(hour=12),
    "Q": _Copy(hour=24),
    "W": _Copy(hour=40 * 24 + 13),
}


def _run(job: Job, me: Me, shop_id: int, scheduled_at: int, summary: str) -> None:
    def send() -> None:
        me.redis.rpush(EMAILS, summary)

    job(me, shop_id, scheduled_at, send)


def _all_sent(lab: Lab) -> str | None:
    """Every scheduled summary is sent."""
    sent = lab.redis.lrange(EMAILS, 0, -1)
    for worker in lab.outcome:
        if (summary := _COPIES[worker].summary) not in sent:
            return f"the summary for {summary} was never sent"
    return None


def _track_emails(rule: Invariant, sent: frozenset[str], step: Transition) -> Any:
    if not step.move.worker or step.before.get(EMAILS) == step.after.get(EMAILS):
        return sent, None
    copy = _COPIES[step.move.worker]
    # A pause can outlast any TTL, but the task promises a limit.
    is_in_time = step.at_ms < 1_000 * (copy.hour * HOUR_S + MAX_DELAY_S)
    if copy.summary in sent and is_in_time:
        return sent, f"the summary for {copy.summary} was sent twice"
    return sent | {copy.summary}, None


_sent_once = Invariant("No summary is sent twice", _track_emails)


def _keys_expire(lab: Lab) -> str | None:
    """Every key expires within a week."""
    for key in sorted(set(lab.redis.keys()) - {EMAILS}):
        if (ttl_s := lab.redis.ttl(key)) < 0:
            return f"{key} never expires"
        if ttl_s > MAX_TTL_S:
            return f"{key} has a TTL of {ttl_s:,} seconds"
    return None


def _track_renewals(rule: Invariant, renewed: frozenset[str], step: Transition) -> Any:
    """Find a key that A creates, N renews an hour later, and W still uses weeks later."""
    if step.move.worker == "N":
        renewed |= {
            name
            for name, key in step.before.items()
            if name in step.after and step.after[name].expires_at_ms != key.expires_at_ms
        }
    if step.move.worker == "W" and (reused := renewed.intersection(step.after)):
        return renewed, f"every hour's job renews {min(reused)}, so it never expires"
    return renewed, None


_not_renewed_forever = Invariant("No key is renewed forever", _track_renewals)


@tracked("hourly-summary")
def hourly_summary(job: Job | PhpSource) -> Mark:
    """Grade `job(me, shop_id, scheduled_at, send)`, whose return value is ignored.

    In PHP, it is `hourlySummary(Redis $redis, int $shopId, int $scheduledAt, callable $send)`,
    and may call chapter 02's `acquireLock()` and `releaseLock()` without defining them.
    """
    answer = partial(_run, job) if callable(job) else job
    helpers = [PHP_CODE / "lock.php", PHP_CODE / "summary.php"]
    return grade_function(answer, _grade, "labkitSummary", REDIS, helpers=helpers)


def _grade(job: WorkerFactory) -> Mark:
    workers = {
        name: job(
            copy.shop,
            EPOCH_S + copy.hour * HOUR_S,
            copy.summary,
            delay_s=copy.hour * HOUR_S + copy.delay_s,
        )
        for name, copy in _COPIES.items()
    }
    bounds = partial(dict[str, object], pauses=0, check=[_sent_once, _all_sent])
    criteria = [
        Criterion("A job that runs alone must call send() once.", bounds(workers="A")),
        Criterion(
            "Worker C starts a second after A has finished. What tells C that the work is done?",
            bounds(workers="AC"),
        ),
        Criterion(
            "Two copies start together. Check and claim the run in one command, before you send.",
            bounds(workers="AB"),
        ),
        Criterion("Worker S is for another shop, which needs its own key.", bounds(workers="AS")),
        Criterion(
            "Workers N, P and Q are scheduled 1, 12 and 24 hours after A. "
            "An earlier run must not block them.",
            bounds(workers="ANPQ"),
        ),
        Criterion(
            "Worker L is a copy of A's job that waited in the queue for almost three hours. "
            "Does it use the same key as A, and does that key still exist?",
            bounds(workers="ANL"),
        ),
        Criterion(
            "Worker L is late, but no other copy has sent its summary.", bounds(workers="NL")
        ),
        Criterion(
            "Worker O is an hour late, so it starts together with the next hour's job, N. "
            "Each must send its own summary.",
            bounds(workers="NO"),
        ),
        Criterion(
            "A worker pauses or crashes. Claim the run in one command before you send, "
            "with a TTL that covers the latest copy.",
            bounds(workers="AB", check=_sent_once, pauses=1, faults="!"),
        ),
        Criterion(
            "Every key must expire within a week, even if its worker crashes.",
            bounds(workers="A", check=_keys_expire, faults="!"),
        ),
        Criterion(
            "Every key must expire within a week. Put the scheduled time into its name.",
            bounds(workers="ANW", check=_not_renewed_forever),
        ),
    ]
    return mark_job(
        workers,
        criteria,
        "Each shop gets one summary for each hour, even if a copy of the job is late. "
        "A crash can still lose a summary, and a failover can repeat one.",
    )
