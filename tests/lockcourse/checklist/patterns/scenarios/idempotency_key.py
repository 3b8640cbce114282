"""The customer's browser and a webhook both capture one payment."""

from contextlib import suppress

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant, Retry

RECORD_SALE = "INSERT INTO sales VALUES (42)"


def setup(lab):
    lab.sql("CREATE TABLE IF NOT EXISTS sales (order_id BIGINT)")
    lab.sql("DELETE FROM sales")
    lab.state["charges"] = {}


def charge(worker, key, request):
    charges = worker.lab.state["charges"]
    return worker.step(
        f"{request} with key {key}" if key else request,
        lambda: charges.setdefault(key or len(charges), f"charge-{len(charges) + 1}"),
    )


def capture(worker):
    outcome = worker.call(
        "call_once",
        worker.db,
        "capture-order-42",
        "charge 50",
        lambda key, request: charge(worker, key, request),
        lambda result, key, request: worker.sql(RECORD_SALE),
    )
    return [outcome["result"], "first" if outcome["first"] else "duplicate"]


def callbacks(worker):
    """The provider declines the first key, and forgets keys after 3 hours."""

    def send(key, request):
        if key == "charge-42-attempt-1":
            return worker.step(f"{request} with key {key}", lambda: "declined")
        return charge(worker, f"{key} {worker.lab.now // 10800}", request)

    def on_result(result, key, request):
        if result != "declined":
            worker.sql(RECORD_SALE)

    return send, on_result


def pay_until_accepted(worker):
    for _ in range(2):
        key = worker.call("attempt_key", worker.db, "charge-42")
        worker.call("call_once", worker.db, key, "charge 50", *callbacks(worker))


def lose_replies(worker):
    send, on_result = callbacks(worker)

    def time_out(key, request):
        if key == "charge-42":
            send(key, request)
        raise worker.exception("TimeoutError", "The provider timed out.")

    for key in ("charge-42", "refund-7"):
        with suppress(CodeError):
            worker.call("call_once", worker.db, key, "charge 50", time_out, on_result)


def resume_after(seconds):
    def resume(worker):
        worker.lab.advance(seconds)
        send, on_result = callbacks(worker)
        for key, request in worker.call("resume_calls", worker.db, "charge-", send, on_result):
            # A person finds the charge at the provider.
            worker.call("save_result", worker.db, key, request, "charge-1", on_result)

    return resume


def check_then_charge(worker):
    if not worker.sql("SELECT 1 FROM sales WHERE order_id = 42"):
        charge(worker, None, "charge 50")
        worker.sql(RECORD_SALE)


def check_sale(lab):
    charges = len(lab.state["charges"])
    assert charges == 1, f"The customer is charged {charges} times."
    sales = lab.value("SELECT COUNT(*) FROM sales")
    assert sales == 1, f"The sale is recorded {sales} times."
    return "The customer is charged once, and the sale is recorded once."


def check(lab):
    outcome = check_sale(lab)
    results, roles = zip(*lab.results.values(), strict=True)
    assert set(results) == {"charge-1"}, "A caller got the wrong result."
    assert roles.count("first") in ((0, 1) if lab.crashed else (1,)), "One caller must be first."
    return outcome


class Gateway:
    def __init__(self, worker):
        self.worker = worker

    def charge(self, cents, card_token, idempotency_key):
        charge(self.worker, idempotency_key, f"charge {cents}")
        return "paid"


def unpaid_order(lab):
    lab.sql("INSERT INTO orders (id, status, total_cents) VALUES (42, 'pending', 50)")
    lab.state["charges"] = {}


def click_pay(worker):
    """Each click has a card token of its own."""
    return worker.call("charge_order", worker.db, Gateway(worker), 42, f"card-{worker.name}", "7")


def charge_if_unpaid(worker):
    if worker.sql("SELECT status FROM orders WHERE id = 42") == [("pending",)]:
        charge(worker, None, "charge 50")
        worker.sql("UPDATE orders SET status = 'paid' WHERE id = 42")


class TimingOutGateway(Gateway):
    def charge(self, cents, card_token, idempotency_key):
        super().charge(cents, card_token, idempotency_key)
        raise self.worker.exception("TimeoutError", "The provider timed out.")


def pay_and_leave(worker):
    with suppress(CodeError):
        worker.call("charge_order", worker.db, TimingOutGateway(worker), 42, "card", "7")


def settle_by_hand(worker):
    worker.lab.advance(10800)
    for order_id, key, _ in worker.call("resume_charges", worker.db, Gateway(worker)):
        worker.call("settle_charge", worker.db, order_id, key, "paid")


def resume_charges(worker):
    worker.lab.advance(301)
    worker.call("resume_charges", worker.db, Gateway(worker))
    worker.call("mark_seen", worker.db, 42)  # The customer opens the order's page.
    assert worker.call("unseen_order", worker.db, "7", 50) is None, "The customer stays blocked."


def check_order(lab):
    charges = len(lab.state["charges"])
    assert charges == 1, f"The customer is charged {charges} times."
    assert lab.value("SELECT status FROM orders") == "paid", "The order stays unpaid."
    assert set(lab.results.values()) <= {"paid", None}, "A caller got the wrong result."
    return "The customer is charged once, and the order is paid."


class FailingGateway:
    def __init__(self, work):
        self.work = work

    def charge(self, cents, card_token, idempotency_key):
        return self.work()


def send_label(worker, work):
    worker.call("call_once", worker.db, "label-42", "parcel", work, print)


def resume_labels(worker, work=print):
    return worker.call("resume_calls", worker.db, "label-", work, print)


def pay_with(worker, work):
    worker.call("charge_order", worker.db, FailingGateway(work), 42, "card", "7")


def resume_with(worker, work=print):
    return worker.call("resume_charges", worker.db, FailingGateway(work))


RETRIES = [
    Retry(
        send_label, resume_labels, lambda worker: bool(resume_labels(worker)), outlasts_hours=1.5
    ),
    Retry(
        pay_with,
        resume_with,
        lambda worker: bool(resume_with(worker)),
        outlasts_hours=1.5,
        setup=unpaid_order,
        success="paid",
        variant="charge",
    ),
]
CASES = [
    Case(
        "two_captures",
        capture,
        check,
        setup,
        naive=check_then_charge,
        timeline_steps=2,
        symmetric=True,
    ),
    Case("declined_first", pay_until_accepted, check_sale, setup, symmetric=True),
    *(
        Case(
            name,
            lose_replies,
            check_sale,
            setup,
            workers="A",
            finish=resume_after(seconds),
            wrap_in_transaction=False,
        )
        for name, seconds in [("resumed", 301), ("forgotten_key", 10800)]
    ),
    Case(
        "two_clicks",
        click_pay,
        check_order,
        unpaid_order,
        naive=charge_if_unpaid,
        timeline_steps=5,
        symmetric=True,
        variant="charge",
    ),
    *(
        Case(
            name,
            pay_and_leave,
            check_order,
            unpaid_order,
            workers="A",
            finish=finish,
            wrap_in_transaction=False,
            variant="charge",
        )
        for name, finish in [("abandoned_charge", resume_charges), ("old_charge", settle_by_hand)]
    ),
]
MUTANTS = [
    Mutant("laravel", "idempotencyKey: $attempt->id", "idempotencyKey: null"),
    Mutant("django", '["declined", "refunded"]', '["pending"]'),
    Mutant("django", "filter(pk=key, result=None)", "filter(pk=key)"),
    Mutant("python", "send(operation_id, request)", "send(None, request)"),
    Mutant("php", " AND result IS NULL", ""),
    Mutant("laravel", "if ($first &&", "if ("),
    Mutant("laravel", "7200", "18000", case="forgotten_key"),
    Mutant("laravel", "$result === 'declined'", "$result !== null", case="declined_first"),
    Mutant("python", "in due_calls(db, prefix)", "in due_calls(db, '')", case="resumed"),
    Mutant("python", "expired_calls(db, prefix)", "expired_calls(db)", case="forgotten_key"),
    Mutant("php", "expiredCalls($db, $prefix)", "expiredCalls($db)", case="forgotten_key"),
    Mutant("laravel", "expiredCalls($prefix)", "expiredCalls()", case="forgotten_key"),
]
