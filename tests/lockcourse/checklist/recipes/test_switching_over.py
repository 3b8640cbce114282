"""The steps about what the reader's old code leaves behind: open checkouts and a busy flag."""

import json
import re
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import fakeredis
import pytest

from lockcourse.checklist.code.folders import base_language
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.scenario import Case, CodeError
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.view.result import result_view
from tests.lockcourse.checklist.patterns.harness.catalogue import requirements, scenario
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation
from tests.lockcourse.checklist.patterns.harness.scheduler import sweep
from tests.tiers import repeat_unless

pytestmark = pytest.mark.slow

on_each_stack = pytest.mark.parametrize(
    "framework, variant",
    [
        pytest.param(
            framework,
            variant,
            marks=requirements(framework, "mysql") + repeat_unless(framework == "laravel"),
        )
        for framework in ("laravel", "symfony", "django")
        for variant in ("order", "")
    ],
)


class Shop:
    """One product, whose older orders are each for two items."""

    def __init__(self, worker: Any, stock: int) -> None:
        self.worker, self.lab = worker, worker.lab
        self.variant = self.lab.case.variant
        self.table = scenario("reservation")["table"](self.lab)
        self.holds = "order_holds" if self.variant else "reservations"
        self.saved: list[str] = []
        self.recipe = ""
        self.lab.sql(f"INSERT INTO {self.table} (id, available) VALUES (1, {stock})")

    @property
    def stock(self) -> int:
        return int(self.lab.value(f"SELECT available FROM {self.table}"))

    @property
    def steps(self) -> str:
        facts = {"framework": self.lab.language, "variant": self.variant, "recipe": self.recipe}
        return " ".join(one.text for one in load_text("reservation").steps if one.applies(facts))

    def adjust(self, units: int) -> None:
        """Change the stock outside the listing, as the reader's own code or staff would."""
        self.lab.sql(f"UPDATE {self.table} SET available = available + {units}")

    def backfill(self, order: str, kind: str, deadline: int | None = None, units: int = 2) -> None:
        """Run the step's SQL, with the status that the steps give to this kind of order."""
        [sql] = re.findall("`(INSERT .*?)`", self.steps)
        [status] = re.findall(
            {
                "paid": r"`(\w+)` only if the old code has already recorded the payment",
                "refunded": r"`(\w+)` if the amount is not subtracted, and the order was refunded",
                "refunded, still subtracted": r"`(\w+)` only if [^.]* or a refund",
                "free": r"`(\w+)` only if [^.]* an order that needs no payment",
                "webhook waiting": r"webhook is waiting, is `(\w+)`",
                "subtracted": r"`(\w+)` if its amount is subtracted",
                "not subtracted": r"otherwise `(\w+)`",
                "finished job": r"`(\w+)` if the work has finished",
                "running job": r"Unfinished work is `(\w+)`",
            }[kind],
            self.steps,
        )
        is_php = base_language(self.lab.language) == "php"
        values = {
            "id": order,
            "quantities": f'{{"1":{units}}}' if is_php else json.dumps([(1, units)]),
            "product_id": 1,
            "quantity": units,
            "status": status,
            "deadline": deadline or int(self.lab.now) + 900,
        }
        self.lab.sql(re.sub(r":(\w+)", lambda match: repr(values[match[1]]), sql))

    def call(self, verb: str, order: str, *arguments: object) -> object:
        if self.variant:
            return self.worker.call(f"{verb}_order", self.worker.db, order, *arguments)
        return self.worker.call(f"{verb}_reservation", self.worker.db, order, 1, *arguments)

    def confirm(self, order: str) -> object:
        return self.call("confirm", order, self.saved.append)

    def expire_all_due(self) -> None:
        """Run the expiry job as if years had passed, by the real clock and by the fake one."""
        self.lab.sql(f"UPDATE {self.holds} SET expires_at = expires_at - 100000000")
        self.worker.call("expire_holds" if self.variant else "expire_reservations", self.worker.db)


def run(steps: Any, stock: int, framework: str, variant: str) -> None:
    def worker(one: Any) -> None:
        steps(Shop(one, stock))

    case = Case("deploy", worker, lambda _: "", workers="A", variant=variant)
    with Lab("reservation", case, framework, "mysql") as lab:
        lab.run()


@on_each_stack
def test_old_code_that_subtracts_at_payment(framework: str, variant: str) -> None:
    def steps(shop: Shop) -> None:
        with pytest.raises(CodeError):
            shop.confirm("first")
        shop.backfill("paid", "paid")
        for order in "first", "second", "abandoned":
            shop.backfill(order, "not subtracted")
        shop.call("release", "abandoned")
        shop.call("release", "paid")
        assert (shop.confirm("paid"), shop.saved, shop.stock) == ("confirmed", [], 2)
        assert [shop.confirm("first"), shop.confirm("second")] == ["confirmed", "refund"]
        assert shop.stock == 0

    run(steps, 2, framework, variant)


@on_each_stack
def test_old_code_that_subtracts_at_checkout(framework: str, variant: str) -> None:
    def steps(shop: Shop) -> None:
        for order in "first", "abandoned":
            shop.backfill(order, "subtracted")
        function, lines = ("reserve_order", [{1: 2}]) if variant else ("reserve", [1, 2])
        assert shop.worker.call(function, shop.worker.db, "first", *lines) == "held"
        assert (shop.confirm("first"), shop.stock) == ("confirmed", 0)
        shop.call("release", "abandoned")
        assert shop.stock == 2

    run(steps, 0, framework, variant)


@on_each_stack
def test_orders_that_are_not_open_checkouts(framework: str, variant: str) -> None:
    def steps(shop: Shop) -> None:
        [far] = re.findall(r"`(\d+)` for an order that is paid later", shop.steps)
        shop.backfill("invoice", "subtracted", int(far))
        shop.backfill("refunded", "refunded")
        shop.backfill("waiting", "webhook waiting")
        shop.backfill("gift", "free")
        assert (shop.confirm("refunded"), shop.saved) == ("refund", [])
        assert (shop.confirm("waiting"), shop.saved) == ("confirmed", ["confirmed"])
        shop.expire_all_due()
        assert shop.stock == 2
        assert (shop.confirm("invoice"), shop.stock) == ("confirmed", 2)

    run(steps, 2, framework, variant)


@on_each_stack
def test_old_code_that_subtracts_at_shipping(framework: str, variant: str) -> None:
    def steps(shop: Shop) -> None:
        kinds = {"paid": "is paid", "subtracted": "will be paid later"}
        [covered] = re.findall("subtract now instead for each unshipped order (.*?),", shop.steps)
        assert shop.steps.index(covered) < shop.steps.index("choose each hold's status")
        for kind, words in kinds.items():
            if words in covered:
                shop.adjust(-2)
            shop.backfill(kind, kind, 9999999999)
        shop.expire_all_due()
        assert [shop.confirm(kind) for kind in kinds] == ["confirmed", "confirmed"]
        assert shop.stock == 1
        assert "Shipping must then subtract nothing" in shop.steps

    run(steps, 5, framework, variant)


@on_each_stack
def test_a_cancelled_order_restocks_once(framework: str, variant: str) -> None:
    def steps(shop: Shop) -> None:
        [restocked] = re.findall(r"if the hold is `(\w+)` after any release", shop.steps)

        def restock_if(status: object) -> None:
            if status == restocked:
                shop.adjust(2)

        for kind in "paid", "refunded, still subtracted", "webhook waiting":
            before = shop.stock
            shop.backfill(kind, kind)
            shop.call("release", kind)
            restock_if(shop.lab.value(f"SELECT status FROM {shop.holds} WHERE id = '{kind}'"))
            assert shop.stock == before + 2
        shop.confirm("webhook waiting")
        if "in your callback if a payment confirms cancelled units" in shop.steps:
            restock_if(*shop.saved)
        shop.expire_all_due()
        assert shop.stock == 6

    run(steps, 0, framework, variant)


@on_each_stack
def test_the_empty_hold_of_a_cancelled_order_still_reports_a_payment(framework, variant) -> None:
    def steps(shop: Shop) -> None:
        assert "with a quantity of 0" in shop.steps  # PHP's `IN ()` would be a syntax error.
        shop.backfill("cancelled", "not subtracted", units=0)
        shop.call("release", "cancelled")
        assert [shop.confirm("cancelled")] == shop.saved
        assert shop.stock == 5

    run(steps, 5, framework, variant)


@on_each_stack
def test_units_that_the_paused_clean_up_has_not_restocked_still_return(framework, variant) -> None:
    """Two of three units are cancelled, the old code has restocked one, and the payment is due."""

    def steps(shop: Shop) -> None:
        cancelled = 2
        left_out = 1 if "clean-up job has yet to restock" in shop.steps else cancelled
        counted = left_out if "from the units that you left out" in shop.steps else cancelled
        shop.backfill("first", "subtracted", units=3 - left_out)

        assert shop.confirm("first") == "confirmed"  # In time, so the hold is still `held`.
        if "in your callback if a payment confirms cancelled units" in shop.steps:
            shop.adjust(cancelled - counted)
        assert shop.stock == 9

    run(steps, 8, framework, variant)


@on_each_stack
def test_a_damaged_unit_does_not_swallow_a_later_restock(framework, variant) -> None:
    """Of three units, one was cancelled as damaged before the deployment, and a good one after."""

    def steps(shop: Shop) -> None:
        damaged = good = 1
        counted = 0 if "apart from any that should not go back on sale" in shop.steps else damaged
        shop.backfill("first", "subtracted", units=3 - damaged)
        shop.confirm("first")
        shop.adjust(good - counted)
        assert shop.stock == 8

    run(steps, 7, framework, variant)


@on_each_stack
def test_an_order_without_a_hold_is_restocked_once(framework, variant) -> None:
    """It is imported with one of three units cancelled, and the rest is cancelled later."""

    def steps(shop: Shop) -> None:
        shop.adjust(-2)
        counted = 1 if "already back on sale or were never subtracted" in shop.steps else 0
        if "without a hold, skip that call and treat it as `confirmed`" in shop.steps:
            shop.adjust(3 - counted)
        else:
            shop.call("release", "imported")
        assert shop.stock == 5

    run(steps, 5, framework, variant)


@on_each_stack
@pytest.mark.parametrize("earlier", ["damaged", "added by staff"])
def test_the_count_without_a_hold_has_the_same_exceptions(framework, variant, earlier) -> None:
    """Of three units, one was cancelled before the order was imported, and a good one after."""

    def steps(shop: Shop) -> None:
        [rule] = re.findall(r"Without a hold, start it (.*?)\.", shop.steps)
        if earlier == "damaged":
            shop.adjust(-2)  # The damaged unit was never subtracted.
            sellable, counted = 1, int("with the same exception" not in rule)
        else:
            shop.adjust(-3)
            sellable, counted = 2, int("added directly by staff" in rule)
            shop.adjust(1)
        shop.adjust(sellable - counted)
        assert shop.stock == 9

    run(steps, 10, framework, variant)


@on_each_stack
def test_a_cancelled_entry_is_kept_for_a_late_payment(framework, variant) -> None:
    answers = {"recipe": "capacity_exceeded", "capacity_exceeded.hold": "held"}
    stack = {"stack_framework": framework, "stack_database": "mysql"}
    advice = " ".join(result_view(answers | stack)["lead"]["steps"])

    def steps(shop: Shop) -> None:
        shop.backfill("entry", "subtracted")
        shop.call("release", "entry")
        status = shop.lab.value(f"SELECT status FROM {shop.holds}")
        is_kept = f"Keep a cancelled entry whose hold is `{status}`" in advice
        assert shop.confirm("entry") == "confirmed"
        if is_kept:  # Otherwise, the callback cannot see that it was cancelled.
            shop.adjust(2)
        assert shop.stock == 2

    run(steps, 0, framework, variant)


@on_each_stack
def test_units_that_staff_add_back_do_not_return_again_at_the_expiry(framework, variant) -> None:
    def steps(shop: Shop) -> None:
        is_left_out = "not those that staff will add directly to the stock" in shop.steps
        shop.backfill("cancelled", "subtracted", units=0 if is_left_out else 2)
        shop.adjust(2)
        shop.expire_all_due()
        assert shop.stock == 2

    run(steps, 0, framework, variant)


@on_each_stack
def test_a_cancellation_skips_a_deleted_product_only_where_it_must(framework, variant) -> None:
    def steps(shop: Shop) -> None:
        shop.backfill("cancelled", "not subtracted", units=0)
        shop.lab.sql(f"DELETE FROM {shop.table}")
        is_skipped = "whose product's row has been deleted" in shop.steps
        with pytest.raises(CodeError) if is_skipped else nullcontext():
            shop.call("release", "cancelled")

    run(steps, 5, framework, variant)


@pytest.mark.needs("mysql")
@pytest.mark.parametrize(
    "order, interruption, mistake",
    [
        ("subtracted", "switch", None),
        ("subtracted", "switch", "no count"),
        ("subtracted", "switch", "status first"),
        ("paid", "crash", None),
        ("paid", "crash", "restock not retried"),
    ],
)
def test_interrupted_cancellations_restock_once(order, interruption, mistake) -> None:
    """Of three units, one was cancelled earlier. A cancels the others singly, while B pays."""
    advice = " ".join(step.text for step in load_text("reservation").steps)
    assert "leave cancelled units out of these holds" in advice
    assert "count the cancelled units that should go back on sale" in advice  # Not damaged ones.
    assert "restocked count from the units that you left out of its hold" in advice
    assert "commit a cancellation before it releases the hold or reads its status" in advice
    assert "in your outbox, so that they are retried until they succeed" in advice

    def setup(lab: Lab) -> None:
        lab.sql(
            "CREATE TABLE IF NOT EXISTS line (id INT PRIMARY KEY, cancelled INT, restocked INT)"
        )
        lab.sql("REPLACE INTO line VALUES (1, 1, 1)")
        Shop(SimpleNamespace(lab=lab), 1).backfill("first", order)

    def restock(worker: Any) -> None:
        [(rest,)] = worker.sql("SELECT cancelled - restocked FROM line FOR UPDATE")
        worker.sql(f"UPDATE inventory SET available = available + {rest}")
        if mistake != "no count":
            worker.sql("UPDATE line SET restocked = cancelled")

    def work(worker: Any) -> None:
        if worker.name == "B":
            worker.call("confirm_order", worker.db, "first", lambda _: restock(worker))
            return
        confirmed = "SELECT 1 FROM order_holds WHERE status = 'confirmed'"
        for cancelled in 2, 3:
            if mistake == "status first":
                is_confirmed = worker.sql(confirmed)
            if not worker.sql(f"SELECT 1 FROM line WHERE cancelled >= {cancelled}"):
                worker.sql(f"UPDATE line SET cancelled = {cancelled}")
            elif mistake == "restock not retried":
                continue
            if cancelled == 3:
                worker.call("release_order", worker.db, "first")
            if mistake != "status first":
                is_confirmed = worker.sql(confirmed)
            if is_confirmed:
                worker.transaction(lambda: restock(worker))

    def check(lab: Lab) -> str:
        assert lab.value("SELECT available FROM inventory") == 3
        return ""

    case = Case("cancel", work, check, setup, variant="order")
    outcome = pytest.raises(Violation) if mistake else nullcontext()
    with Lab("reservation", case, "python", "mysql") as lab, outcome:
        sweep(lab, work, [interruption])


@pytest.mark.needs("mysql")
def test_only_unfinished_jobs_get_their_cost_back() -> None:
    def steps(shop: Shop) -> None:
        shop.recipe = "balance_overdrawn"
        assert "shipping" not in shop.steps
        for kind in "finished job", "running job":
            shop.backfill(kind, kind)
        shop.expire_all_due()
        assert shop.stock == 2

    run(steps, 0, "python", "")


@on_each_stack
def test_the_old_clean_up_job_restocks_once(framework: str, variant: str) -> None:
    def steps(shop: Shop) -> None:
        [verb] = re.findall(r"every cancellation or clean-up call `([a-z]+)_\w+\(\)`", shop.steps)
        for order in "before", "after":
            shop.backfill(order, "subtracted")
        shop.call(verb, "before")
        shop.expire_all_due()
        assert shop.stock == 4
        shop.call(verb, "after")
        assert shop.stock == 4

    run(steps, 0, framework, variant)


@on_each_stack
def test_without_the_pause_an_order_counts_twice(framework: str, variant: str) -> None:
    def steps(shop: Shop) -> None:
        shop.backfill("first", "not subtracted")
        shop.adjust(-2)  # The old webhook.
        shop.confirm("first")  # The return page, on the new code.
        assert shop.stock == 6

    run(steps, 10, framework, variant)


@pytest.mark.parametrize("keeps_flag", [True, False], ids=["as before", "as advised"])
def test_a_conversation_recovers_from_a_crash_only_without_its_flag(keeps_flag: bool) -> None:
    answers = {"recipe": "busy_while_working", "busy_while_working.overlap": "harmless"}
    stack = {"stack_framework": "django", "stack_database": "mysql"}
    steps = " ".join(result_view(answers | stack)["lead"]["steps"])
    assert "Delete any old `busy` flag and its check once only the new code runs" in steps
    [is_typing] = re.findall("ask `(.*?)`", steps)
    code: dict[str, Any] = {}
    exec(render("redis_lock/busy_reply", "python", "").source, code)
    server = fakeredis.FakeServer()
    client = fakeredis.FakeRedis(server=server)
    lock = client.lock("lock:conversation:1")
    conversation = SimpleNamespace(busy=False)

    def die(_: int) -> None:
        conversation.busy = True
        server.connected = False  # A killed process releases nothing.
        raise SystemExit

    def answer(_: int) -> str | None:
        return None if keeps_flag and conversation.busy else "Hello"

    with pytest.raises(SystemExit):
        code["reply"](client, SimpleNamespace(reply=die), 1)
    server.connected = True
    assert eval(is_typing, {"lock": lock})
    assert client.ttl(lock.name) > 0
    client.pexpire(lock.name, 0)
    assert not eval(is_typing, {"lock": lock})
    reply = code["reply"](client, SimpleNamespace(reply=answer), 1)
    assert reply == (None if keeps_flag else "Hello")
