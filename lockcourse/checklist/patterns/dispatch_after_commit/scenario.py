"""Worker A places an order, and worker B consumes its job."""

from lockcourse.checklist.code.scenario import Case, Mutant

FIND_ORDER = "SELECT details FROM orders WHERE id = 1"


def dispatch(worker):
    worker.step("dispatch the job", lambda: worker.lab.state.update(queued=True))


def has_job(worker):
    return worker.step("poll the queue", lambda: worker.lab.state.get("queued", False))


def consume(worker):
    if not has_job(worker):
        return
    status = worker.call(
        "handle_order_job", worker.db, 1, 1, lambda key, details: worker.effect(f"ship {details}")
    )
    worker.lab.state["queued"] = status == "requeue"
    if status == "requeue":
        worker.lab.state["requeued"] = True


def work(worker):
    if worker.name == "B":
        consume(worker)
    elif not (worker.lab.crashed and worker.sql(FIND_ORDER)):  # A retry skips a saved order.
        worker.call("place_order", worker.db, 1, "a book", lambda key: dispatch(worker))


def dispatch_before_commit(worker):
    if worker.name == "A":
        worker.sql("BEGIN")
        worker.sql("INSERT INTO orders VALUES (1, 'a book')")
        dispatch(worker)
        worker.sql("COMMIT")
    elif has_job(worker):
        if worker.sql(FIND_ORDER):
            worker.effect("ship a book")
        worker.step("acknowledge the job", lambda: worker.lab.state.update(queued=False))


def check(lab):
    """Describe an accepted outcome or a known limitation. A violation fails an assertion."""
    if lab.crashed and "queued" not in lab.state:
        return "The crash between the commit and the dispatch loses the job."
    assert not lab.state.get("requeued"), "The job is dispatched before its order is visible."
    assert lab.effects, "The job finds no order and is acknowledged, so nothing is shipped."
    assert lab.effects == ["ship a book"], "The order is shipped twice."
    return "The job finds the committed order and ships it."


CASES = [
    Case(
        "fast_consumer", work, check, naive=dispatch_before_commit, timeline_steps=4, finish=consume
    )
]
MUTANTS = [
    # Move the dispatch into the transaction.
    Mutant("python", "    dispatch(order_id)", "        dispatch(order_id)"),
    # Also dispatch before the transaction.
    Mutant("php", "    transaction($db, f", "    $dispatch($orderId); transaction($db, f"),
]
