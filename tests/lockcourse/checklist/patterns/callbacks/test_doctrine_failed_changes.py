"""An entity keeps its change after a rollback, but no later flush() may save it."""

from contextlib import suppress
from pathlib import Path

import pytest

from lockcourse.checklist.code.scenario import Case, CodeError, Worker
from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.rollbacks import INVITATION

FAILS_ONCE = r"\1addCredit(flush: false); failOnce();"
MISSING = 2


@on(["symfony"])
@pytest.mark.parametrize("then", ["retry", "flush"])
@pytest.mark.parametrize(
    "pattern, function, row",
    [
        ("conditional_update", "take_stock", "products VALUES (1, 1)"),
        ("conditional_update/claim_row", "claim_item", "items VALUES (1, NULL)"),
    ],
)
def test_a_failed_change_is_not_saved(framework, database, pattern, function, row, then):
    def requests(worker: Worker) -> None:
        lab.sql("CREATE TABLE credits (id INT PRIMARY KEY, amount INT)")
        lab.sql("INSERT INTO credits VALUES (1, 0)")
        lab.sql(f"INSERT INTO {row}")
        with pytest.raises(CodeError, match="The first attempt fails"):
            worker.call(function, 1, 1)
        with suppress(CodeError):
            worker.call(*((function, 1, 1) if then == "retry" else ("flush_entities",)))
        worker.call("next_request")
        worker.call(function, 1, 1)
        worker.call("add_credit", False)  # A refusal must not flush the caller's changes either.
        assert not worker.call(function, MISSING, 1)

    case = Case("credit", requests, lambda lab: "", workers="A", wrap_in_transaction=False)
    with Lab(pattern, case, framework, database) as lab:
        lab.sources[0] = INVITATION.sub(FAILS_ONCE, lab.sources[0])
        lab.sources.append(Path(__file__).with_name("symfony_orm.php").read_text("utf-8"))
        lab.run()
        assert lab.value("SELECT amount FROM credits") == 30
