"""A charge meets a decline, an old key or a changed order, and the example calls send their key."""

from types import SimpleNamespace
from unittest.mock import patch

import pytest

from lockcourse.checklist.code.folders import DATABASES, LANGUAGES, languages
from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.catalogue import in_one_language, requirements
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.harness.scheduler import sweep


class Checkout:
    """One order of 50 cents, and its payment gateway."""

    def __init__(self, worker, order):
        self.worker, self.order, self.calls = worker, order, []
        worker.lab.sql(f"INSERT INTO orders VALUES ({order}, 'pending', 50)")

    def charge(self, cents, card_token, idempotency_key):
        self.calls.append((idempotency_key, card_token))
        return self.outcome

    def pay(self, card, outcome):
        self.outcome = outcome
        return self.worker.call("charge_order", self.worker.db, self, self.order, card, None)

    def settle_first(self, outcome):
        key = self.calls[0][0]
        return self.worker.call("settle_charge", self.worker.db, self.order, key, outcome)

    def change(self, assignment):
        self.worker.lab.sql(f"UPDATE orders SET {assignment} WHERE id = {self.order}")


def only_a_decline_gets_a_new_key(checkout):
    assert checkout.pay("a", "declined") == "declined"
    assert checkout.pay(None, "paid") == "not_charged"
    assert checkout.pay("b", "pending") == "pending"
    assert checkout.pay("c", "paid") == "paid"
    checkout.change("status = 'pending'")  # Other code saves an outdated model.
    assert checkout.pay("d", "paid") == "paid"
    first, second, third = checkout.calls
    assert second == third and first[0] != second[0]
    checkout.change("status = 'paid'")
    assert checkout.settle_first("paid") == "refund_due"


def an_order_that_was_paid_earlier_is_not_charged(checkout):
    checkout.change("status = 'paid'")
    assert checkout.pay("a", "paid") == "not_charged"


def a_changed_order_is_not_fulfilled(checkout):
    checkout.pay("a", "pending")
    checkout.change("total_cents = 70")
    with pytest.raises(CodeError, match="unsafe to retry"):
        checkout.pay("a", "paid")
    assert checkout.settle_first("paid") == "refund_due"


def an_old_key_is_left_to_a_person(checkout):
    worker = checkout.worker
    checkout.pay("a", "pending")
    worker.lab.advance(7201)
    reported = worker.call("resume_charges", worker.db, checkout)
    assert sorted(row[2] for row in reported) == ["pending", "refund_due", "refund_due"]
    assert len(checkout.calls) == 1
    assert [checkout.settle_first(one) for one in ("paid", "declined", "paid")] == ["paid"] * 3


def open_lab(steps, framework, database, variant=""):
    case = Case("steps", steps, lambda lab: "", workers="A", variant=variant)
    return Lab("idempotency_key", case, framework, database)


@on(languages("idempotency_key"))
def test_charge_guards(framework, database):
    def steps(worker):
        only_a_decline_gets_a_new_key(Checkout(worker, 1))
        an_order_that_was_paid_earlier_is_not_charged(Checkout(worker, 2))
        a_changed_order_is_not_fulfilled(Checkout(worker, 3))
        an_old_key_is_left_to_a_person(Checkout(worker, 4))

    with open_lab(steps, framework, database, "charge") as lab:
        lab.run()


@pytest.mark.parametrize(
    "framework, database",
    [
        pytest.param(*one, marks=requirements(*one) if "mariadb" in one else in_one_language(*one))
        for one in ((language, database) for language in LANGUAGES for database in DATABASES)
    ],
)
@pytest.mark.parametrize("status", ["pending", "paid"])
def test_marking_an_order_as_seen_does_not_deadlock_with_settling_it(status, framework, database):
    def setup(lab):
        # Only in a large table does MariaDB update one attempt through the index on order_id.
        rows = [(1, status), *((order, "paid") for order in range(2, 600))]
        orders = ", ".join(f"({order}, '{state}', 50)" for order, state in rows)
        attempts = ", ".join(
            f"('{order:032}', {order}, 50, 'card', '{state}', 'ana', 0)" for order, state in rows
        )
        lab.sql(f"INSERT INTO orders VALUES {orders}")
        lab.sql(
            "INSERT INTO charge_attempts (id, order_id, cents, card_token, status, unseen_by,"
            f" created_at) VALUES {attempts}"
        )
        if database == "mariadb":
            lab.sql("ANALYZE TABLE charge_attempts")

    def work(worker):
        if worker.name == "A":
            worker.call("settle_charge", worker.db, 1, f"{1:032}", "paid")
        worker.call("mark_seen", worker.db, 1)

    def check(lab):
        attempt = lab.sql("SELECT status, unseen_by FROM charge_attempts WHERE order_id = 1")
        assert attempt == [("paid", None)]
        return "The order is paid and seen."

    case = Case("seen", work, check, setup, variant="charge", wrap_in_transaction=False)
    with Lab("idempotency_key", case, framework, database) as lab:
        sweep(lab, work, ["switch"], False)


FAKE_HTTP = r"""<?php
function fakeProvider(\Closure $reply): void
{
    require_once 'GuzzleHttp/autoload.php'; // Debian's Laravel 10 does not load it.
    config(['services.provider.url' => 'http://provider.test/']);
    \Illuminate\Support\Facades\Http::fake(fn ($request) => \Illuminate\Http\Client\Factory
        ::response('label', $reply($request->header('Idempotency-Key')[0], $request->body())));
}
"""


@on(["laravel", "django"], ["mysql", "postgresql"])
def test_the_example_call_sends_its_key_and_raises_on_an_error(framework, database):
    import requests

    received = []

    def status(key, body):
        received.append((key, body))
        return 200 if len(received) == 1 else 503

    def reply(session, request, **options):
        response = requests.Response()
        response.status_code = status(request.headers["Idempotency-Key"], request.body)
        response._content = b"label"
        return response

    def steps(worker):
        if framework == "laravel":
            worker.call("fake_provider", status)
        else:
            settings = SimpleNamespace(PROVIDER_URL="http://provider.test/")
            worker.runtime.namespace["settings"] = settings
        assert worker.call("send_with_key", "label-42", "{}") == "label"
        with pytest.raises(CodeError, match="503"):
            worker.call("send_with_key", "label-42", "{}")

    with open_lab(steps, framework, database) as lab, patch("requests.Session.send", reply):
        lab.sources += [FAKE_HTTP] if framework == "laravel" else []
        lab.run()
    assert received == [("label-42", "{}")] * 2
