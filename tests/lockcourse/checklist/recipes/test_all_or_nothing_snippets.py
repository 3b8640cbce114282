"""Reports, purchases and orders use the framework's own transaction."""

import json
import re
from contextlib import closing, suppress

import pytest

from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.databases import open_database, statements
from tests.lockcourse.checklist.pull_requests.application import Application, needs
from tests.lockcourse.checklist.recipes import test_django_advice as django_advice

pytestmark = [pytest.mark.slow, pytest.mark.server]
app, django = django_advice.app, django_advice.django
REPORT, DEBITS, ORDER = "bulk_job_blocks_site", "balance_overdrawn", "half_saved_order"
WALLETS = "CREATE TABLE wallets AS SELECT 1 AS id, 100 AS credit, 5 AS points"


def snippet(recipe, framework, database):
    """The recipe's last snippet, which calls work() where the reader's code goes."""
    stack = {"stack_framework": framework, "stack_database": database}
    *_, last = filter(None, (fix.snippet_for(stack) for fix in catalogue().recipes[recipe].fixes))
    return re.sub(r"(//|#) .* here[.,].*", "work();", last.source)


@needs("mysql", "postgresql")
@pytest.mark.parametrize("database", ["mysql", "postgresql"])
def test_laravel(database, tmp_path):
    script = r"""
        [$schema, $snapshot, $debit, $save] = json_decode(getenv('SOURCES'));
        class Wallet extends Illuminate\Database\Eloquent\Model {
            public $timestamps = false, $guarded = [], $table = 'wallets';
        }
        class Order extends Wallet {
            public $table = 'parts';
            function lines() { return $this->hasMany(Order::class); }
        }
        function work() { $GLOBALS['work'](); }
        Schema::dropAllTables();
        DB::unprepared($schema);
        Schema::create('parts', fn ($table) => [$table->id(), $table->integer('order_id')]);

        [$work, $walletId, $cents] = [fn () => null, 1, 40];
        foreach ([6 => 100, 0 => 60, 5 => 20] as $points => $left) {
            try { eval($debit); } catch (DomainException) {}
            same($left, Wallet::value('credit'));
        }

        [$attributes, $lines] = [['order_id' => 0], [[], []]];
        foreach ([$work, fn () => throw new DomainException()] as $work) {
            try { eval($save); } catch (DomainException) {}
            same(3, Order::count());
        }

        app()['env'] = 'testing';
        DB::beginTransaction(); // As RefreshDatabase does.
        [$work, $cents, $points] = [fn () => null, 1, 0];
        Wallet::updated(function ($wallet) use (&$observed) { $observed = $wallet->credit; });
        array_map(function ($source) use ($walletId, $cents, $points, $attributes, $lines) {
            eval($source);
        }, [$debit, $save, $snapshot]);
        same(19, $observed, 'Model events must fire.');
        DB::rollBack();

        $other = DB::connectUsing('other', Arr::except(DB::getConfig(), 'name'));
        DB::setReadPdo($other->getPdo());
        $work = function () use ($other) {
            $before = Wallet::value('credit');
            $other->table('wallets')->increment('credit');
            echo json_encode([$before, Wallet::value('credit')]);
        };
        eval($snapshot);
    """
    sources = [WALLETS, *(snippet(one, "laravel", database) for one in (REPORT, DEBITS, ORDER))]
    assert Application(tmp_path).run(script, database, {"SOURCES": json.dumps(sources)}) == [20, 20]


@django_advice.on("mysql", "postgresql")
def test_django(app):
    from django.core.exceptions import ValidationError
    from django.db import connection, transaction
    from django.test import TestCase

    def run(recipe, work=lambda: None, **names):
        source = snippet(recipe, "django", app.name)
        source = source.replace('"credit"', '"end"').replace('"points"', '"start"')
        source = source.replace("order.lines", "order.item_set")
        names |= {"connection": connection, "transaction": transaction, "F": app.F, "work": work}
        with suppress(ValidationError, ZeroDivisionError):
            exec(source, names | {"ValidationError": ValidationError})

    wallet = app.Booking.objects.create(end=100, start=5)
    for points, left in ((6, 100), (0, 60), (5, 20)):
        run(DEBITS, Wallet=app.Booking, wallet_id=wallet.pk, cents=40, points=points)
        assert app.Booking.objects.get().end == left

    def report():
        seen.append(app.items.get().n)
        app.server.sql("UPDATE items SET n = 2")
        seen.append(app.items.get().n)

    seen = []
    run(REPORT, report)
    assert seen == [1, 1]

    for work in (lambda: None, lambda: 1 / 0):
        run(ORDER, work, Order=app.User, attributes={}, lines=[{}, {}])
        assert (app.User.objects.count(), app.items.count()) == (1, 3)

    atomics = TestCase._enter_atomics()
    try:
        run(DEBITS, Wallet=app.Booking, wallet_id=wallet.pk, cents=1, points=0)
        run(REPORT, lambda: seen.append(app.Booking.objects.get().end))
        assert seen[-1] == 19
    finally:
        TestCase._rollback_atomics(atomics)


def test_sql_overdraws_neither_balance(tmp_path):
    source = re.sub("--.*", "", snippet(DEBITS, "other", "sqlite")).replace(":id", "1")
    with closing(open_database("sqlite", tmp_path)) as db:
        db.sql(WALLETS)
        for statement in [*statements(source)] * 2:
            db.sql(statement.replace(":cents", "60").replace(":points", "3"))
        assert db.sql("SELECT credit, points FROM wallets") == [(40, 2)]
