"""An entity keeps its change after a rollback, but no later flush() may save it."""

from contextlib import suppress
from pathlib import Path

import pytest

from tests.lockcourse.checklist.patterns.callbacks.running import on
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.rollbacks import INVITATION
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Worker

MISSING = 2
#: For each pattern, a row that it needs and a call that succeeds.
CALLS = {
    "conditional_update": ("products VALUES (1, 1)", "take_stock", 1, 1),
    "conditional_update/claim_row": ("items VALUES (1, NULL)", "claim_item", 1, 1),
    "idempotent_consumer": ("wallets VALUES (1, 0)", "credit_wallet", "evt_1", 1, 30),
    "unique_constraint": ("users (email) VALUES ('old')", "get_or_create_user", "new"),
    "gapless_sequence": ("number_series VALUES ('A', 1)", "issue_invoice", "A", 1),
}


@on(["symfony"])
@pytest.mark.parametrize("fails, then", [("work", "retry"), ("work", "flush"), ("commit", "retry")])
@pytest.mark.parametrize("pattern", CALLS)
def test_a_failed_change_is_not_saved(framework, database, pattern, fails, then):
    row, *call = CALLS[pattern]

    def requests(worker: Worker) -> None:
        lab.sql("CREATE TABLE credits (id INT PRIMARY KEY, amount INT)")
        lab.sql("INSERT INTO credits VALUES (1, 0)")
        lab.sql(f"INSERT INTO {row}")
        if fails == "commit":
            worker.call("fail_next_commit")
        with pytest.raises(CodeError, match="The first attempt fails|no active transaction"):
            worker.call(*call)
        with suppress(CodeError):
            worker.call(*(call if then == "retry" else ["flush_entities"]))
        worker.call("next_request")
        worker.call(*call)
        if pattern.startswith("conditional_update"):
            worker.call("add_credit", False)  # A refusal must not flush the caller's changes.
            assert not worker.call(call[0], MISSING, 1)

    work = r"\1addCredit(flush: false);" + ("failOnce();" if fails == "work" else "")
    case = Case("credit", requests, lambda lab: "", workers="A", wrap_in_transaction=False)
    with Lab(pattern, case, framework, database) as lab:
        lab.sources[0] = INVITATION.sub(work, lab.sources[0])
        lab.sources.append(Path(__file__).with_name("symfony_orm.php").read_text("utf-8"))
        lab.run()
        assert lab.value("SELECT amount FROM credits") == 30
