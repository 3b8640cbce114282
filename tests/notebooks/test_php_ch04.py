"""Run the PHP and SQL in chapter 04 against MariaDB."""

import re

import pytest

from tests.notebooks.contents import NOTEBOOKS, block, sources
from tests.notebooks.listings import listing

pytestmark = pytest.mark.needs("current-php", "mariadb")
CHAPTER = next(path for path in NOTEBOOKS if path.name.startswith("04"))


@pytest.fixture
def run(php, real):
    """Return `$bought` and the final credit after running the code."""
    db = real(
        "MariaDB",
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
        "INSERT INTO customers VALUES (1, 100)",
        block("04", "ALTER TABLE", "sql"),
    )
    return lambda *code: php(
        listing("04", "function updateCredit"),
        "$id = 1;",
        *code,
        "$credit = $db->query('SELECT credit FROM customers')->fetchColumn();",
        "echo json_encode([$bought, $credit]);",
        dsn=db.dsn,
    )


@pytest.fixture(params=["pdo", "laravel"])
def buy(request):
    if request.param == "laravel":
        return "bootLaravel();" + listing("notes", "DB::getPdo")
    return "$bought = updateCredit($db, $id, $calculate);"


@pytest.mark.parametrize("price", [30, 0])
def test_a_purchase_is_deducted(run, buy, price):
    assert run(f"$calculate = fn ($credit) => $credit - {price};", buy) == [True, 100 - price]


def test_a_stale_write_between_the_new_holders_read_and_write_is_rejected(run, buy):
    overlap = """
    $second = new Fiber(
        fn () => updateCredit(new PDO($dsn), 1, fn ($credit) => $credit - Fiber::suspend())
    );
    $calculate = function ($credit) use ($second) {
        $second->start();
        return $credit - 30;
    };
    """
    assert run(overlap, buy, "$second->resume(45);") == [False, 55]


def test_an_old_snapshot_in_the_callers_transaction_loses_no_update(run, buy):
    old_snapshot = """
    $calculate = fn ($credit) => $credit - 30;
    // Newer MariaDB versions would abort the claim. MySQL has no such check.
    if ($db->query("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'")->fetchAll()) {
        $db->exec('SET innodb_snapshot_isolation = OFF');
    }
    $db->beginTransaction();
    $db->query('SELECT credit FROM customers')->fetchAll();
    updateCredit(new PDO($dsn), 1, $calculate);
    """
    assert run(old_snapshot, buy, "$db->commit();") == [True, 40]


def test_the_laravel_listing_reconnects_after_the_server_closed_an_idle_connection(run):
    closed = r"""
    parse_str(strtr(substr($dsn, strlen('mysql:')), ';', '&'), $address);
    $login = ['database' => $address['dbname'], 'username' => $address['user']];
    bootLaravel(database: $login + $address);
    $db->exec('KILL ' . \Illuminate\Support\Facades\DB::scalar('SELECT CONNECTION_ID()'));
    $calculate = fn ($credit) => $credit - 30;
    """
    without_reconnecting = r"""
    try { $bought = updateCredit(\Illuminate\Support\Facades\DB::getPdo(), $id, $calculate); }
    catch (PDOException) { $bought = 'failed'; }
    """
    assert run(closed, without_reconnecting) == ["failed", 100]
    assert run(closed, listing("notes", "DB::getPdo")) == [True, 70]


def test_an_unknown_customer_is_an_error(run):
    code = """
    try { updateCredit($db, 2, fn () => 0); }
    catch (OutOfBoundsException $e) { $bought = $e->getMessage(); }
    """
    assert run(code) == ["Unknown customer 2", 100]


@pytest.mark.parametrize("result", ["null", "false", "69.5"])
def test_a_calculation_that_returns_no_integer_changes_nothing(run, result):
    code = f"""
    $db->exec("SET sql_mode = ''");
    try {{ $bought = updateCredit($db, 1, fn () => {result}); }}
    catch (\\UnexpectedValueException) {{ $bought = 'refused'; }}
    """
    assert run(code) == ["refused", 100]


@pytest.fixture
def sync(php, real):
    """Return `$saved` and the final price. `$sync` is the listing, and `$rival` a second worker."""
    db = real(
        "MariaDB",
        "CREATE TABLE products (id INT PRIMARY KEY, price INT)",
        "INSERT INTO products VALUES (1, 25)",
    )
    column = re.search(r"`(\$table->.+?)`", "".join(sources(CHAPTER, "markdown")))[1]
    return lambda code: php(
        "bootLaravel();",
        listing("04", "function syncPrice"),
        rf"""$schema = \Illuminate\Support\Facades\DB::getSchemaBuilder();
        $schema->table('products', fn ($table) => {column});
        $sync = \App\syncPrice(...);
        $rival = new PDO($dsn);
        $rival->exec('SET innodb_lock_wait_timeout = 0');""",
        code,
        "echo json_encode([$saved, $rival->query('SELECT price FROM products')->fetchColumn()]);",
        dsn=db.dsn,
    )


@pytest.mark.parametrize("price", [30, 25])
def test_a_fetched_price_is_saved_even_if_it_is_the_same(sync, price):
    assert sync(f"$saved = $sync(1, fn () => {price});") == [True, price]


def test_a_slow_fetch_does_not_replace_a_newer_price(sync):
    code = "$saved = $sync(1, fn () => $sync(1, fn () => 35) ? 30 : 0);"
    assert sync(code) == [False, 35]


def test_the_claim_is_committed_before_the_fetch_and_leaves_the_row_unlocked(sync):
    code = """$saved = $sync(1, function () use ($rival) {
        return 100 + $rival->query('SELECT fence FROM products FOR UPDATE')->fetchColumn();
    });"""
    assert sync(code) == [True, 101]


def test_an_earlier_claim_is_rejected_even_if_it_writes_first(sync):
    code = """
    $second = new Fiber(fn () => $sync(1, fn () => Fiber::suspend()));
    $saved = $sync(1, fn () => $second->start() ?? 30);
    $second->resume(35);
    """
    assert sync(code) == [False, 35]


@pytest.mark.parametrize("call", ["$sync(2, fn () => 30)", "$sync(1, fn () => null)"])
def test_an_unknown_product_or_a_missing_price_is_an_error(sync, call):
    code = f"try {{ $saved = {call}; }} catch (RuntimeException) {{ $saved = 'refused'; }}"
    assert sync(code) == ["refused", 25]
