"""A checkout that charges, an invoice with two ways to pay, and a request that has a cart's ID."""

import pytest

from lockcourse.checklist.code.folders import languages
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.model import catalogue, next_questions
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import Schedule
from tests.lockcourse.checklist.recipes.stacks import on_one_of
from tests.lockcourse.checklist.test_comments import prose
from tests.lockcourse.checklist.views import result_view

MINUTE, HOUR = 60, 3600


def view_of(recipe, framework, database="mysql", **choices):
    answers = {"stack_framework": framework, "stack_database": database, "stack_redis": "yes"}
    answers |= {"recipe": recipe} | {f"{recipe}.{key}": one for key, one in choices.items()}
    return result_view(answers)


def shown_code(view):
    return "\n".join(block["source"] for block in view["lead"]["code"])


class Provider:
    """Charges, answers its first request with 500, and replays an answer for 24 hours."""

    def __init__(self, lab):
        self.lab, self.keys, self.charges, self.requests = lab, {}, 0, 0

    def charge(self, cents, card_token, idempotency_key):
        self.requests += 1
        if self.lab.now >= self.keys.get(idempotency_key, (0,))[0]:
            self.keys[idempotency_key] = self.lab.now + 24 * HOUR, self.charges > 0
            self.charges += 1
        if not self.keys[idempotency_key][1]:
            raise CodeError("RuntimeException", "HTTP 500")
        return "paid"


def insert_order(worker):
    number = ord(worker.name)
    columns = "id, status, total_cents, cart_key"
    worker.sql(f"INSERT INTO orders ({columns}) VALUES ({number}, 'pending', 50, 'cart-1')")
    return number


def order_for_cart(worker):
    try:
        return worker.transaction(lambda: insert_order(worker))
    except CodeError:
        return worker.sql("SELECT id FROM orders WHERE cart_key = 'cart-1'")[0][0]


def order_for_token(worker):
    return worker.call("submit_once", worker.db, 7, "t" * 32, "{}", lambda: insert_order(worker))


@on_one_of(languages("idempotency_key"), ("mysql", "postgresql"))
@pytest.mark.parametrize("identity", ["yes", "no"])
def test_a_checkout_charges_once_although_the_provider_forgets_its_key(
    framework, database, identity
):
    choices = {"identity": identity, "effects": "charge_with_key"}
    view = view_of("cart_ordered_twice", framework, database, **choices)
    main, *companions = view["parts"]
    assert "chargeorder(" in shown_code(view).lower().replace("_", "")
    assert "transactional_outbox" not in [part["pattern"] for part in view["parts"]]

    def setup(lab):
        lab.sql("ALTER TABLE orders ADD cart_key VARCHAR(20)")
        if identity == "yes":
            lab.sql("CREATE UNIQUE INDEX one_order_per_cart ON orders (cart_key)")
        lab.state["provider"] = Provider(lab)

    def click(worker, error="500"):
        order = order_for_cart(worker) if identity == "yes" else order_for_token(worker)
        with pytest.raises(CodeError, match=error):
            worker.call("charge_order", worker.db, worker.lab.state["provider"], order, "card", "7")

    def two_days(worker):
        provider = worker.lab.state["provider"]
        for seconds in [5 * MINUTE] * 25 + [12 * HOUR] * 4:
            worker.lab.advance(seconds)
            unresolved = worker.call("resume_charges", worker.db, provider)
        click(worker, "unsafe to retry")  # Or a person retries a failed job.
        [(order, key, _)] = unresolved
        worker.call("settle_charge", worker.db, order, key, "paid")

    def check(lab):
        provider = lab.state["provider"]
        assert (provider.charges, provider.requests) == (1, 2 + 4)
        assert lab.sql("SELECT status FROM orders") == [("paid",)]

    options = {"variant": main["variant"], "companions": [one["code_id"] for one in companions]}
    case = Case("checkout", click, check, setup, finish=two_days, changes_schema=True, **options)
    with Lab(main["code_id"], case, framework, database) as lab:
        lab.run(schedule=Schedule("AB", 1, "alternate"))


@pytest.mark.parametrize("framework", languages("reconciliation"))
def test_with_a_lookup_the_listing_says_to_refuse_a_new_checkout(framework):
    """After a lost reply, nothing in the code connects a new order to the first one's charge."""
    code = render("reconciliation", framework, "mysql", "checkout")
    assert "refuse the same customer's new checkout" in prose(code.excerpt)


def test_two_charges_from_our_server_are_prevented_instead_of_refunded():
    choices = catalogue().answerable["order_paid_twice.source"].choices
    assert "automatic payment" in choices["server"].example
    assert "different" in choices["server"].label and "method" not in choices["customer"].label

    answers = {"stack_framework": "django", "stack_database": "mysql", "stack_redis": "yes"}
    answers |= {"recipe": "order_paid_twice", "order_paid_twice.source": "server"}
    answers |= {"charged_twice.provider": "key", "charged_twice.identity": "yes"}
    assert not next_questions(answers)
    assert "def charge_order(" in shown_code(result_view(answers))


@pytest.mark.parametrize("framework", ["laravel", "django", "php"])
def test_a_request_with_its_own_id_needs_no_token(framework):
    view = view_of("form_submitted_twice", framework, effects="nothing", repeats="identified")
    assert [part["code_id"] for part in view["parts"]] == ["unique_constraint"]
    assert "cart_id" in shown_code(view)
    assert not view["open_questions"] and "already taken" not in str(view["lead"])
