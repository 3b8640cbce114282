"""A customer sees an error and places a new order. The advice must not charge both."""

from contextlib import suppress
from pathlib import Path

import pytest

from lockcourse.checklist.code.folders import DATABASES, LANGUAGES
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.pull_requests import pull_requests
from tests.lockcourse.checklist.patterns.harness.catalogue import in_each_language
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import sweep
from tests.lockcourse.checklist.patterns.harness.worker import Worker
from tests.lockcourse.checklist.pull_requests.application import Application, on_each
from tests.lockcourse.checklist.recipes.stacks import on_one_of
from tests.lockcourse.checklist.recipes.test_checkouts import shown_code, view_of
from tests.lockcourse.checklist.test_comments import prose

MINUTE, HOUR, DAY = 60, 3600, 86400

on_every_stack = pytest.mark.parametrize(
    "framework, database",
    [
        pytest.param(*one, marks=in_each_language(*one))
        for one in ((language, database) for language in LANGUAGES for database in DATABASES)
    ],
)


class Shop:
    """A checkout that calls `charge_order()`, and a provider that charges once for each key."""

    def __init__(self, worker: Worker) -> None:
        self.worker, self.last_order, self.fault = worker, 0, ""
        self.charges: set[str] = set()
        self.last_key = ""

    def charge(self, cents: int, card_token: str, idempotency_key: str) -> str:
        fault, self.fault, self.last_key = self.fault, "", idempotency_key
        if fault == "decline":
            return "declined"
        if fault == "3-D Secure":
            return "pending"
        if fault != "lost request":
            self.charges.add(idempotency_key)
        if fault:
            raise CodeError("RuntimeException", "Timed out")
        return "paid"

    def call(self, function: str, *arguments: object) -> object:
        return self.worker.call(function, self.worker.db, *arguments)

    def pay(self, order: int, customer: str | None = "ana") -> object:
        try:
            return self.call("charge_order", self, order, "card", customer)
        except CodeError as error:
            if "Timed out" not in error.message:
                raise
            return "error"

    def order(self, fault: str = "", customer: str | None = "ana", cents: int = 50) -> object:
        self.fault = fault
        self.last_order += 1
        self.worker.lab.sql(f"INSERT INTO orders VALUES ({self.last_order}, 'pending', {cents})")
        return self.pay(self.last_order, customer)

    def wait(self, seconds: int) -> None:
        self.worker.lab.advance(seconds)
        self.call("resume_charges", self)


def at_once(shop: Shop) -> None:
    assert [shop.order("lost request"), shop.order()] == ["error", "ordered_before"]
    assert shop.call("unseen_order", "ana", 50) == 1
    shop.wait(5 * MINUTE)
    assert len(shop.charges) == 1


def after_an_abandoned_3d_secure_page(shop: Shop) -> None:
    assert shop.order("3-D Secure") == "pending"
    shop.worker.lab.advance(2 * HOUR - MINUTE)
    assert shop.order() == "ordered_before"
    shop.wait(2 * MINUTE)
    assert shop.pay(2) == "paid"
    assert len(shop.charges) == 1


def after_the_scheduler_has_charged(shop: Shop) -> None:
    shop.order("lost request")
    shop.call("mark_seen", 1)  # The order's page does not show it as paid yet.
    shop.wait(5 * MINUTE)
    shop.wait(5 * MINUTE)
    assert [shop.order(), shop.pay(2), shop.order()] == ["ordered_before"] * 3
    assert len(shop.charges) == 1
    shop.call("mark_seen", 1)
    assert shop.order() == "paid"


def before_a_delayed_request_arrives(shop: Shop) -> None:
    shop.order("lost request")
    delayed, shop.fault = shop.last_key, "lost request"
    shop.wait(5 * MINUTE)
    assert shop.order() == "ordered_before"
    shop.charges.add(delayed)
    shop.wait(10 * MINUTE)
    assert shop.order() == "ordered_before"
    assert len(shop.charges) == 1
    assert shop.worker.lab.sql("SELECT id FROM orders WHERE status = 'paid'") == [(1,)]


def as_another_purchase(shop: Shop) -> None:
    assert [shop.order("decline"), shop.order(), shop.order()] == ["declined", "paid", "paid"]
    for customer in ("ana", None, ""):
        assert shop.order("lost request", customer) == "error"
    assert shop.order(cents=70) == "paid"
    for customer in ("ben", None, ""):  # Automatic payments, and guests without an ID
        assert shop.order(customer=customer) == "paid"


def after_a_retry_has_shown_the_success(shop: Shop) -> None:
    shop.order("lost reply")
    shop.wait(5 * MINUTE)
    assert [shop.pay(1), shop.order()] == ["paid", "paid"]


def and_goes_back_to_the_refused_order(shop: Shop) -> None:
    shop.order("lost reply")
    shop.wait(5 * MINUTE)
    assert shop.order() == "ordered_before"
    shop.worker.lab.sql("UPDATE orders SET status = 'cancelled' WHERE id = 2")
    shop.call("mark_seen", shop.call("unseen_order", "ana", 50))
    assert [shop.pay(2), len(shop.charges)] == ["not_charged", 1]


def after_the_shop_has_cancelled(shop: Shop) -> None:
    shop.order("lost reply")
    shop.wait(5 * MINUTE)
    shop.worker.lab.sql("UPDATE orders SET status = 'cancelled'")
    shop.call("mark_seen", 1)
    assert shop.order() == "paid"


def after_three_days(shop: Shop) -> None:
    shop.order("lost request")
    shop.wait(5 * MINUTE)
    shop.wait(3 * DAY - 6 * MINUTE)
    assert shop.order() == "ordered_before"
    shop.wait(2 * MINUTE)
    assert shop.order() == "paid"


STORIES = [
    at_once,
    after_an_abandoned_3d_secure_page,
    after_the_scheduler_has_charged,
    before_a_delayed_request_arrives,
    as_another_purchase,
    after_a_retry_has_shown_the_success,
    and_goes_back_to_the_refused_order,
    after_the_shop_has_cancelled,
    after_three_days,
]


def open_lab(pattern: str, variant: str, framework: str, database: str) -> Lab:
    options = {"workers": "A", "variant": variant, "wrap_in_transaction": False}
    return Lab(pattern, Case("again", print, lambda lab: "", **options), framework, database)


@on_every_stack
def test_with_a_key_only_a_repeat_of_an_unseen_order_is_refused(
    framework: str, database: str
) -> None:
    with open_lab("idempotency_key", "charge", framework, database) as lab:
        for story in STORIES:
            lab.run(lambda worker, story=story: story(Shop(worker)))


@pytest.mark.parametrize("framework", LANGUAGES)
def test_the_listing_says_what_to_do_with_a_refused_or_cancelled_order(framework: str) -> None:
    code = render("idempotency_key", framework, "mysql", "charge")
    assert "you must cancel this order" in prose(code.excerpt)
    assert "after you cancel, refund or delete" in prose(code.source)


@pytest.mark.slow
@on_one_of()
def test_two_new_orders_are_refused_while_the_scheduler_charges_the_first(
    framework: str, database: str
) -> None:
    def setup(lab: Lab) -> None:
        lab.sql("INSERT INTO orders VALUES (1, 'pending', 50), (2, 'pending', 50)")
        lab.sql("INSERT INTO orders VALUES (3, 'pending', 50)")
        lab.sql(
            "INSERT INTO charge_attempts (id, order_id, cents, card_token, status, unseen_by,"
            f" created_at) VALUES ('key', 1, 50, 'card', 'pending', 'ana', {int(lab.now) - 300})"
        )

    def work(worker: Worker) -> object:
        shop = Shop(worker)
        return shop.wait(0) if worker.name == "A" else shop.pay({"B": 2, "C": 3}[worker.name])

    def check(lab: Lab) -> str:
        assert lab.sql("SELECT order_id, status FROM charge_attempts") == [(1, "paid")]
        return "Only the first order is charged."

    case = Case("race", work, check, setup, workers="ABC", variant="charge")
    with Lab("idempotency_key", case, framework, database) as lab:
        sweep(lab, work, ["switch", "alternate"], False)


@on_each()
def test_the_pull_request_refuses_only_a_repeat_of_an_unseen_order(
    tmp_path: Path, database: str
) -> None:
    stories = Path(__file__).with_name("ordering_again.php")
    Application(tmp_path, "charged-twice").run(f"require '{stories}';", database)


@on_each()
def test_back_does_not_charge_an_order_that_the_pull_request_refused(
    tmp_path: Path, database: str
) -> None:
    """Follows the comment with soft deletes, which the route's binding then refuses."""
    application = Application(tmp_path, "charged-twice")
    comment = "// You must cancel $order here"
    application.replace("app/Services/PaymentService.php", comment, f"$order->delete(); {comment}")
    soft_deletes = r"use \Illuminate\Database\Eloquent\SoftDeletes;"
    application.replace("app/Models/Order.php", "Model\n{", f"Model {{ {soft_deletes}")
    migration = "database/migrations/2025_01_02_000000_create_shop_tables.php"
    application.replace(migration, "$orders->id();", "$orders->id(); $orders->softDeletes();")
    stories = Path(__file__).with_name("ordering_again.php")
    application.run(f"const CANCELS = true; require '{stories}';", database)


def test_the_pull_request_says_when_to_cancel_an_order_and_to_mark_it_as_seen() -> None:
    change = pull_requests()["charged-twice"]
    assert "after you cancel, refund or delete" in prose(change.diff)
    view = view_of("charged_twice", "laravel", provider="key", identity="yes")
    [step] = [step for step in view["lead"]["steps"] if "markSeen()" in step]
    assert "order's page" in step and "cancel" in step
    assert any(step.startswith("Cancel an order that is refused") for step in view["lead"]["steps"])


class ProviderWithLookup:
    """Loses each request, unless the test adds it to `charges`."""

    def __init__(self) -> None:
        self.sent: list[str] = []
        self.charges: set[str] = set()

    def send(self, reference: str, payload: str) -> str:
        self.sent.append(reference)
        raise CodeError("RuntimeException", "Timed out")

    def look_up(self, reference: str) -> str:
        return "done" if reference in self.charges else "missing"


@on_every_stack
def test_with_a_lookup_the_scheduler_settles_a_charge_and_never_sends_it(
    framework: str, database: str
) -> None:
    main = view_of("charged_twice", framework, database, provider="lookup", identity="yes")
    provider, results = ProviderWithLookup(), {}

    def save(outcome: str, reference: str, payload: str) -> None:
        results[reference] = outcome

    def steps(worker: Worker) -> None:
        def click(reference: str) -> None:
            worker.call("record_request", worker.db, reference, "50")
            with suppress(CodeError):
                worker.call("send_or_reconcile", worker.db, reference, provider, save)

        def wait(seconds: int) -> list[str]:
            worker.lab.advance(seconds)
            return sorted(worker.call("resume_requests", worker.db, "c-", provider, save))

        worker.call("record_request", worker.db, "c-crashed", "50")
        for reference in ("c-lost", "c-lost", "c-delayed"):
            click(reference)
        assert wait(5 * MINUTE) == ["c-crashed", "c-delayed", "c-lost"]
        provider.charges.add("c-delayed")
        assert wait(HOUR) == ["c-crashed"]
        click("c-forgotten")
        assert wait(3 * DAY) == ["c-crashed", "c-forgotten"]

    with open_lab("reconciliation", main["parts"][0]["variant"], framework, database) as lab:
        lab.run(steps)
    assert provider.sent == ["c-lost", "c-delayed", "c-forgotten"]
    assert results == {"c-lost": "rejected", "c-delayed": "done"}


@pytest.mark.parametrize("identity", ["yes", "no"])
def test_without_a_key_or_a_lookup_no_scheduler_sends_a_charge(identity: str) -> None:
    charge = view_of("charged_twice", "django", provider="neither", identity=identity)
    assert "def claim_and_send(" in shown_code(charge)
    cart = view_of("cart_ordered_twice", "django", effects="charge_without_key", identity=identity)
    for view in (charge, cart):
        companions = [one["text"] for one in view["lead"]["companions"]]
        advice = str([view["steps"], companions, view["lead"]["watch"]])
        assert "stalled_deliveries" in advice and "resume_deliveries" not in advice
