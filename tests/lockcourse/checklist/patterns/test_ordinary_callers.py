"""Listings accept or reject what applications pass, and leave their connection as it was."""

from decimal import Decimal
from uuid import uuid4

import pytest

from tests.lockcourse.checklist.patterns.harness.catalogue import requirements, scenario
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError
from tests.lockcourse.checklist.patterns.test_limits_and_bookings import run


def test_debit_takes_form_values_but_no_fraction():
    def steps(worker):
        [(wallet, balance)] = worker.sql("SELECT id, balance FROM wallets")
        with pytest.raises((CodeError, ValueError), match="whole number"):
            worker.call("debit", worker.db, wallet, "a", Decimal("19.49"), lambda: None)
        assert worker.call("debit", worker.db, wallet, key, 1, lambda: None, str(balance))
        worker.call("reverse_debit", worker.db, wallet, key)
        assert worker.sql("SELECT balance FROM wallets") == [(balance,)]

    key = uuid4()
    run("conditional_update/wallet_debit", steps, "python", "sqlite", variant="reversal")


def test_payout_takes_form_values_but_no_fraction():
    def steps(worker):
        wallet, balance = map(str, worker.sql("SELECT id, balance FROM wallets")[0])

        def pay(cents):
            arguments = uuid4(), wallet, cents, lambda *_: "paid", balance
            return worker.call("pay_out", worker.db, *arguments)

        with pytest.raises((CodeError, ValueError), match="whole number"):
            pay(Decimal("19.49"))
        assert pay(1) == "paid"

    run("idempotency_key/payout", steps, "python", "sqlite")


def test_payment_takes_a_uuid_but_no_fraction():
    def steps(worker):
        order = worker.sql("SELECT id FROM orders")[0][0]
        with pytest.raises((CodeError, ValueError), match="whole number"):
            worker.call("record_payment", worker.db, "a", order, Decimal("19.49"))
        assert worker.call("record_payment", worker.db, uuid4(), order, 1) == "applied"

    run("surplus_payment", steps, "python", "sqlite")


@pytest.mark.parametrize(
    "language",
    [pytest.param(one, marks=requirements(one, "mysql")) for one in ("laravel", "django")],
)
def test_row_lock_keeps_the_connections_timeout(language):
    def steps(worker):
        worker.sql("SET innodb_lock_wait_timeout = 17")
        worker.call("with_locked_teams", worker.db, [1], lambda *_: True)
        with pytest.raises(CodeError):
            worker.call("with_locked_teams", worker.db, [404], lambda *_: True)
        assert worker.sql("SELECT @@innodb_lock_wait_timeout") == [(17,)]

    run("pessimistic_locking", steps, language, "mysql")


@pytest.mark.needs("current-php", "redis", "mysql")
@pytest.mark.slow
def test_a_change_inside_a_shared_collection_is_not_silently_dropped():
    pattern = "partial_update/changed_columns"
    with Lab(pattern, scenario(pattern)["CASES"][0], "laravel", "mysql") as lab:
        lab.sources.append("""<?php function addTag() {
            $values = ['description' => collect()];
            $values['description']->push('new');
            saveChanges(1, $values, $values);
        }""")
        with pytest.raises(CodeError, match="toArray"):
            lab.run(lambda worker: worker.call("add_tag"))


def run_in_laravel(pattern, source, steps):
    case = Case("steps", steps, str, scenario(pattern)["CASES"][0].setup, workers="A")
    with Lab(pattern, case, "laravel", "sqlite") as lab:
        lab.sources.append(f"<?php {source}")
        lab.run()


@pytest.mark.needs("current-php", "redis")
@pytest.mark.slow
def test_a_new_default_leaves_another_tenants_default_alone():
    source = """function hideAddress(int $id) {
        Models\\Address::addGlobalScope(fn ($query) => $query->where('id', '<>', $id));
    }"""

    def steps(worker):
        worker.lab.sql("DELETE FROM addresses")
        rows = "(1, 1, TRUE), (2, 1, TRUE), (3, 1, FALSE)"
        worker.lab.sql(f"INSERT INTO addresses (id, user_id, is_default) VALUES {rows}")
        worker.call("hide_address", 1)
        assert worker.call("make_default", 1, 3)
        assert worker.sql("SELECT id FROM addresses WHERE is_default") == [(1,), (3,)]

    run_in_laravel("pessimistic_locking/switch_default", source, steps)


@pytest.mark.needs("current-php", "redis")
@pytest.mark.slow
def test_another_tenants_post_gets_no_vote():
    source = """function hidePosts() {
        Models\\Post::addGlobalScope(fn ($query) => $query->whereRaw('0 = 1'));
    }"""

    def steps(worker):
        worker.call("hide_posts")
        for function, value in [("set_like", True), ("set_vote", 1)]:
            with pytest.raises(CodeError, match="ModelNotFound"):
                worker.call(function, 1, 7, value)

    run_in_laravel("unique_constraint/vote", source, steps)


@pytest.mark.needs("current-php", "redis")
@pytest.mark.slow
@pytest.mark.parametrize(
    "member, error",
    [
        ("function getBalanceAttribute($cents) { return $cents / 100; }", "must not convert"),
        ("function save(array $options = []) { return false; }", "cancelled the save"),
    ],
)
def test_debit_records_nothing_unless_the_model_saves_the_cents(member, error):
    source = rf"""namespace App\Models;
        class Wallet extends \Illuminate\Database\Eloquent\Model {{ {member} }}"""

    def steps(worker):
        with pytest.raises(CodeError, match=error):
            worker.call("debit", 1, "a", 1)
        assert not worker.sql("SELECT amount FROM ledger")

    run_in_laravel("conditional_update/wallet_debit", source, steps)
