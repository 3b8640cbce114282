"""Try the library notes' timeouts on a hung holder, in `many_requests` and on a real PostgreSQL."""

import re
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from types import SimpleNamespace

import psycopg
import pytest

from labkit import many_requests, postgres
from tests.notebooks.sql_shop import POSTGRESQL_LIMITS

pytestmark = [pytest.mark.slow, pytest.mark.needs("postgresql")]

#: Events whose order decides an outcome are 0.25 s apart, or more.
MAX_DELAY_S = 0.2
STOCK = [
    "CREATE TABLE products (id INT PRIMARY KEY, stock INT)",
    "INSERT INTO products VALUES (1, 100)",
]


def real_outcomes(database, handler, requests, per_second):
    """Send the requests in real time, and count their results and their exceptions' names."""
    connections = [database.connect() for _ in range(requests)]
    start = time.monotonic()

    def send(number):
        def execute(sql, *values):
            cursor = connections[number].execute(sql.replace("?", "%s"), values)
            return SimpleNamespace(value=cursor.description and cursor.fetchone()[0])

        shared = SimpleNamespace(db=SimpleNamespace(execute=execute))
        me = SimpleNamespace(name=chr(ord("A") + number), shared=shared, work=time.sleep)
        arrival = start + number / per_second
        time.sleep(max(0, arrival - time.monotonic()))
        with closing(connections[number]):
            execute("SELECT * FROM products")
            if time.monotonic() - arrival > MAX_DELAY_S:
                pytest.skip("This machine is too busy to send the requests on time.")
            try:
                return handler(me)
            except psycopg.Error as error:
                return type(error).__name__

    with ThreadPoolExecutor(requests) as pool:
        return Counter(pool.map(send, range(requests)))


@pytest.mark.parametrize("setting, extra_sales", [("statement_timeout", 0), ("lock_timeout", 1)])
def test_the_picture_matches_a_real_server_only_with_statement_timeout(real, setting, extra_sales):
    def sell(me):
        db = me.shared.db
        db.execute("BEGIN")
        for statement in POSTGRESQL_LIMITS:
            db.execute(statement.replace("statement_timeout", setting))
        stock = db.execute("SELECT stock FROM products WHERE id = 1 FOR UPDATE").value
        me.work(12 if me.name == "A" else 0.1)
        db.execute("UPDATE products SET stock = ? WHERE id = 1", stock - 1)
        db.execute("COMMIT")
        return "sold"

    def setup(lab):
        lab.shared.db = postgres(*STOCK)

    traffic = {"requests": 8, "per_second": 0.8}
    picture = many_requests(sell, setup=setup, **traffic)
    counts = re.findall(r"(\d+) (?:returned '|failed with )(\w+)", picture.alt)
    drawn = Counter({outcome: int(count) for count, outcome in counts})
    database = real("PostgreSQL", *STOCK)
    outcomes = real_outcomes(database, sell, **traffic)

    assert drawn["sold"] == 5
    assert outcomes - drawn == Counter(sold=extra_sales)
    assert database.execute("SELECT stock FROM products").fetchone() == (100 - outcomes["sold"],)
