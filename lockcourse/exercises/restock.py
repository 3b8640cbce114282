"""The grader for chapter 06's former exercise, which readers' older copies still call."""

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from redis import RedisError

from lockcourse.exercises.databases import Database
from lockcourse.exercises.marking import LEFT_OPEN, Criterion, Mark
from lockcourse.exercises.php import DB, REDIS, PhpSource, WorkerFactory, grade_function
from lockcourse.exercises.php_worker import PHP_CODE
from lockcourse.exercises.queue_jobs import database_for, mark_job, no_open_transaction
from lockcourse.exercises.tracking import tracked
from lockcourse.locks import COMPARE_AND_DELETE
from locklab.engine.invariants.builtin import Invariant
from locklab.engine.model.transitions import Transition, renewed_keys
from locklab.engine.runtime.handles import Lab, Me

STOCK = 5
MIN_TTL_S, MAX_TTL_S = 1, 60
CHECKOUT, CHECKOUT_KEY = "S", "lock:stock:1"
CHECKOUT_HOLD_S = 120


def _products(database: Database, lab: Lab) -> None:
    lab.shared.db = database.declare(
        "CREATE TABLE products (id INT PRIMARY KEY, stock INT)",
        f"INSERT INTO products VALUES (1, {STOCK}), (2, {STOCK})",
    )


def _product_of(worker: str) -> int:
    """Workers A and B compete for product 1, and C has product 2 to itself."""
    return 2 if worker == "C" else 1


def _slow_checkout(me: Me) -> bool:
    """Sell product 1, holding a valid lease for longer than any reasonable retry budget."""
    db, token = me.shared.db, me.token()
    if not me.redis.set(CHECKOUT_KEY, token, nx=True, ex=2 * CHECKOUT_HOLD_S):
        return False
    stock = db.execute("SELECT stock FROM products WHERE id = 1").rows[0][0]
    me.sleep(CHECKOUT_HOLD_S)
    db.execute("UPDATE products SET stock = ? WHERE id = 1", stock - 1)
    with suppress(RedisError):  # the sale stands
        me.redis.eval(COMPARE_AND_DELETE, 1, CHECKOUT_KEY, token)
    return True


def _stock_adds_up(lab: Lab) -> str | None:
    """Each acknowledged job adds one item, and no other job does."""
    for worker, result in lab.returned.items():
        if worker != CHECKOUT and result not in ("ack", "requeue"):
            return f'worker {worker} returned {result!r} instead of "ack" or "requeue"'
    acknowledged = [_product_of(name) for name, result in lab.returned.items() if result == "ack"]
    stock = dict(lab.shared.db.execute("SELECT id, stock FROM products").rows)
    for product in (1, 2):
        expected = STOCK + acknowledged.count(product)
        if product == 1 and lab.returned.get(CHECKOUT):
            expected -= 1
        if stock.get(product) != expected:
            return (
                f"product {product} should have a stock of {expected}, "
                f"but it has {stock.get(product)}"
            )
    return None


def _finishes_at_once(lab: Lab) -> str | None:
    """Every job completes without waiting and releases its lock."""
    for worker in lab.outcome:
        if lab.returned.get(worker) != "ack":
            return f"worker {worker} did not acknowledge its job"
    if lab.now_ms:
        return "a worker had to wait"
    return "a lock was not released" if lab.redis.keys() else None


def _track_locks(rule: Invariant, owners: Any, step: Transition) -> tuple[Any, str | None]:
    worker = step.move.worker
    for name, owner in owners:
        if name not in step.after and worker not in (None, owner):
            return owners, f"worker {worker} deleted a lock held by worker {owner}"
        if name in renewed_keys(step) and worker != owner:
            return owners, f"worker {worker} changed the TTL of a lock held by worker {owner}"
    locks = {name: key for name, key in step.after.items() if not key.row}
    for name, key in locks.items():
        ttl_s = ((key.expires_at_ms or 0) - step.at_ms) / 1_000
        if name not in step.before and not MIN_TTL_S <= ttl_s <= MAX_TTL_S:
            return owners, f"{name} needs a TTL of {MIN_TTL_S} to {MAX_TTL_S} seconds"
    return frozenset((name, dict(owners).get(name, worker)) for name in locks), None


_valid_locks = Invariant("A lock has a TTL, and only its owner releases it", _track_locks)


@tracked("restock")
def restock(job: Callable[[Me, int], str] | PhpSource, database: str | None = None) -> Mark:
    """Grade a queue job that adds one item to a product's stock. An exception requeues the job.

    In PHP, the job is `restock(PDO $db, Redis $redis, int $productId)`. It may call chapter 02's
    `acquireLock()` and `releaseLock()` without defining them.
    """
    db = database_for(job, database)
    helpers = [PHP_CODE / "lock.php"]
    mark = grade_function(job, partial(_grade, db), "restock", DB, REDIS, helpers=helpers)
    return db.with_hint(mark)


def _grade(database: Database, job: WorkerFactory) -> Mark:
    workers = {name: job(_product_of(name)) for name in "ABC"} | {CHECKOUT: _slow_checkout}
    setup = partial(_products, database)
    bounds = partial(dict[str, object], setup=setup, pauses=0, check=_stock_adds_up)
    uncontended = [_stock_adds_up, _finishes_at_once]
    criteria = [
        Criterion(
            "A job that runs alone must add one item and finish.",
            bounds(workers="A", check=uncontended),
        ),
        Criterion(
            "Two jobs for the same product leave the wrong stock. "
            "What does your job do when the lock is busy?",
            bounds(),
        ),
        Criterion(
            "Jobs for different products must not block each other.",
            bounds(workers="AC", check=uncontended),
        ),
        Criterion(
            "The lock is unsafe. Use this chapter's acquire() and release(), "
            "or acquireLock() and releaseLock() in PHP.",
            bounds(check=_valid_locks, pauses=1),
        ),
        Criterion("The stock is wrong when Redis is unavailable.", bounds(faults="d")),
        Criterion(
            f"A slow checkout (worker {CHECKOUT}) holds {CHECKOUT_KEY}. Your job must hold "
            'the same key until its change is committed, and return "requeue" if it stays busy.',
            bounds(workers="A" + CHECKOUT),
            unbounded_retry_feedback=(
                'Your job waits too long for a busy lock. Return "requeue" instead.'
            ),
        ),
        Criterion(
            f"Redis becomes unavailable while a checkout (worker {CHECKOUT}) holds the lock. "
            "The checkout overwrites even an atomic UPDATE, so your job must fail closed.",
            bounds(workers="A" + CHECKOUT, faults="d"),
        ),
        Criterion(
            "A job must not be acknowledged if its update did not reach the database.",
            bounds(workers="A", faults="~"),
        ),
        Criterion(LEFT_OPEN, bounds(check=no_open_transaction, faults="d")),
    ]
    return mark_job(
        workers,
        criteria,
        "Products do not block each other, and a busy or unavailable lock loses no job, "
        "as long as each job finishes within its lease.",
    )
