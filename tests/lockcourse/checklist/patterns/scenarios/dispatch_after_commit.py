"""Worker A places an order, and worker B consumes its job."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

FIND_ORDER = "SELECT details FROM orders WHERE id = 1"


def dispatch(worker):
    worker.step("dispatch the job", lambda: worker.lab.state.update(queued=True))
    return True


def has_job(worker):
    return worker.step("poll the queue", lambda: worker.lab.state.get("queued", False))


def handle(worker):
    """Return whether the message is acknowledged."""
    try:
        worker.call(
            "handle_order_message", worker.db, 1, lambda key, item: worker.effect(f"ship {item}")
        )
    except CodeError as error:
        if "was not found" not in error.message:
            raise
        return False
    return True


def consume(worker):
    if not has_job(worker):
        return
    if handle(worker):
        worker.lab.state["queued"] = False
    else:
        worker.lab.state["requeued"] = True


def work(worker):
    if worker.name == "B":
        consume(worker)
    elif not (worker.lab.crashed and worker.sql(FIND_ORDER)):  # A retry skips a saved order.
        worker.call("place_order", worker.db, 1, "a book", lambda *_: dispatch(worker))


def dispatch_before_commit(worker):
    if worker.name == "A":
        worker.sql("BEGIN")
        worker.sql("INSERT INTO orders (id, details) VALUES (1, 'a book')")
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


def deliver_webhook(worker):
    """The provider delivers the event again until it is acknowledged."""
    if not worker.lab.state.get("acknowledged"):
        worker.lab.state["acknowledged"] = handle(worker)


def order_or_webhook(worker):
    return deliver_webhook(worker) if worker.name == "B" else work(worker)


def check_webhook(lab):
    assert lab.effects, "The early event is acknowledged, so the order is never shipped."
    return "The early event fails, and its redelivery finds the order."


CASES = [
    Case(
        "fast_consumer", work, check, naive=dispatch_before_commit, timeline_steps=4, finish=consume
    ),
    Case("early_webhook", order_or_webhook, check_webhook, finish=deliver_webhook),
]
MUTANTS = [
    # Also dispatch inside the transaction.
    Mutant("python", "# Make the order's other changes here.", "dispatch(order_id)"),
    # Also dispatch before the transaction.
    Mutant("php", "transaction($db, f", "$dispatch($orderId); transaction($db, f"),
    Mutant("laravel", "DB::transaction(f", "Http::post('https://a.test'); DB::transaction(f"),
    # Acknowledge an event whose row is missing.
    Mutant(
        "php",
        "if ($order === null) {",
        "if ($order === null) { return;",
        "mysql",
        case="early_webhook",
    ),
    Mutant("django", "# Make the order", "requests.post(settings.PROVIDER_URL, timeout=1) #"),
]
