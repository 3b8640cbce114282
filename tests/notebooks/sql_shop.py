"""The shop's tables and a PHP harness, shared by the tests of chapters 05 and 05b."""

import re

import pytest

from tests.notebooks.contents import LIBRARY_NOTES, prose

#: The statements with which the library notes limit a row lock's wait and hold on PostgreSQL.
POSTGRESQL_LIMITS = re.findall("`(SET LOCAL .*?)`", prose(LIBRARY_NOTES))

SCHEMA = (
    "CREATE TABLE customers (id INT PRIMARY KEY, credit INT CHECK (credit < 999), version INT)",
    "INSERT INTO customers VALUES (1, 100, 1)",
    "CREATE TABLE redemptions (code VARCHAR(20) PRIMARY KEY, customer_id INT NOT NULL, "
    "FOREIGN KEY (customer_id) REFERENCES customers (id))",
    "CREATE TABLE products (id INT PRIMARY KEY, stock INT)",
    "INSERT INTO products VALUES (1, 3)",
    "CREATE TABLE reservations (customer_id INT, product_id INT)",
    "CREATE TABLE invoices (id INT PRIMARY KEY, customer_id INT, due INT)",
)

HARNESS = r"""
bootLaravel();
$driver = $db->getAttribute(PDO::ATTR_DRIVER_NAME);
$other = new PDO($dsn);

// Lets a test act on the other connection just before one of this connection's statements.
class Statement extends PDOStatement {
    public static array $before = [];
    public function execute(?array $params = null): bool {
        (self::$before[strtoupper(strtok($this->queryString, ' '))] ?? fn () => null)();
        return parent::execute($params);
    }
}
$db->setAttribute(PDO::ATTR_STATEMENT_CLASS, [Statement::class]);

function attempt(callable $call) {
    try { return $call(); }
    catch (PDOException) { return 'database error'; }
    catch (RuntimeException | InvalidArgumentException $e) { return $e->getMessage(); }
}
function credit(string $suffix = '') {
    return $GLOBALS['other']->query("SELECT credit FROM customers $suffix")->fetchColumn();
}
function customerIsLocked() {
    return attempt(fn () => credit('FOR UPDATE NOWAIT')) === 'database error';
}
$out = [];
"""

MARIADB = pytest.param("MariaDB", marks=pytest.mark.needs("mariadb"))
mariadb_only = pytest.mark.parametrize("shop", [MARIADB], indirect=True)


@pytest.fixture(params=["PostgreSQL", MARIADB])
def shop(request, php, real):
    """Run PHP fragments against the shop's tables, and return what they put in `$out`."""
    dsn = real(request.param, *SCHEMA).dsn
    return lambda *code: php(HARNESS, *code, "echo json_encode($out);", dsn=dsn)
