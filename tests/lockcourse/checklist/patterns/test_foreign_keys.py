"""The reader's writes deadlock in a listing's transaction, unless they lock as its step says."""

import re
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from typing import Any

import pytest

from lockcourse.checklist.code.folders import LANGUAGES, code_ids
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.view.shared_steps import ShownCode, shared_steps, topics
from tests.lockcourse.checklist.patterns.harness.catalogue import in_one_language, scenario
from tests.lockcourse.checklist.patterns.harness.databases import open_database, query
from tests.lockcourse.checklist.patterns.harness.foreign_keys import (
    INSERT,
    LOCK,
    TABLES,
    UPDATE,
    ForeignKeyLab,
    Rivals,
)
from tests.lockcourse.checklist.patterns.harness.scenario import Case
from tests.lockcourse.checklist.patterns.test_rollbacks import cases, needs
from tests.lockcourse.checklist.recipes.test_snippet_rollbacks import MODELS, in_an_application
from tests.lockcourse.checklist.views import result_view
from tests.requirements import ROOT

pytestmark = pytest.mark.slow

#: The reader's table and column that a listing writes before their own code runs.
WRITTEN_FIRST = {
    "conditional_update/claim_row": ("items", "claimed_by"),
    "state_transition": ("deposits", "status"),
    "state_transition/forward_only": ("orders", "status"),
    "surplus_payment": ("orders", "status"),
    "charge": ("orders", "status"),  # A variant of idempotency_key.
    "unique_constraint": ("users", "email"),
    "partial_unique_index": ("users", "email"),
    "no_overlap": ("bookings", "room_id"),
    "no_overlap/shared_capacity": ("bookings", "room_type_id"),
    "gapless_sequence": ("invoices", "order_id"),
    "capacity": ("members", "user_id"),  # A variant of pessimistic_locking.
    "skip_locked/next_free_item": ("licence_keys", "order_id"),
}
#: Their scenarios reach no place for the reader's writes.
SKIPPED_VARIANTS = {"flag", "taken", "in_advance", "reversal"}


def place_to_lock(steps: list[str]) -> str:
    [place] = re.findall(r"begin (it|your own reads and writes) by reloading", " ".join(steps))
    return "this transaction" if place == "it" else "your own writes"


def first_cases(pattern: str, stack: str, database: str) -> dict[str, Case]:
    """For each variant, the first case that has a place for the reader's writes."""
    offered = cases(pattern, stack, database)
    if pattern == "state_transition":
        offered = [replace(offered[0], worker=mark_paid)]
    if pattern == "gapless_sequence":  # Stopping the run would roll back a caller's transaction.
        offered = [replace(case, wrap_in_transaction=False) for case in offered]
    if worker := REQUESTS.get(pattern):
        offered = [replace(case, worker=worker) for case in offered]
    return {case.variant: case for case in reversed(offered)}


def mark_paid(worker: Any) -> None:
    worker.call("mark_paid", worker.db, 7, lambda: None)


def book_room(worker: Any) -> None:
    period = scenario("no_overlap")["period"](20, 22)
    worker.call("book_room", worker.db, "form", 1, *period, lambda _: None)


def fenced_write(worker: Any) -> None:
    token = worker.call("acquire_lease", worker.db, "import")
    worker.call("fenced_write", worker.db, "import", token, lambda: None)


#: These replace scenarios that pass no callback.
REQUESTS = {"no_overlap": book_room, "fenced_lease": fenced_write}


def runs() -> Iterator[Any]:
    visible = [step for step in topics()["foreign_keys"] if not step.details_only]
    codes = {code for step in visible if "recipe" not in step.when for code in step.when["code"]}
    codes.remove("at_most_once")  # It holds no transaction, so the reader's own one locks first.
    for pattern in sorted(codes.intersection(code_ids())):
        for stack in LANGUAGES:
            if pattern == "conditional_update/claim_row" and stack in ("python", "php"):
                continue  # These are one UPDATE, which the reader wraps in a transaction.
            if pattern.endswith("/find_or_create") and stack not in ("laravel", "django"):
                continue  # These mark no place for the reader's writes.
            for database in ("mysql", "mariadb"):
                variants = first_cases(pattern, stack, database)
                marks = in_one_language(stack, database)
                for variant in sorted(variants.keys() - SKIPPED_VARIANTS):
                    run = pattern, variants[variant], stack, database
                    name = f"{pattern}-{variant}-{stack}-{database}"
                    yield pytest.param(*run, marks=marks, id=name)


def check_step(lab: ForeignKeyLab, steps: list[str]) -> None:
    assert re.search("Deadlock|1020", str(lab.contend("")))
    if "1020, run that transaction at READ COMMITTED" in " ".join(steps):
        lab.db.session_setup += ", tx_isolation = 'READ-COMMITTED'"
    assert lab.contend(place_to_lock(steps)) == []
    assert lab.value("SELECT SUM(total) FROM parents") == 3


@pytest.mark.parametrize("pattern, case, stack, database", list(runs()))
def test_listing(pattern: str, case: Case, stack: str, database: str) -> None:
    facts = {"stack_framework": stack, "stack_database": database}
    variant = case.variant or load_text(pattern).losers[-1].variant
    steps = shared_steps(facts, [ShownCode(pattern, "", variant)])
    with ForeignKeyLab(pattern, case, stack, database) as lab:
        if written := WRITTEN_FIRST.get(pattern) or WRITTEN_FIRST.get(variant):
            lab.refer_to_parent(*written)
            assert "Deadlock" in str(lab.contend("your own writes")), "That should be too late."
        check_step(lab, [step.text for step in steps])


@pytest.mark.parametrize(
    "stack",
    [
        pytest.param(stack, marks=needs(stack, "mysql"))
        for stack in ("laravel", "symfony", "django")
    ],
)
def test_snippet_that_saves_everything(stack: str) -> None:
    answers = {"recipe": "half_saved_order", "half_saved_order.missing": "rows"}
    view = result_view(answers | {"stack_framework": stack, "stack_database": "mysql"})
    source = view["lead"]["code"][0]["source"]
    assert re.search(r"(\{|atomic\(\):)\n +(//|#) If you also update a parent row", source)
    source = re.sub("// Make your.*", "readersWrite($em ?? null);", source)

    def setup(lab: Any) -> None:
        lab.sql("DELETE FROM orders")
        lab.sql("INSERT INTO orders (id) VALUES (1)")

    case = Case("snippet", lambda worker: worker.call("handle"), lambda _: "", setup, workers="A")
    with ForeignKeyLab("transaction", case, stack, "mysql") as lab:
        lab.sql("CREATE TABLE orders (id SERIAL, order_id INT)")
        lab.refer_to_parent("orders", "id")
        lab.models = [MODELS]
        lab.sources[0] = in_an_application(source, stack)
        check_step(lab, view["steps"])


@pytest.mark.parametrize("database", ["mysql", "mariadb"])
def test_a_pull_request_locks_before_it_writes_the_readers_row(database: str) -> None:
    facts = {"stack_framework": "laravel", "stack_database": database}
    steps = shared_steps(facts, [ShownCode("pull_requests/charged-twice", "")])
    assert place_to_lock([step.text for step in steps]) == "this transaction"


@pytest.mark.parametrize("file", ["change.diff", "text.toml"])
def test_the_booking_invites_no_query_before_the_rooms_lock(file: str) -> None:
    """A model's eager load would fix the snapshot, and so hide the other booking."""
    source = (ROOT / "lockcourse/checklist/pull_requests/overlapping-bookings" / file).read_text()
    order = ["Room::lockForUpdate()", "If you also update", "$booking = $room->bookings()->c"]
    assert sorted(order, key=source.index) == order


@pytest.mark.needs("postgresql")
@pytest.mark.parametrize(
    "statements, deadlocks",
    [((INSERT, UPDATE), False), ((INSERT, LOCK, UPDATE), True), ((LOCK, INSERT, UPDATE), False)],
    ids=["no lock", "late lock", "early lock"],
)
def test_postgresql_deadlocks_only_on_a_late_lock(statements: tuple[str], deadlocks: bool) -> None:
    errors = []
    with closing(open_database("postgresql", None)) as db, Rivals(db) as rivals:
        db.load(";\n".join(TABLES))
        with db.connect() as first:
            query(first, f"BEGIN; {statements[0]}")
            rivals.start(*statements)
            try:
                query(first, ";".join([*statements[1:], "COMMIT"]))
            except first.OperationalError as error:
                errors.append(str(error))
        errors += rivals.errors()
    assert ["deadlock" in error for error in errors] == [True] * deadlocks
