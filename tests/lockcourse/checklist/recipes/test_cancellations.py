"""Saved work meets a cancellation or a correction, in an application that follows the screen."""

from contextlib import suppress
from types import SimpleNamespace

import pytest

from lockcourse.checklist.code.folders import LANGUAGES
from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.catalogue import scenario
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.pull_requests.application import Application, on_each
from tests.lockcourse.checklist.recipes.stacks import on_one_of
from tests.lockcourse.checklist.recipes.test_checkouts import view_of

SERVERS = ("mysql", "postgresql")
#: Seconds between runs of the scheduler, which cover every resend and end after 2 hours.
WAITS = [301, 600, 1500, 4200, 900]


def follow(view, framework, database, steps, edit=("", "")):
    main, *others = view["parts"]
    options = {"variant": main["variant"], "companions": [one["code_id"] for one in others]}
    case = Case("steps", steps, lambda lab: "", workers="A", wrap_in_transaction=False, **options)
    with Lab(main["code_id"], case, framework, database, edit) as lab:
        lab.run()


def says(view, text):
    return any(text in step for step in view["lead"]["steps"])


class Provider:
    """Charges once per key. `fault` is "outage" before the charge, or "lost reply" after it."""

    def __init__(self):
        self.charges, self.fault = {}, None

    def charge(self, cents, card_token, idempotency_key):
        if card_token == "expired":
            return "declined"
        if self.fault != "outage":
            self.charges[idempotency_key] = cents
        if self.fault:
            raise CodeError("RuntimeException", self.fault)
        return "paid"


@on_one_of(LANGUAGES, SERVERS)
@pytest.mark.parametrize("kind", ["key", "lookup"])
def test_a_cancelled_renewal_is_neither_charged_nor_forgotten(framework, database, kind):
    view = view_of("renewal_billed_twice", framework, database, duplicate="charge", provider=kind)
    provider, cancelled, saved = Provider(), set(), []
    faults = {"r-1": "outage", "r-2": "lost reply", "r-3": "outage", "r-4": "lost reply"}

    def send(key, request):
        if key in cancelled and says(view, "raise an error before sending"):
            raise CodeError("RuntimeException", "Cancelled")
        provider.charge(request, "card", key)
        return "done"

    def look_up(key):
        return "done" if key in provider.charges else "missing"

    def save(result, key, request):
        saved.append(key)

    client = send if kind == "key" else SimpleNamespace(send=send, look_up=look_up)

    def renew(worker, key):
        if kind == "key":
            worker.call("call_once", worker.db, key, "10", client, save)
        else:
            worker.call("record_request", worker.db, key, "10")
            worker.call("send_or_reconcile", worker.db, key, client, save)

    def steps(worker):
        for key, fault in faults.items():
            provider.fault = fault
            with pytest.raises(CodeError, match=fault):
                renew(worker, key)
        provider.fault = None
        cancelled.update(["r-1", "r-2"])
        resume = "resume_calls" if kind == "key" else "resume_requests"
        for seconds in WAITS:
            worker.lab.advance(seconds)
            for_a_person = worker.call(resume, worker.db, "r-", client, save)

        assert sorted(provider.charges) == ["r-2", "r-3", "r-4"]
        if kind == "key":
            assert sorted(dict(for_a_person)) == ["r-1", "r-2"]
            assert worker.call("save_result", worker.db, "r-2", "10", "done", save)
        else:
            assert for_a_person == ["r-1"]
        assert sorted(saved) == sorted(provider.charges)

    follow(view, framework, database, steps)


@on_one_of(LANGUAGES, SERVERS)
def test_only_a_delivery_that_was_never_sent_can_be_cancelled(framework, database):
    choices = {"duplicate": "charge", "provider": "neither"}
    view = view_of("renewal_billed_twice", framework, database, **choices)
    deliveries = scenario("at_most_once")

    def steps(worker):
        deliveries["remind_during_outage"](worker)
        for key in ("reminder-1", "reminder-2"):
            worker.call("record_delivery", worker.db, key, key)
        if says(view, "set its status to `cancelled` where it is still `pending`"):
            worker.sql(
                "UPDATE deliveries SET status = 'cancelled'"
                " WHERE id <> 'reminder-2' AND status = 'pending'"
            )
        worker.call("record_delivery", worker.db, "reminder-1", "A repeat of the cancelled call")
        deliveries["resume"](worker)
        assert worker.lab.effects == ["reminder-2"]
        assert worker.lab.state["stalled"] == ["reminder-42"]

    follow(view, framework, database, steps)


#: The reader's check in each listing that sends the message itself.
SKIP_CANCELLED = {
    "laravel": (
        "// If the reminder for",
        "if (User::find($this->userId)->cancelled === $this->occasion) return; //",
    ),
    "symfony": (
        "$mailer->send(",
        "if ($db->fetchOne('SELECT cancelled FROM users WHERE id = ?', [$userId]) !== $occasion)"
        " $mailer->send(",
    ),
    "django": (
        'send_mail("',
        'if User.objects.extra(select={"c": "cancelled"}).get(pk=user.pk).c != mailing.occasion:'
        ' send_mail("',
    ),
}


@on(LANGUAGES, SERVERS)
def test_a_cancelled_reminder_is_not_retried(framework, database):
    view = view_of("email_sent_twice", framework, database, doubt="repeat", sender="several")
    assert says(view, "deleted or cancelled")
    mailings, sent = scenario("job_claim/per_recipient"), []

    def send(occasion, recipient):
        if framework in SKIP_CANCELLED or recipient != 1:
            sent.append(recipient)
        return True

    def steps(worker):
        mailings["setup"](worker.lab)
        if framework in SKIP_CANCELLED:
            worker.lab.sql("ALTER TABLE users ADD cancelled VARCHAR(20)")
        mailings["remind"](worker, lambda *_: False)
        if framework in SKIP_CANCELLED:
            worker.sql("UPDATE users SET cancelled = 'reminder' WHERE id = 1")
        worker.lab.advance(1800)
        mailings["send_waiting"](worker, send)
        assert sent == ["2@example.test" if framework == "symfony" else 2]
        assert not mailings["is_kept"](worker)

    follow(view, framework, database, steps, SKIP_CANCELLED.get(framework, ("", "")))


OLD_AND_NEW_REMINDER = r"""
require 'reminder.php';
$old = new App\Jobs\SendReminder(1);
unset($old->occasion);
dispatch($old);
App\Jobs\SendReminder::dispatch(2, 'deleted');
Artisan::call('queue:work database --stop-when-empty --sleep=0');
echo json_encode($sent ?? []);
"""


@on_each("mysql")
def test_a_job_without_an_occasion_is_not_taken_for_a_deleted_reminder(tmp_path, database):
    job = render("job_claim/per_recipient", "laravel", database).source
    job = job.replace("<?php", r"<?php namespace App\Jobs;")
    job = job.replace("// If the reminder", "if ($this->occasion !== 'existing') return; //")
    job = job.replace("Mail::to(", "$GLOBALS['sent'][] = $this->userId; //")
    application = Application(tmp_path)
    (application.folder / "reminder.php").write_text(job, "utf-8")
    assert application.run(OLD_AND_NEW_REMINDER, database) == [1]


class Shop:
    """One customer's checkout. A cart's number is also its order's ID and its price."""

    def __init__(self, worker, view):
        self.worker, self.view, self.provider = worker, view, Provider()
        worker.lab.sql("ALTER TABLE orders ADD address VARCHAR(20)")

    def check_out(self, cart, card="good", address="old", fault=None):
        worker, self.provider.fault = self.worker, fault
        self.place_order(cart, address)
        if says(self.view, "save any corrected address"):
            unpaid = f"id = {cart} AND status = 'pending'"
            worker.sql(f"UPDATE orders SET address = '{address}' WHERE {unpaid}")
        differs = worker.sql(f"SELECT 1 FROM orders WHERE id = {cart} AND address <> '{address}'")
        if differs and says(self.view, "refuse a repeat whose address differs"):
            return "already ordered"
        with suppress(CodeError):
            return worker.call("charge_order", worker.db, self.provider, cart, card, "7")
        return "confirming"

    def place_order(self, cart, address):
        def insert():
            self.worker.sql(f"INSERT INTO orders VALUES ({cart}, 'pending', {cart}, '{address}')")

        if companions := self.view["lead"]["companions"]:
            payload = "{}" if "and the address" in companions[0]["text"] else address
            self.worker.call("submit_once", self.worker.db, 7, f"{cart:032}", payload, insert)
        else:
            with suppress(CodeError):  # The cart already has an order.
                insert()

    def resume_after(self, seconds):
        self.worker.lab.advance(seconds)
        self.provider.fault = None
        unresolved = self.worker.call("resume_charges", self.worker.db, self.provider)
        return [(order, status) for order, _, status in unresolved]


@on_one_of(LANGUAGES, SERVERS)
@pytest.mark.parametrize("identity", ["yes", "no"])
def test_a_checkout_survives_an_outage_and_takes_a_correction(framework, database, identity):
    choices = {"identity": identity, "effects": "charge_with_key"}
    view = view_of("cart_ordered_twice", framework, database, **choices)

    def steps(worker):
        shop = Shop(worker, view)
        for cart, fault in [(1, "outage"), (2, "lost reply")]:
            assert shop.check_out(cart, fault=fault) == "confirming"
            assert shop.resume_after(301) == []

        assert shop.check_out(3, card="expired") == "declined"
        assert shop.check_out(3, address="new") == "paid"
        assert shop.check_out(3, address="new") == "paid"
        assert shop.check_out(3) == "already ordered"  # A replay of the first form.
        assert worker.lab.value("SELECT address FROM orders WHERE id = 3") == "new"

        # A cancelled order is not charged, and its attempt does not block another purchase.
        shop.check_out(4, fault="outage")
        worker.sql("UPDATE orders SET status = 'cancelled' WHERE id = 4")
        assert shop.resume_after(301) == shop.resume_after(7200) == [(4, "pending")]
        assert shop.check_out(5) == "paid"
        assert list(shop.provider.charges.values()) == [1, 2, 3, 5]

    follow(view, framework, database, steps)


CANCEL_AND_PRUNE = r"""
Schema::table('orders', fn ($table) => $table->timestamp('cancelled_at')->nullable());
config(['services.payments.url' => 'http://provider.test']);
Http::fakeSequence()->pushStatus(503)->pushStatus(402)->push(['status' => 'succeeded']);
$service = new App\Services\PaymentService;
$newOrder = fn () => App\Models\Order::create(['product_id' => 1, 'total' => '19.99']);
$unknown = $service->pay($newOrder(), 'tok_1', null);
$declined = $service->pay($newOrder(), 'tok_2', null);

DB::table('orders')->update(['cancelled_at' => now()]);
Illuminate\Support\Carbon::setTestNow($unknown->created_at->addMinutes(6));
$service->resume();
same(['review', 2], [$unknown->refresh()->status, count(Http::recorded())]);

DB::table('payments')->where('status', 'failed')->delete();
same(true, $declined->order->delete());
same(true, thrown($unknown->order->delete(...)) instanceof Illuminate\Database\QueryException);
"""


@on_each()
def test_the_pull_request_keeps_a_cancelled_payment_for_a_person(tmp_path, database):
    view = view_of("charged_twice", "laravel", provider="key", identity="yes")
    assert says(view, "exclude them in `payableOrder()`")
    application = Application(tmp_path, "charged-twice")
    condition = "whereNull('paid_at')", "whereNull(['paid_at', 'cancelled_at'])"
    application.replace("app/Services/PaymentService.php", *condition)
    application.run(CANCEL_AND_PRUNE, database)
