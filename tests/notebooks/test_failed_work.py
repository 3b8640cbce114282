"""Work that throws under a chapter's lock reaches the caller, and leaves nothing to commit."""

import ast
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import fakeredis
import pytest

from labkit import explore, mariadb
from lockcourse.publish.browser.definitions import needed
from locklab.engine.report import HOLDS
from tests.notebooks.contents import NOTEBOOKS, sources
from tests.notebooks.test_execution import run_cell


class WorkError(Exception):
    pass


def definitions(chapter: str, names: str) -> dict[str, Any]:
    (path,) = (path for path in NOTEBOOKS if path.name.startswith(f"{chapter}-"))
    statements = needed(names, sources(path, "code"))
    namespace = {"__name__": "__main__"}
    run_cell("\n".join(ast.unparse(one.node) for one in statements), f"<{names}>", namespace)
    return namespace


@pytest.mark.parametrize("fails", [True, False])
def test_a_purchase_that_outlasts_its_lock_keeps_its_outcome(fails, caplog):
    class SlowRedis(fakeredis.FakeRedis):
        def get(self, name):
            self.delete("lock:credit")
            if fails:
                raise WorkError
            return 100

    buy = definitions("02", "buy_with_library")["buy_with_library"]
    with pytest.raises(WorkError) if fails else nullcontext():
        assert buy(SimpleNamespace(redis=SlowRedis())) is True
    assert "Could not release lock:credit" in caplog.text


@pytest.mark.needs("mariadb")
def test_the_next_transaction_does_not_commit_failed_work():
    def write_and_throw(me):
        me.shared.db.execute("BEGIN")
        me.shared.db.execute("UPDATE customers SET credit = 70")
        raise WorkError

    names = definitions("05", "lock_around_transaction, database, CUSTOMERS")
    names["buy"] = write_and_throw

    def worker(me):
        try:
            names["lock_around_transaction"](me)
        except WorkError:
            me.shared.db.execute("COMMIT")  # MySQL does this at the next BEGIN.
            me.shared.db.execute("UPDATE customers SET credit = credit + 1")  # The next request.
            return "failed"

    def nothing_saved(lab):
        credit = lab.shared.db.execute("SELECT credit FROM customers").value
        if (lab.returned["A"], credit) != ("failed", 101):
            return f"A returned {lab.returned['A']}, and the credit is {credit}"

    setup = names["database"](mariadb, names["CUSTOMERS"])
    result = explore(worker, workers="A", setup=setup, check=nothing_saved, pauses=0)
    assert result.verdict == HOLDS, str(result)
