"""Compare chapter 05's picture of a hung holder with a PostgreSQL whose timeouts really run."""

import re
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from types import SimpleNamespace

import psycopg
import pytest

from labkit import many_requests
from tests.notebooks.test_php_ch05 import python_cell

pytestmark = [pytest.mark.repeat, pytest.mark.needs("postgresql")]

#: Events whose order decides an outcome are 0.25 s apart, or more.
MAX_DELAY_S = 0.2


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
    chapter, arguments = {}, {}
    exec(python_cell("def database"), chapter)
    chapter["many_requests"] = lambda designs, **options: arguments.update(options)
    exec(python_cell("def sell_optimistic"), chapter)
    exec(python_cell("LIMITS = [").replace("statement_timeout", setting), chapter)
    handler = chapter["designs"]["With limits"]

    picture = many_requests(handler, **arguments)
    counts = re.findall(r"(\d+) (?:returned '|failed with )(\w+)", picture.alt)
    drawn = Counter({outcome: int(count) for count, outcome in counts})
    database = real("PostgreSQL", *chapter["STOCK"])
    outcomes = real_outcomes(database, handler, arguments["requests"], arguments["per_second"])

    assert drawn["sold"] == 5
    assert outcomes - drawn == Counter(sold=extra_sales)
    assert database.execute("SELECT stock FROM products").fetchone() == (100 - outcomes["sold"],)
