"""The remedies for a rollback that the framework has missed in the reader's code."""

import json
import subprocess
from contextlib import closing
from pathlib import Path

import pytest

from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.view.shared_steps import STEPS
from tests.lockcourse.checklist.patterns.harness.databases import open_database
from tests.lockcourse.checklist.patterns.harness.rollbacks import CONFLICT, DEADLOCK
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view
from tests.notebooks.contents import block
from tests.php_stacks import current_php
from tests.requirements import php_of

APPLICATION = Path(__file__).with_name("lost_transactions.php")
LISTENER = (STEPS / "CloseLostTransaction.php").read_text("utf-8")
CREDIT = render("idempotent_consumer", "symfony", "mysql")
SAVE_ORDERS = "work([fn ($message) => saveOrder($message->id)]);"
ON_MYSQL = pytest.param("mysql", marks=pytest.mark.needs("current-php", "mysql"))
ON_MARIADB = pytest.param("mariadb", marks=pytest.mark.needs("current-php", "mariadb"))


class Shop:
    """Its first flush() meets a deadlock on MySQL, or error 1020 on MariaDB."""

    def __init__(self, db, database, folder):
        self.db, self.folder = db, folder
        self.fault = DEADLOCK if database == "mysql" else CONFLICT
        self.failure = self.fault.statement(database)
        procedure = DEADLOCK.procedure if database == "mysql" else ""
        db.load(f"{CREDIT.schema}{procedure}CREATE TABLE orders (id SERIAL, message INT);")
        db.sql("INSERT INTO wallets VALUES (1, 0)")

    def run(self, *sources, php=None, first=APPLICATION):
        script = f"require '{first}';"
        for index, source in enumerate(sources):
            file = self.folder / f"{index}.php"
            file.write_text("<?php " + source.removeprefix("<?php"), "utf-8")
            script += f"require '{file}';"
        settings = json.dumps({**self.db.server.address, "dbname": self.db.name})
        command = [php or current_php(), "-r", script, settings, self.failure]
        return subprocess.check_output(command, text=True, timeout=120)

    @property
    def orders(self):
        return sorted(message for (message,) in self.db.sql("SELECT message FROM orders"))


@pytest.fixture(params=[ON_MYSQL, ON_MARIADB])
def shop(request, tmp_path):
    with closing(open_database(request.param, None)) as db:
        yield Shop(db, request.param, tmp_path)


@pytest.mark.upstream_bug
def test_one_deadlock_duplicates_later_orders(shop):
    shop.run(SAVE_ORDERS)
    assert shop.orders.count(3) == 4


def test_with_the_listener_each_order_is_saved_once(shop):
    shop.run(LISTENER, SAVE_ORDERS)
    assert shop.orders == [1, 2, 3]


def test_the_listener_also_acts_if_the_handler_only_logs_its_error(shop):
    script = """work([function ($message) {
        try {
            $GLOBALS['em']->wrapInTransaction(fn () => saveOrder($message->id));
        } catch (Exception) {
            echo $message->id;
        }
    }], middleware: []);"""
    assert shop.run(LISTENER, script) == "1"


def test_the_listener_keeps_a_transaction_that_is_really_open(shop):
    shop.failure = "SIGNAL SQLSTATE '45000'"
    shop.run(LISTENER, f"$db->beginTransaction(); {SAVE_ORDERS} $db->commit();")
    assert shop.orders == [1, 2, 3]


@pytest.mark.parametrize("keeps_helper, balance", [(True, 3), (False, 2)])
def test_a_second_handler_needs_the_listings_helper_too(shop, keeps_helper, balance):
    """Without it, the event's ID is saved without the credit, and the retry is skipped."""
    listing = CREDIT.source.replace("$updated = ", "saveOrder((int) $operationId); $updated = ")
    if not keeps_helper:
        listing = listing.replace(
            "transactional($em, $apply, flush: true)", "$em->wrapInTransaction($apply)"
        )
    credit = "fn ($message) => creditWallet($GLOBALS['em'], $message->id, 1, 1)"
    shop.run(LISTENER, listing, f"work([fn () => failOnce(), {credit}]);")
    assert shop.db.sql("SELECT balance FROM wallets") == [(balance,)]
    assert shop.orders == [1, 2, 3]


def test_a_command_continues_after_closing_the_connection(shop):
    shop.run("""foreach ([1, 1, 2] as $id) {
        try {
            $em->wrapInTransaction(fn () => saveOrder($id));
            $db->executeStatement('UPDATE wallets SET balance = balance + 1');
        } catch (Exception) {
            $db->isTransactionActive() && $db->close();
            resetManager();
        }
    }""")
    assert (shop.orders, shop.db.sql("SELECT balance FROM wallets")) == ([1, 2], [(2,)])


def half_saved_order():
    stack = {"stack_framework": "symfony", "stack_database": "mysql"}
    snippet = catalogue().recipes["half_saved_order"].fixes[0].snippet_for(stack)
    return f"$order = new Order(1); $lines = []; {snippet.source}"


@pytest.mark.parametrize(
    "pattern, call",
    [
        ("state_transition", "wrapInTransaction($em, fn () => saveOrder(1));"),
        ("single_primary", "transaction(doctrinePdo($em), fn () => saveOrder(1));"),
        (None, half_saved_order()),
    ],
    ids=["wrapper", "pdo", "snippet"],
)
def test_the_caller_gets_the_first_failure_and_a_usable_connection(shop, pattern, call):
    listing = render(pattern, "symfony", "mysql").source if pattern else ""
    report = "echo $error->getCode(), ' ', $db->getTransactionNestingLevel();"
    script = f"try {{ {call} }} catch (Doctrine\\DBAL\\Exception $error) {{ {report} }}"
    assert shop.run(listing, script) == f"{shop.fault.code} 0"
    assert not shop.orders


def test_a_nested_snippet_is_not_retried_outside_its_lost_transaction(shop):
    script = """work([function ($message) {
        foreach ([1, 2] as $attempt) {
            $em = $GLOBALS['em'];
            try {
                SNIPPET
                return;
            } catch (Doctrine\\DBAL\\Exception\\RetryableException) {
                resetManager();
            }
        }
    }]);"""
    snippet = half_saved_order().replace("Order(1)", "Order($message->id)")
    shop.run(LISTENER, script.replace("SNIPPET", snippet))
    assert shop.orders == [1, 2, 3]


def test_a_transaction_that_dbal_does_not_count_fails_loudly(shop):
    """DAMADoctrineTestBundle opens one like this."""
    script = """$db->getNativeConnection()->beginTransaction();
        try { addMember($em, 1, 1); } catch (Exception $error) { echo $error->getCode(); }"""
    assert shop.run(render("pessimistic_locking", "symfony", "mysql").source, script) == "1568"


@pytest.mark.needs("laravel-10", "mariadb")
@pytest.mark.parametrize("shop", ["mariadb"], indirect=True)
@pytest.mark.parametrize("has_resolver, saved", [(True, [1]), (False, [2])])
def test_the_resolver_lets_laravel_10_recover_from_error_1020(shop, has_resolver, saved):
    script = r"""
        $settings = json_decode($argv[1], true);
        $capsule = new Illuminate\Database\Capsule\Manager();
        $capsule->addConnection($settings + [
            'driver' => 'mysql', 'database' => $settings['dbname'], 'username' => $settings['user'],
        ]);
        $db = $capsule->getConnection();
        $conflicts = function () use ($db, $argv) {
            static $attempts = 0;
            ++$attempts === 1 && $db->transaction(fn () => $db->unprepared($argv[2]));
            $db->table('orders')->insert(['message' => 1]);
        };
        $declines = fn () => throw_if($db->table('orders')->insert(['message' => 2]));
        foreach ([$conflicts, $declines] as $job) {
            try { $db->transaction($job, 2); } catch (Exception) {}
        }
    """
    resolver = block("notes", "resolverFor") if has_resolver else ""
    shop.run(resolver, script, php=php_of("trixie"), first="Illuminate/autoload.php")
    assert shop.orders == saved


@pytest.mark.slow
@pytest.mark.parametrize(
    "recipe, framework, database, notes",
    [
        ("balance_overdrawn", "symfony", "mysql", {"messenger", "tests-with-dama"}),
        ("duplicate_key_error", "symfony", "mariadb", {"messenger"}),
        ("remote_call_unknown", "symfony", "mysql", {"messenger"}),
        ("remote_call_unknown", "symfony", "postgresql", set()),
        ("balance_overdrawn", "symfony", "postgresql", set()),
        ("balance_overdrawn", "php", "mysql", set()),
    ],
)
def test_only_affected_results_get_the_remedies(recipe, framework, database, notes):
    stack = {"stack_framework": framework, "stack_database": database}
    view = str([result_view(path | stack) for path in paths(recipe)])
    words = {"messenger": "class CloseLostTransaction", "tests-with-dama": ".md#tests-with-dama"}
    assert {one for one in words if words[one] in view} == notes
