"""A reader finds the function that they copied in the errata, whatever a recipe called it."""

import re

import pytest

from lockcourse.checklist.code.renaming import camel_case
from lockcourse.checklist.view.result import result_view
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.renamed_functions import (
    ERRATA,
    HEADER,
    in_recipes,
    in_table,
    with_names,
)

PAGE = ERRATA.read_text("utf-8")


def test_the_table_has_every_name_of_todays_recipes() -> None:
    advice = "Run: python -m tests.lockcourse.checklist.renamed_functions"
    assert with_names(PAGE, in_recipes()) == PAGE, advice


def test_the_table_keeps_the_names_that_only_releases_up_to_0_8_0_showed() -> None:
    assert {("take_stock", "use_coupon"), ("confirm_deposit", "confirm_run")} <= in_table(PAGE)


def test_regenerating_never_removes_a_name() -> None:
    old, new = ("take_stock", "use_coupon"), ("take_stock", "spend")
    assert in_table(with_names(with_names(HEADER, {old}), {new})) == {old, new}


@pytest.mark.slow
@pytest.mark.parametrize("framework", ["laravel", "django"])
def test_a_function_on_the_screen_leads_to_the_name_in_the_errata(framework: str) -> None:
    name = camel_case("grant_reward") if framework == "laravel" else "grant_reward"
    stack = {"stack_framework": framework, "stack_database": "mysql"}
    views = (result_view(answers | stack) for answers in paths("bonus_granted_twice"))
    assert any(f"{name}(" in str(view["lead"]["code"]) for view in views)
    assert re.search(rf"`{name}\(\)`.*\| `creditWallet\(\)` \|", PAGE)
