"""Simultaneous events for one change reach the marked place in fetch_latest() only once."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lockcourse.checklist.code.folders import LANGUAGES
from lockcourse.checklist.code.scenario import Case
from lockcourse.checklist.view.result import result_view
from tests.lockcourse.checklist.patterns.harness.catalogue import requirements
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation
from tests.lockcourse.checklist.patterns.test_once_only_writes import WRITES
from tests.tiers import repeat_unless

pytestmark = pytest.mark.slow

PLACE = re.compile("(?:#|//) React to the change here.*")
MAIL = "INSERT INTO mails VALUES (1)"


def on(languages: tuple[str, ...], databases: tuple[str, ...]) -> pytest.MarkDecorator:
    stacks = [
        pytest.param(
            *stack, marks=requirements(*stack) + repeat_unless(stack == ("laravel", "mysql"))
        )
        for stack in ((language, database) for language in languages for database in databases)
    ]
    return pytest.mark.parametrize("language, database", stacks)


def open_lab(
    handle: Callable[[Any], object], mails: int, language: str, database: str, write: str = MAIL
) -> Lab:
    def setup(lab: Lab) -> None:
        lab.sql("CREATE TABLE IF NOT EXISTS mails (id INT)")
        lab.sql("DELETE FROM mails")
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


@pytest.mark.parametrize("framework", ["laravel", "symfony", "django", "other"])
def test_the_first_screen_keeps_money_out(framework: str) -> None:
    answers = {"recipe": "webhooks_out_of_order", "webhooks_out_of_order.source": "fetch"}
    lead = result_view(answers | {"stack_framework": framework, "stack_database": "mysql"})["lead"]
    assert any("never move money here" in block["source"] for block in lead["code"])
    assert any("store an operation ID" in step for step in lead["steps"])
