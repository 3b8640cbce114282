"""What chapter 04 says about designs and schedules that none of its cells runs."""

import ast

import pytest

from labkit import explore, replay
from lockcourse.publish.browser.definitions import needed
from locklab.engine.report import HOLDS, VIOLATED
from tests.notebooks.contents import NOTEBOOKS, sources
from tests.notebooks.test_execution import run_cell

pytestmark = [pytest.mark.slow, pytest.mark.needs("postgresql")]


@pytest.fixture
def chapter():
    code = sources(next(path for path in NOTEBOOKS if path.name.startswith("04")), "code")
    statements = needed("sync_without_claim, with_supplier, prices", code)
    names = {"__name__": "__main__"}
    run_cell("\n".join(ast.unparse(statement.node) for statement in statements), "<04>", names)
    return names


def test_the_sync_without_a_claim_survives_the_opening_story(chapter):
    workers = chapter["with_supplier"](chapter["sync_without_claim"])
    trace = replay(workers, "A A t S B B B B A A", **chapter["prices"])
    assert not trace.broken
    assert trace.steps[8].reply == "0"


@pytest.mark.parametrize(("fetches_first", "verdict"), [(False, HOLDS), (True, VIOLATED)])
def test_a_version_column_protects_the_price_if_it_is_read_first(chapter, fetches_first, verdict):
    def sync(me):
        early = fetches_first and chapter["fetch_price"](me)
        version = me.shared.db.execute("SELECT fence FROM products").value
        write = "UPDATE products SET price = ?, fence = fence + 1 WHERE fence = ?"
        me.shared.db.execute(write, early or chapter["fetch_price"](me), version)

    assert explore(chapter["with_supplier"](sync), **chapter["prices"]).verdict == verdict
