"""Run a few lines of a Python worker on each database, including the website's."""

import contextlib

import pytest

from locklab import simulate
from locklab.stores import mariadb, postgres, sqlite
from tests.lockcourse.publish.browser.sql_on_node import on_pglite

SQLITE = pytest.param("sqlite")
MARIADB = pytest.param("mariadb", marks=pytest.mark.needs("mariadb"))
POSTGRES = pytest.param(
    "postgres",
    marks=[pytest.mark.needs("postgresql"), pytest.mark.stack("postgres", preferred=True)],
)
PGLITE = pytest.param(
    "pglite", marks=[pytest.mark.needs("node", "postgresql"), pytest.mark.stack("pglite")]
)
DECLARATIONS = {"sqlite": sqlite, "mariadb": mariadb, "postgres": postgres, "pglite": postgres}
ITEMS = (
    "CREATE TABLE item (id INT PRIMARY KEY, name TEXT, s INT, price DECIMAL(20, 2))",
    "INSERT INTO item VALUES (1, 'salt', 4, 0.30), (2, '5%', 3, 10)",
)


def on(*databases):
    return pytest.mark.parametrize("database", databases)


on_all = on(SQLITE, MARIADB, POSTGRES, PGLITE)
on_servers = on(MARIADB, POSTGRES, PGLITE)


@contextlib.contextmanager
def declaring(database, tables):
    """Yield a setup that declares the tables as `db`."""

    def setup(lab):
        lab.shared.db = DECLARATIONS[database](*tables)

    with on_pglite() if database == "pglite" else contextlib.nullcontext():
        yield setup


def run(database, body, tables=ITEMS):
    """Return what `body(db, me)` returns in a worker, or raise its exception."""
    with declaring(database, tables) as setup:
        trace = simulate(lambda me: body(me.shared.db, me), workers="A", setup=setup)
    if error := trace.pending["A"].error:
        raise error
    return trace.pending["A"].value


def rows(database, *arguments):
    return run(database, lambda db, me: db.execute(*arguments).rows)


def programming_error(database, *arguments):
    """Return the message of the driver's ProgrammingError, which the call must raise."""

    def body(db, me):
        with pytest.raises(db.ProgrammingError) as caught:
            db.execute(*arguments)
        return str(caught.value)

    return run(database, body)
