"""Drop the MySQL connection after each statement of every Laravel listing.

Laravel reconnects by itself, and outside its own transactions it sends the statement again.
"""

import re
from typing import NamedTuple

import pytest

from tests.faulty_proxy import FaultyProxy
from tests.notebooks.contents import block
from tests.notebooks.listings import LISTINGS, listing, with_dependencies

USES_LARAVELS_DATABASE = re.compile(
    r"DB::|Illuminate\\Database|Models|(?<!StoreFactory)::(query|find|where|create)"
)
TABLES = {
    "customers (id INT PRIMARY KEY, credit INT, version INT, fence BIGINT)": "(1, 100, 1, 0)",
    "products (id INT PRIMARY KEY, stock INT, price INT, fence BIGINT)": "(1, 10, 30, 0)",
    "redemptions (code VARCHAR(20) PRIMARY KEY, customer_id INT)": "('other', 1)",
    "payments (id VARCHAR(20) PRIMARY KEY, customer_id INT, amount INT)": "('other', 1, 1)",
    "reservations (customer_id INT, product_id INT)": "(1, 7)",
    "returns (id INT PRIMARY KEY, customer_id INT, amount INT, state TEXT)": "(7, 1, 5, 'pending')",
}
# A fencing token may advance without a purchase, so it is left out.
CONTENTS = """SELECT credit, version, stock, price, (SELECT COUNT(*) FROM redemptions),
    (SELECT COUNT(*) FROM payments), (SELECT COUNT(*) FROM reservations),
    (SELECT state FROM returns) FROM customers, products"""


class Driver(NamedTuple):
    """How to use a listing. `template` runs it in place of `%s`, and returns true on success."""

    chapter: str
    quote: str
    template: str


DRIVERS = {
    "01-sale": Driver("01", "DB::table", "%s return $sold;"),
    "04-fencing": Driver("notes", "DB::getPdo", "%s return $bought;"),
    "04-price": Driver("04", "function syncPrice", "%s return \\App\\syncPrice(1, fn () => 35);"),
    "05-voucher": Driver("05", "$redeemed =", "%s return $redeemed;"),
    "05-stock": Driver("05", "$taken =", "%s return $taken;"),
    "05-optimistic": Driver(
        "05", "$saved =", "$row = DB::table('customers')->first(); %s return $saved;"
    ),
    "05-pessimistic": Driver("05", "$bought =", "%s return $bought;"),
    "05-parent-row": Driver("05", "$reserved =", "%s return $reserved;"),
    "05-limits": Driver(
        "05",
        "wait_timeout",
        "$work = fn () => DB::table('customers')->decrement('credit') === 1; %s return $result;",
    ),
    "05b-retry": Driver(
        "05b",
        "DB::transaction($work",
        "$work = fn () => DB::table('customers')->decrement('credit') === 1; %s return $result;",
    ),
    "advisory": Driver(
        "notes",
        "DB::scalar",
        """$name = uniqid();
        $work = fn () => DB::scalar('SELECT IS_USED_LOCK(?) = CONNECTION_ID()', [$name])
            && DB::table('customers')->decrement('credit') === 1; %s return $result;""",
    ),
    "06-job": Driver(
        "06",
        "DB::table",
        """$returnId = 7;
        foreach (['first', 'second'] as $delivery) { %s }
        return DB::table('customers')->value('credit') == 105;""",
    ),
    "hour-purchase": Driver("one", "$bought = DB::", "%s return $bought;"),
    "10-payment": Driver("10", "DB::table", "%s creditPayment('pay_7', 1, 50); return true;"),
}

WORKER = """
$attempt = function () use ($settings, &$run) {
    bootLaravel(database: $settings);
    try { return $run(); } catch (PDOException) { return 'unknown'; }
};
$run = function () {
    [$id, $productId, $code, $amount, $price, $quantity] = [1, 1, 'GIFT', 20, 30, 3];
    $calculate = fn ($credit) => $credit - 30;
    %s
};
"""


@pytest.mark.needs("current-php", "mariadb")
@pytest.mark.parametrize("driver", DRIVERS.values(), ids=DRIVERS)
def test_a_lost_connection_never_repeats_or_splits_a_write(php_worker, real, driver):
    database = real("MariaDB", *(f"CREATE TABLE {table}" for table in TABLES))
    address = dict(part.split("=", 1) for part in database.dsn.removeprefix("mysql:").split(";"))
    upstream = address.get("unix_socket") or (address["host"], int(address["port"]))

    def reset():
        for table, rows in TABLES.items():
            database.execute(f"DELETE FROM {table.split()[0]}")
            database.execute(f"INSERT INTO {table.split()[0]} VALUES {rows}")

    def contents():
        return list(database.execute(CONTENTS))

    with FaultyProxy(upstream) as proxy:
        worker = php_worker(
            f"""$settings = ['host' => '127.0.0.1', 'port' => {proxy.port},
                'database' => '{address["dbname"]}', 'username' => '{address["user"]}',
                'password' => '{address.get("password", "")}'];""",
            WORKER % (driver.template % listing(driver.chapter, driver.quote)),
            dsn=database.dsn,
        )
        reset()
        before = contents()
        assert worker("attempt") is True
        after = contents()
        assert after != before
        allowed = [(True, after), ("unknown", before), ("unknown", after)]
        for position in proxy.each_reply("drop"):
            reset()
            assert (worker("attempt"), contents()) in allowed, f"Reply {position} was dropped."


def test_every_listing_that_uses_laravels_database_has_a_driver():
    driven = {block(driver.chapter, driver.quote) for driver in DRIVERS.values()}
    recommended = [code for code in LISTINGS if "// Do not copy" not in code]
    recommended.remove(block("notes", "resolverFor"))  # It sends no statement.
    assert set(filter(USES_LARAVELS_DATABASE.search, recommended)) == driven


def test_no_laravel_listing_begins_a_transaction_that_laravel_does_not_know_about():
    for code in filter(USES_LARAVELS_DATABASE.search, LISTINGS):
        assert "->beginTransaction" not in "".join(with_dependencies(code)), code
