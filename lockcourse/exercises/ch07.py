"""The grader for chapter 07, Timeouts and idempotency."""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from lockcourse.exercises.databases import Database
from lockcourse.exercises.marking import LEFT_OPEN, Criterion, Mark
from lockcourse.exercises.payment_api import PaymentApi
from lockcourse.exercises.php import DB, PhpSource, Url, WorkerFactory, grade_function
from lockcourse.exercises.queue_jobs import (
    acknowledged_by,
    database_for,
    mark_job,
    no_open_transaction,
)
from lockcourse.exercises.tracking import tracked
from locklab.engine.report import Exploration
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import service

#: A and B are concurrent deliveries of one job. R is its redelivery, and L is a rerun after the
#: provider has forgotten the key. C is another refund for the same order. E arrives early, before
#: its refund has a row.
REFUND_IDS = {"A": 1, "B": 1, "R": 1, "L": 1, "C": 2, "E": 3}
DAY_S = 86_400
START_DELAY_S = {"C": 1, "R": 3_600, "L": 3 * DAY_S}
ORDER_ID = 42
#: With this start, R runs on the next day, so a key that contains the date changes.
BEFORE_MIDNIGHT = "2026-01-01 23:30"


def _refunds(database: Database, lab: Lab, retention_ms: int | None = None) -> None:
    lab.shared.provider = service(keys=True, lookup=True, keeps_ms=retention_ms)
    lab.shared.db = database.declare(
        "CREATE TABLE refunds (id INT PRIMARY KEY, order_id INT, state TEXT)",
        f"INSERT INTO refunds VALUES (1, {ORDER_ID}, 'pending'), (2, {ORDER_ID}, 'pending')",
    )


def _refunded_once(lab: Lab) -> str | None:
    """No refund is paid twice, or reported as done without being paid."""
    requests = [request for request, _ in lab.shared.provider.done()]
    for request in requests:
        if request != "refund 10":
            return f'the provider received "{request}" instead of "refund 10"'
    paid, owed = len(requests), len({REFUND_IDS[worker] for worker in lab.outcome})
    if paid > owed:
        return f"the customer was owed {10 * owed} but received {10 * paid}"
    done = lab.shared.db.execute("SELECT id FROM refunds WHERE state = 'done'").rows
    if len(done) > paid:
        return f"the table shows {10 * len(done)} as refunded, but the customer got {10 * paid}"
    for worker, result in lab.returned.items():
        if result not in ("ack", "requeue"):
            return f'worker {worker} returned {result!r} instead of "ack" or "requeue"'
        if result == "ack" and (REFUND_IDS[worker],) not in done:
            return f"worker {worker} acknowledged a refund whose state is not 'done'"
    return None


def _waits_for_its_row(lab: Lab) -> str | None:
    """A refund without a committed row is neither paid nor acknowledged."""
    if lab.shared.provider.done():
        return "worker E paid a refund that has no committed row, and may still be rolled back"
    result = lab.returned.get("E", "requeue")  # an exception also requeues the job
    if result == "ack":
        return "worker E acknowledged the job, so a refund that commits later will never be paid"
    return None if result == "requeue" else f'worker E returned {result!r} instead of "requeue"'


class _MissingRowCriterion(Criterion):
    """A criterion under which a correct job changes nothing, and may raise an exception."""

    def failure(self, exploration: Exploration) -> Mark | None:
        if not (exploration.counterexample or exploration.stop or exploration.error):
            return None
        mark = super().failure(replace(exploration, raised=Counter()))
        return mark and replace(mark, explains_errors=True)


_EARLY_JOB = (
    "A job can arrive before the transaction that inserts its refund has committed, so worker E "
    "finds no row."
)


@tracked("refund-once")
def refund(job: Callable[[Me, int, int], str] | PhpSource, database: str | None = None) -> Mark:
    """Grade a queue job that pays a refund. An exception or a crash requeues the job.

    In PHP, the job is `refund(PDO $db, string $providerUrl, int $orderId, int $refundId)`.
    """
    db = database_for(job, database)
    provider = Url("provider", PaymentApi())
    return db.with_hint(grade_function(job, partial(_grade, db), "refund", DB, provider))


def _grade(database: Database, job: WorkerFactory) -> Mark:
    workers = {
        name: job(ORDER_ID, refund_id, delay_s=START_DELAY_S.get(name, 0))
        for name, refund_id in REFUND_IDS.items()
    }
    setup = partial(_refunds, database)
    bounds = partial(dict[str, object], setup=setup, pauses=0, check=_refunded_once)
    criteria = [
        Criterion(
            "A job that runs alone must pay the refund and record it.",
            bounds(workers="A", check=[_refunded_once, acknowledged_by("A")]),
        ),
        Criterion(
            "Two different refunds for the same order must both be paid.",
            bounds(workers="AC", check=[_refunded_once, acknowledged_by("AC")]),
        ),
        Criterion(
            "If the worker crashes, the redelivered job (worker R) must leave "
            "the refund paid exactly once.",
            bounds(
                workers="AR",
                faults="A!",
                check=[_refunded_once, acknowledged_by("R")],
                start=BEFORE_MIDNIGHT,
            ),
        ),
        _MissingRowCriterion(_EARLY_JOB, bounds(workers="E", check=_waits_for_its_row)),
        Criterion(
            "After a crash or a timeout, the redelivered job (worker R) must leave "
            "the refund paid exactly once.",
            bounds(workers="AR", faults="A! A? A~", check=[_refunded_once, acknowledged_by("R")]),
        ),
        # R may requeue here, because A's delayed command can acquire a lock just before R does.
        Criterion(
            "A request that timed out can still arrive later. The refund must be paid only once.",
            bounds(workers="AR", faults="A~ A^"),
        ),
        Criterion(
            "A completed job is rerun three days later (worker L), when the provider has "
            "forgotten its key. Check the refund's state before sending.",
            bounds(workers="AL", setup=partial(setup, retention_ms=1_000 * DAY_S)),
        ),
        Criterion(
            "If the provider keeps timing out, the job must be requeued.",
            bounds(workers="A", faults={"~": 10}),
        ),
        Criterion(
            "Concurrent deliveries of the same job must pay only once.",
            bounds(faults="?", pauses=1),
        ),
        Criterion(LEFT_OPEN, bounds(workers="AR", faults="A~", check=no_open_transaction)),
        _MissingRowCriterion(
            f"{_EARLY_JOB} {LEFT_OPEN}", bounds(workers="E", check=no_open_transaction)
        ),
    ]
    return mark_job(
        workers, criteria, "Each refund is paid once, despite duplicate jobs, timeouts and crashes."
    )
