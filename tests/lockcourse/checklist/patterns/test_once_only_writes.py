"""Where a repeat looks like a first success, the place that the screen names runs only once."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from types import SimpleNamespace

import pytest

from lockcourse.checklist.view.shared_steps import topics
from tests.lockcourse.checklist.patterns.harness import catalogue
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError

PAYOUT = "idempotency_key/payout"
#: The comments at which the reader writes, by what the test records there.
MARKERS = {
    "new": "Only a new (hold|assignment) gets here|Only one caller gets here"
    "|A repeat succeeds too, but skips this",
    "submitted": "Once, if the provider",
    "paid": "Once: record that it was paid",
    "rejected": "Once: record the rejection",
}
WRITES = {
    "laravel": 'DB::insert("{}");',
    "symfony": '($db ?? $em->getConnection())->prepare("{}")'
    "->{{isset($em) ? 'executeStatement' : 'execute'}}();",
    "php": '$db->exec("{}");',
    "django": '__import__("django.db").db.connection.cursor().execute("{}")',
    "python": 'cursor.execute("{}")',
}


def insert(record):
    return f"INSERT INTO own_records VALUES ('{record}')"


def with_own_writes(source, language):
    def add(write, match):
        indent, code = match[1], match[2].strip()
        if code.endswith((":", "{")):
            return f"{indent}{code}\n{indent}    {write}"
        return f"{indent}{write}\n{indent}{code}"

    for record, marker in MARKERS.items():
        write = WRITES[language].format(insert(record))
        source = re.sub(rf"(?m)^( *)(.*)(#|//) ({marker}).*", partial(add, write), source)
    return source


class Reader:
    """The application around a listing, and a provider that can be down."""

    def __init__(self, worker, is_down=False):
        self.worker = worker
        self.is_down = is_down
        self.gateway = SimpleNamespace(charge=self.answer("paid"))
        self.bank = SimpleNamespace(send=self.answer("done"), look_up=lambda _: "done")

    def call(self, function, *arguments):
        return self.worker.call(function, self.worker.db, *arguments)

    def save(self, record):
        def callback(*_):
            self.worker.sql(insert(record))
            return True

        return callback

    def answer(self, outcome):
        def send(*_, **__):
            if self.is_down:
                raise self.worker.exception("TimeoutError", "The provider timed out.")
            return outcome

        return send

    def period(self):
        return catalogue.scenario("no_overlap")["period"](20, 22)


def pay_out(reader):
    reader.call("pay_out", "refund-1", 1, 30, reader.answer("paid"))


def reject_after_payment(reader):
    reader.call("pay_out", "refund-1", 1, 30, reader.answer("submitted"))
    for outcome in "submitted", "paid", "paid", "rejected":
        reader.call("settle_payout", "refund-1", outcome)


def reconcile(reader):
    reader.call("record_request", "refund-1", "30")
    reader.call("send_or_reconcile", "refund-1", reader.bank, reader.save("new"))


def send_at_most_once(reader):
    def send(*_):
        return reader.worker.transaction(reader.save("new"))

    reader.call("record_delivery", "refund-1", "30")
    reader.call("send_at_most_once", "refund-1", send)


def debit(reader):
    has_comment = reader.worker.lab.language in ("laravel", "django")
    reader.call("debit", 1, "order-1", 30, *([] if has_comment else [reader.save("new")]))


def book(reader):
    reader.call("book_room", "form", 1, *reader.period(), reader.save("new"))


def book_and_confirm(reader):
    book(reader)
    reader.call("confirm_booking", "form", reader.save("paid"))


def reserve(reader):
    reader.call("reserve", "form", 1, 1)
    reader.call("confirm_reservation", "form", 1, reader.save("paid"))


def reserve_order(reader):
    reader.call("reserve_order", "form", {1: 1})
    reader.call("confirm_order", "form", reader.save("paid"))


@dataclass(frozen=True)
class Use:
    pattern: str
    request: Callable[[Reader], object]
    variant: str = ""
    records: tuple[str, ...] = ("new",)
    #: What the reader schedules.
    resume: Callable[[Reader], object] | None = None
    #: The scenario's function that stores the initial rows.
    setup: str = "setup"


USES = [
    Use(
        PAYOUT,
        pay_out,
        records=("paid",),
        resume=lambda r: r.call("resume_payouts", r.answer("paid")),
    ),
    Use(PAYOUT, reject_after_payment, records=("paid", "rejected", "submitted")),
    Use(
        "idempotency_key",
        lambda r: r.call("charge_order", r.gateway, 42, "card", "7"),
        "charge",
        resume=lambda r: r.call("resume_charges", r.gateway),
        setup="unpaid_order",
    ),
    Use(
        "idempotency_key",
        lambda r: r.call("call_once", "label-1", "{}", r.answer("ok"), r.save("new")),
        resume=lambda r: r.call("resume_calls", "label-", r.answer("ok"), r.save("new")),
    ),
    Use(
        "reconciliation",
        reconcile,
        resume=lambda r: r.call("resume_requests", "refund-", r.bank, r.save("new")),
    ),
    Use("at_most_once", send_at_most_once),
    Use("job_claim", lambda r: r.call("run_claimed", "video:7", r.answer("file"), r.save("new"))),
    Use("conditional_update/wallet_debit", debit),
    Use("request_token", lambda r: r.call("submit_once", 1, "t" * 16, "{}", r.save("new"))),
    Use(
        "state_transition/forward_only",
        lambda r: r.call("advance_status", 7, "paid", r.save("new")),
    ),
    Use("no_overlap", book),
    Use("no_overlap", book_and_confirm, "hold", ("new", "paid")),
    Use(
        "no_overlap/shared_capacity",
        lambda r: r.call("book_unit", "form", 1, *r.period(), r.save("new")),
    ),
    Use("reservation", reserve, records=("new", "paid")),
    Use("reservation", reserve_order, "order", ("new", "paid")),
    Use("pessimistic_locking", lambda r: r.call("add_member", 1, 1), "capacity"),
    Use("gapless_sequence", lambda r: r.call("issue_invoice", "INV", 1), "with_record"),
    Use("skip_locked/next_free_item", lambda r: r.call("assign_key", 1)),
]


def on_each_stack(uses):
    parameters = [
        pytest.param(
            use,
            *stack,
            id="-".join([use.pattern, use.variant or use.records[-1], *stack]),
            marks=catalogue.in_one_language(*stack),
        )
        for use in uses
        for stack in catalogue.stacks(use.pattern)
        if catalogue.is_usual(*stack)
    ]
    return pytest.mark.parametrize("use, language, database", parameters)


def open_lab(use, language, database):
    def setup(lab):
        lab.sql("CREATE TABLE IF NOT EXISTS own_records (name VARCHAR(20))")
        lab.sql("DELETE FROM own_records")
        catalogue.scenario(use.pattern).get(use.setup, lambda _: None)(lab)

    def check(lab):
        rows = lab.sql("SELECT name FROM own_records ORDER BY name")
        assert tuple(name for (name,) in rows) == use.records

    def request(worker):
        use.request(Reader(worker))

    case = Case("repeat", request, check, setup, variant=use.variant, symmetric=True)
    lab = Lab(use.pattern, case, language, database)
    lab.sources[0] = with_own_writes(lab.sources[0], language)
    return lab


def test_every_listing_with_the_step_is_tested():
    codes = {code for step in topics()["once_only"] for code in step.when["code"]}
    listings = {code for code in codes if not code.startswith("pull_requests/")}
    assert listings == {use.pattern for use in USES}


@on_each_stack(USES)
def test_a_repeat_and_the_scheduler_leave_one_record(use, language, database):
    def time_out_then_resume(worker):
        if worker.name == "A":
            with pytest.raises(CodeError, match="timed out"):
                use.request(Reader(worker, is_down=True))
            assert not worker.sql("SELECT name FROM own_records")
            worker.lab.advance(301)
            use.resume(Reader(worker))

    with open_lab(use, language, database) as lab:
        lab.run()
        if use.resume:
            lab.run(time_out_then_resume)


@on_each_stack(USES[:1])
def test_a_race_or_a_crash_leaves_one_refund_record(use, language, database):
    with open_lab(use, language, database) as lab:
        lab.check_schedules()
