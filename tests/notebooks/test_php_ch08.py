"""Run the PHP in chapter 08."""

import pytest

from tests.notebooks.listings import listing

pytestmark = pytest.mark.needs("current-php", "mariadb")


@pytest.mark.parametrize("stock", [0, 1])
@pytest.mark.parametrize("laravel", [False, True])
def test_sells_only_what_is_in_stock(php, real, stock, laravel):
    database = real(
        "MariaDB",
        "CREATE TABLE products (id INT PRIMARY KEY, stock INT)",
        f"INSERT INTO products VALUES (1, {stock}), (2, 5)",
    )
    if laravel:
        code = ["bootLaravel();", listing("08", "DB::table")]
    else:
        code = [listing("08", "function sellItem"), "$sold = sellItem($db, $productId);"]
    sold = php("$productId = 1;", *code, "echo json_encode($sold);", dsn=database.dsn)
    assert sold is bool(stock)
    assert list(database.execute("SELECT stock FROM products ORDER BY id")) == [(0,), (5,)]
