"""Steps that tell the reader to adapt a listing, each with the mistake that it warns against."""

from contextlib import AbstractContextManager, nullcontext
from types import SimpleNamespace
from typing import Any

import pytest

from tests.lockcourse.checklist.patterns.harness.catalogue import in_one_language
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation
from tests.lockcourse.checklist.patterns.harness.scenario import Case

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("follows_step", [True, False])]
each_stack = pytest.mark.parametrize(
    "language, database",
    [
        pytest.param(*stack, marks=in_one_language(*stack))
        for stack in [("python", "sqlite"), ("python", "postgresql"), ("php", "mysql")]
    ],
)


def holds_if(follows_step: bool, violation: str) -> AbstractContextManager[Any]:
    return nullcontext() if follows_step else pytest.raises(Violation, match=violation)


@pytest.mark.parametrize("jobs", [{"A": 1, "B": 2}, {"A": 1, "B": 1}], ids=["two", "redelivered"])
def test_a_job_ends_as_done_or_refused(follows_step: bool, jobs: dict[str, int]) -> None:
    """The mistake is to drop a "running" job that finds its crashed worker's lock."""

    def handle(worker: Any) -> None:
        job, statuses = jobs[worker.name], worker.lab.state.setdefault("statuses", {})

        def change(earlier: list[str], status: str) -> Any:
            def update() -> Any:
                if statuses.setdefault(job, "queued") in earlier:
                    statuses[job] = status
                return statuses[job]

            return worker.step(f"Set {status}", update)

        def work(_: int) -> bool:
            if change(["queued"], "running") == "running":
                worker.effect(f"Job {job}")
                change(["running"], "done")
            return True

        while not worker.call("reply", worker.redis, SimpleNamespace(reply=work), 1):
            if change(["queued"], "refused") != "running" or not follows_step:
                return
            worker.sleep(30)

    def check(lab: Any) -> str:
        for job, status in lab.state["statuses"].items():
            runs = lab.effects.count(f"Job {job}")
            assert status == ("done" if runs else "refused"), f"The job stays {status}."
            assert runs <= 1 + lab.crashed
        return "Each status is true."

    case = Case("statuses", handle, check)
    with Lab("redis_lock/busy_reply", case) as lab, holds_if(follows_step, "stays running"):
        lab.check_schedules(thorough=True)


@each_stack
def test_each_edit_gets_one_revision(follows_step: bool, language: str, database: str) -> None:
    """The mistake is to identify a retry by the record's ID."""

    def edit(worker: Any) -> None:
        key = {"A": 101, "B": 102}[worker.name] if follows_step else 7
        worker.call("issue_invoice", worker.db, "page:7", key)

    def check(lab: Any) -> str:
        numbers = sorted(row[0] for row in lab.sql("SELECT number FROM invoices"))
        assert numbers == [1, 2], f"The revisions are {numbers}."
        return "Both edits are kept."

    case = Case("revisions", edit, check, variant="with_record", symmetric=True)
    with (
        Lab("gapless_sequence", case, language, database, ("order_id", "edit_id")) as lab,
        holds_if(follows_step, r"are \[1\]"),
    ):
        lab.check_schedules()


@each_stack
@pytest.mark.parametrize("second, expected", [("paid", "paid"), ("declined", "cancelled")])
def test_only_the_last_refusal_cancels(
    follows_step: bool, language: str, database: str, second: str, expected: str
) -> None:
    """The mistakes are to ignore the other attempt, and to look at it before saving the refusal."""

    def setup(lab: Any) -> None:
        lab.sql("INSERT INTO orders (id, status) VALUES (1, 'pending')")
        lab.sql("INSERT INTO attempts VALUES ('A', 'open'), ('B', 'open')")

    def notify(worker: Any) -> None:
        outcome = "declined" if worker.name == "A" else second
        save = f"UPDATE attempts SET status = '{outcome}' WHERE id = '{worker.name}'"
        look = f"SELECT id FROM attempts WHERE id <> '{worker.name}' AND status <> 'declined'"
        if follows_step:
            worker.sql(save)
            others = worker.sql(look)
        else:
            others = second == "declined" and worker.sql(look)
            worker.sql(save)
        if outcome == "paid" or not others:
            status = "paid" if outcome == "paid" else "cancelled"
            worker.call("advance_status", worker.db, 1, status, lambda: None)

    def check(lab: Any) -> str:
        assert lab.value("SELECT status FROM orders") == expected, f"The order is not {expected}."
        return f"The order is {expected}."

    orders = "CREATE TABLE orders"
    edit = orders, f"CREATE TABLE attempts (id CHAR(1) PRIMARY KEY, status VARCHAR(20));\n{orders}"
    case = Case("refusals", notify, check, setup)
    with (
        Lab("state_transition/forward_only", case, language, database, edit) as lab,
        holds_if(follows_step, "The order is not"),
    ):
        lab.check_schedules()
