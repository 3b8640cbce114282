"""Each reservation screen, with its own nouns, applied step by step to an application on MySQL."""

from collections.abc import Callable
from functools import partial
from typing import Any

import pytest

from lockcourse.checklist.code.renaming import identifiers
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.catalogue import in_one_language
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import sweep
from tests.lockcourse.checklist.views import result_view

ANSWERS = {
    "hold_during_payment": {"item": "quantity"},
    "seat_taken_twice": {"storage": "marked", "hold": "yes"},
    "coupon_limit_exceeded": {"limits": "total", "moment": "after_payment"},
    "capacity_exceeded": {"hold": "held"},
    "balance_overdrawn": {"spending": "hold"},
}
STOCK, SEATS, COUPON, PLACES, BALANCE = ANSWERS
FRAMEWORKS = "laravel", "symfony", "django"


def screen(recipe: str, framework: str = "laravel") -> Any:
    answers = {f"{recipe}.{key}": value for key, value in ANSWERS[recipe].items()}
    stack = {"stack_framework": framework, "stack_database": "mysql"}
    return result_view({"recipe": recipe} | answers | stack)["lead"]


def on_each_framework(*recipes: str) -> pytest.MarkDecorator:
    stacks = [
        pytest.param(recipe, framework, marks=in_one_language(framework, "mysql"))
        for recipe in recipes
        for framework in FRAMEWORKS
    ]
    return pytest.mark.parametrize("recipe, framework", stacks)


class Application:
    """The reader's code. Each sale is one unit of item 1, unless it has a hold for more."""

    def __init__(self, recipe: str, framework: str) -> None:
        [fix] = [one for one in catalogue().recipes[recipe].fixes if one.code == "reservation"]
        self.framework, self.variant = framework, fix.variant
        self.names = identifiers(load_text("reservation").names, fix.names)
        table = "inventory" if framework == "symfony" else "products"
        self.table = self.names.get(table, table)
        self.column = self.names.get("available", "available")
        self.holds = "order_holds" if self.variant else self.names["reservations"]

    def lab(self, work: Callable[[Any], Any], setup: Any, left: int) -> Lab:
        def check(lab: Any) -> str:
            # Laravel retries some deadlocks, so only the trace would show them.
            assert "deadlock" not in str(lab.trace).lower()
            assert self.left(lab) == left
            return ""

        case = Case("screen", work, check, setup, variant=self.variant)
        return Lab("reservation", case, self.framework, "mysql", names=self.names)

    def install(self, left: int, lab: Lab) -> None:
        lab.sql(
            "CREATE TABLE IF NOT EXISTS sales (id VARCHAR(20) PRIMARY KEY, has_hold INT,"
            " paid INT DEFAULT 0, cancelled INT DEFAULT 0, item BIGINT DEFAULT 1,"
            f" FOREIGN KEY (item) REFERENCES {self.table} (id) ON DELETE CASCADE)"
        )
        lab.sql(f"INSERT INTO {self.table} (id, {self.column}) VALUES (1, {left})")

    def insert_hold(self, lab: Lab, status: str) -> None:
        """The sale "first" has this hold for two units."""
        lines = "'[[1, 2]]'" if self.framework == "django" else """'{"1":2}'"""
        item = self.names.get("product_id")
        columns, values = ("quantities", lines) if self.variant else (f"{item}, quantity", "1, 2")
        lab.sql(
            f"INSERT INTO {self.holds} (id, {columns}, status, expires_at)"
            f" VALUES ('first', {values}, '{status}', 9999999999)"
        )

    def left(self, reader: Any, lock: str = "") -> int:
        return int(reader.sql(f"SELECT {self.column} FROM {self.table} WHERE id = 1 {lock}")[0][0])

    def add(self, worker: Any, units: int) -> None:
        worker.sql(f"UPDATE {self.table} SET {self.column} = {self.column} + {units} WHERE id = 1")

    def call(self, worker: Any, verb: str, sale: str, *rest: Any) -> Any:
        if self.variant:
            return worker.call(f"{verb}_order", worker.db, sale, *rest)
        return worker.call(f"{verb}_reservation", worker.db, sale, 1, *rest)

    def reserve(self, worker: Any, sale: str, units: int = 1) -> Any:
        if self.variant:
            return worker.call("reserve_order", worker.db, sale, {1: units})
        return worker.call("reserve", worker.db, sale, 1, units)

    def expire(self, worker: Any) -> None:
        worker.sql(f"UPDATE {self.holds} SET expires_at = 0")
        worker.call("expire_holds" if self.variant else "expire_reservations", worker.db)

    def reload(self, worker: Any, sale: str) -> list[int]:
        query = f"SELECT has_hold, paid, cancelled FROM sales WHERE id = '{sale}' FOR UPDATE"
        return [int(value) for row in worker.sql(query) for value in row] or [1, 0, 0]

    def record_payment(self, worker: Any, sale: str, has_hold: int) -> None:
        worker.sql(
            f"INSERT INTO sales (id, has_hold, paid) VALUES ('{sale}', {has_hold}, 1)"
            " ON DUPLICATE KEY UPDATE paid = 1"
        )

    def pay(self, worker: Any, sale: str) -> Any:
        def save(outcome: str) -> None:
            *_, cancelled = self.reload(worker, sale)
            if outcome == "confirmed":
                self.add(worker, cancelled)
                self.record_payment(worker, sale, has_hold=1)

        return self.call(worker, "confirm", sale, save)

    def sell_without_hold(self, worker: Any, sale: str, is_sold: bool = False) -> Any:
        def old_code() -> str:
            self.reload(worker, sale)
            is_short = self.left(worker, "FOR UPDATE") < 1
            if is_short and not is_sold:
                return "refused"
            self.add(worker, -1)
            self.record_payment(worker, sale, has_hold=0)
            return "alert" if is_short else "sold"

        return worker.transaction(old_code)

    def cancel_unit(self, worker: Any, sale: str, units: int = 1) -> None:
        def cancel() -> bool:
            has_hold, is_paid, cancelled = self.reload(worker, sale)
            worker.sql(f"UPDATE sales SET cancelled = cancelled + 1 WHERE id = '{sale}'")
            if is_paid:
                self.add(worker, 1)
            return bool(has_hold) and cancelled + 1 == units

        if worker.transaction(cancel):
            self.call(worker, "release", sale)


@on_each_framework(STOCK, SEATS, COUPON, PLACES)
def test_sales_with_and_without_a_hold_share_the_last_unit(recipe: str, framework: str) -> None:
    app = Application(recipe, framework)

    def work(worker: Any) -> None:
        if worker.name == "B":
            return
        assert app.reserve(worker, "abandoned") == "held"
        assert app.sell_without_hold(worker, "older") == "refused"
        app.expire(worker)
        assert app.sell_without_hold(worker, "invoice") == "sold"
        assert app.pay(worker, "abandoned") == "refund"
        worker.sql("INSERT INTO sales (id, has_hold) VALUES ('abandoned', 1)")
        app.cancel_unit(worker, "abandoned")  # It was paid, but never confirmed.
        assert app.left(worker) == 0
        app.cancel_unit(worker, "invoice")
        assert app.reserve(worker, "new") == "held"
        assert app.sell_without_hold(worker, "imported", is_sold=True) == "alert"
        assert [app.pay(worker, "new"), app.pay(worker, "new")] == ["confirmed"] * 2
        assert app.left(worker) == -1
        app.cancel_unit(worker, "new")  # This settles the shortage, and frees nothing.
        assert app.reserve(worker, "next") == app.names.get("sold_out", "sold_out")

    with app.lab(work, partial(app.install, 1), left=0) as lab:
        lab.run()


@on_each_framework(BALANCE)
def test_a_balance_pays_only_for_finished_work(recipe: str, framework: str) -> None:
    app = Application(recipe, framework)

    def work(worker: Any) -> None:
        if worker.name == "B":
            return
        assert app.reserve(worker, "failed", 60) == "held"
        assert app.reserve(worker, "parallel", 60) == "insufficient"
        app.call(worker, "release", "failed")
        assert app.reserve(worker, "cheaper", 60) == "held"
        app.add(worker, -10)  # The old code charges for work that had already started.
        for _ in range(2):
            app.call(worker, "confirm", "cheaper", lambda _: app.add(worker, 20))
        assert app.reserve(worker, "interrupted", 50) == "held"
        app.expire(worker)

    with app.lab(work, partial(app.install, 100), left=50) as lab:
        lab.run()


@pytest.mark.parametrize("status", ["held", "expired"])
@on_each_framework(STOCK, PLACES)
def test_a_payment_and_a_cancellation_do_not_deadlock(
    recipe: str, framework: str, status: str
) -> None:
    """The payment locks the sale last, and the cancellation locks it first.

    There is no cycle, because a cancellation locks the stock only once the payment has committed.
    """
    app = Application(recipe, framework)

    def setup(lab: Lab) -> None:
        app.install(2 if status == "expired" else 0, lab)
        lab.sql("INSERT INTO sales (id, has_hold) VALUES ('first', 1)")
        app.insert_hold(lab, status)

    def work(worker: Any) -> None:
        if worker.name == "B":
            assert app.pay(worker, "first") == "confirmed"
            return
        for _ in range(2):
            app.cancel_unit(worker, "first", units=2)

    with app.lab(work, setup, left=2) as lab:
        sweep(lab, work, ["switch"])


@on_each_framework(PLACES)
def test_a_cancellation_that_also_locks_the_item_can_deadlock(recipe: str, framework: str) -> None:
    """The pattern's notes say so."""
    app = Application(recipe, framework)

    def setup(lab: Lab) -> None:
        app.install(0, lab)
        lab.sql("INSERT INTO sales (id, has_hold) VALUES ('first', 1)")
        app.insert_hold(lab, "held")

    def cancel(worker: Any) -> None:
        app.reload(worker, "first")
        worker.sql("INSERT INTO sales (id) VALUES ('history')")  # Its foreign key locks the item.

    def work(worker: Any) -> None:
        if worker.name == "B":
            app.pay(worker, "first")
        else:
            worker.transaction(partial(cancel, worker))

    with app.lab(work, setup, left=0) as lab, pytest.raises(CodeError, match="Deadlock"):
        sweep(lab, work, ["switch"])


@pytest.mark.parametrize("recipe", ANSWERS)
def test_each_screen_has_the_steps_that_fit_its_case(recipe: str) -> None:
    lead = screen(recipe)
    steps = " ".join(lead["steps"])
    code = " ".join(block["source"] for block in lead["code"])
    assert steps.count("Give a hold only to new") == 1
    assert ("the order that the callback creates" in steps) == (recipe == COUPON)
    assert ("keep an import that is already sold" in steps) == (recipe != BALANCE)
    assert ("paid days later" in steps) == (recipe != BALANCE)
    assert ("damaged" in code) == (recipe in (STOCK, SEATS))
    assert "product" not in steps
    assert "damaged" not in steps
