"""Simultaneous events for one change reach the marked place in fetch_latest() only once."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lockcourse.checklist.code.folders import LANGUAGES
from tests.lockcourse.checklist.patterns.harness.catalogue import in_laravel_and_another
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation
from tests.lockcourse.checklist.patterns.harness.scenario import Case
from tests.lockcourse.checklist.patterns.test_once_only_writes import WRITES
from tests.lockcourse.checklist.views import result_view

pytestmark = pytest.mark.slow

PLACE = re.compile("(?:#|//) React to the change here.*")
OWNER_PLACE = re.compile("(?:#|//) If your reaction reads or writes other rows.*")
MAIL = "INSERT INTO mails VALUES (1)"


def on(languages: tuple[str, ...], databases: tuple[str, ...]) -> pytest.MarkDecorator:
    stacks = [
        pytest.param(*stack, marks=in_laravel_and_another(*stack))
        for stack in ((language, database) for language in languages for database in databases)
    ]
    return pytest.mark.parametrize("language, database", stacks)


def create_mails(lab: Lab) -> None:
    lab.sql("CREATE TABLE IF NOT EXISTS mails (id INT)")
    lab.sql("DELETE FROM mails")


def open_lab(
    handle: Callable[[Any], object], mails: int, language: str, database: str, write: str = MAIL
) -> Lab:
    def setup(lab: Lab) -> None:
        create_mails(lab)
        lab.sql("INSERT INTO remote_objects (id, state) VALUES ('sub_1', 'active')")

    def check(lab: Lab) -> str:
        assert lab.value("SELECT state FROM remote_objects") == "cancelled"
        assert lab.value("SELECT COUNT(*) FROM mails") == mails, "The number of mails is wrong."
        return ""

    lab = Lab(
        "fetch_latest", Case("mail", handle, check, setup, symmetric=True), language, database
    )
    lab.sources[0] = PLACE.sub(WRITES[language].format(write), lab.sources[0])
    return lab


def cancel(worker: Any) -> None:
    worker.call("fetch_latest", worker.db, "sub_1", lambda _: "cancelled")


@on(LANGUAGES, ("mysql", "mariadb", "postgresql", "sqlite"))
def test_simultaneous_events_send_one_mail(language: str, database: str) -> None:
    with open_lab(cancel, 1, language, database) as lab:
        lab.check_schedules()


@on(("laravel",), ("mysql",))
def test_comparing_around_the_call_sends_two(language: str, database: str) -> None:
    def compare(worker: Any) -> None:
        before = worker.sql("SELECT state FROM remote_objects")
        cancel(worker)
        if worker.sql("SELECT state FROM remote_objects") != before:
            worker.sql(MAIL)

    with open_lab(compare, 1, language, database, write="DELETE FROM mails WHERE id = 0") as lab:
        lab.run()
        with pytest.raises(Violation, match="number of mails"):
            lab.check_schedules()


@on(LANGUAGES, ("mysql",))
@pytest.mark.parametrize("column, state", [("JSON", '{"b":1,"a":2}'), ("DECIMAL(8, 2)", "9.5")])
def test_a_reformatted_state_is_no_change(
    language: str, database: str, column: str, state: str
) -> None:
    def setup(lab: Lab) -> None:
        create_mails(lab)
        lab.sql(f"ALTER TABLE remote_objects MODIFY state {column}")

    def handle(worker: Any) -> None:
        worker.call("fetch_latest", worker.db, "sub_1", lambda _: state)

    case = Case("format", handle, lambda _: "", setup, changes_schema=True)
    with Lab("fetch_latest", case, language, database) as lab:
        lab.sources[0] = PLACE.sub(WRITES[language].format(MAIL), lab.sources[0])
        lab.run()
        assert lab.value("SELECT COUNT(*) FROM mails") == 1


@on(("laravel",), ("mysql", "mariadb", "postgresql"))
@pytest.mark.parametrize(
    "locks_owner",
    [
        pytest.param(True, id="as advised"),
        pytest.param(False, id="without the lock"),
    ],
)
def test_the_last_cancellation_is_noticed(language: str, database: str, locks_owner: bool) -> None:
    def setup(lab: Lab) -> None:
        create_mails(lab)
        lab.sql("CREATE TABLE IF NOT EXISTS owners (id INT PRIMARY KEY)")
        lab.sql("DELETE FROM owners")
        lab.sql("INSERT INTO owners VALUES (1)")
        lab.sql("INSERT INTO remote_objects (id, state) VALUES ('A', 'active'), ('B', 'active')")

    def handle(worker: Any) -> None:
        worker.call("fetch_latest", worker.db, worker.name, lambda _: "cancelled")

    def check(lab: Lab) -> str:
        assert lab.value("SELECT COUNT(*) FROM mails") == 1, "Nobody saw both cancellations."
        return ""

    none_left = "DB::table('remote_objects')->where('state', 'active')->doesntExist()"
    reaction = f"if ({none_left}) {{ {WRITES[language].format(MAIL)} }}"
    lock = "DB::table('owners')->lockForUpdate()->find(1);"
    with Lab("fetch_latest", Case("siblings", handle, check, setup), language, database) as lab:
        lab.sources[0] = PLACE.sub(reaction, lab.sources[0])
        if locks_owner:
            lab.sources[0] = OWNER_PLACE.sub(lock, lab.sources[0])
            lab.check_schedules()
        else:
            lab.run()
            with pytest.raises(Violation, match="Nobody saw"):
                lab.check_schedules()


@pytest.mark.parametrize("framework", ["laravel", "symfony", "django", "other"])
def test_the_first_screen_keeps_money_out(framework: str) -> None:
    answers = {"recipe": "webhooks_out_of_order", "webhooks_out_of_order.source": "fetch"}
    lead = result_view(answers | {"stack_framework": framework, "stack_database": "mysql"})["lead"]
    assert any("never move money here" in block["source"] for block in lead["code"])
    assert any("first lock the owner here" in block["source"] for block in lead["code"])
    assert any("store an operation ID" in step for step in lead["steps"])
