"""On PostgreSQL, the row lock's `WAIT_SECONDS` does not limit the total wait."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import psycopg
import pytest

from lockcourse.checklist.code.folders import LANGUAGES
from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.harness.databases import open_database


@pytest.mark.parametrize("language", LANGUAGES)
def test_the_listing_says_so(language):
    assert "for each holder" in render("pessimistic_locking", language, "postgresql").excerpt
    assert "for each holder" not in render("pessimistic_locking", language, "mysql").source


@pytest.mark.needs("postgresql")
@pytest.mark.slow
def test_the_wait_restarts_for_the_next_holder():
    code, listing = render("pessimistic_locking", "python", "postgresql"), {}
    exec(f"{code.source}\n{code.addition}", listing)
    lock = "BEGIN; SELECT * FROM teams FOR UPDATE"
    with closing(open_database("postgresql", None)) as db, ThreadPoolExecutor() as pool:

        def enqueue(connection, function, *arguments):
            session = connection.info.backend_pid
            call = pool.submit(function, connection, *arguments)
            while not (db.is_waiting(session) or call.done()):
                time.sleep(0.01)
            return call

        db.load(f"{code.schema}INSERT INTO teams VALUES (1, 1);")
        with db.connect() as waiter, db.connect() as second, db.connect() as first:
            first.execute(lock)
            enqueue(second, psycopg.Connection.execute, lock)
            call = enqueue(waiter, listing["add_member"], 1, 1)
            time.sleep(0.5)  # A limit on the total would count this time.
            handover = time.monotonic()
            first.commit()
            assert isinstance(call.exception(), psycopg.errors.LockNotAvailable)
            assert time.monotonic() - handover >= listing["WAIT_SECONDS"]
