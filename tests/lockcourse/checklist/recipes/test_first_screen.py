"""A first screen is complete, and the rules of one operation never contradict each other."""

import pytest

from lockcourse.checklist.model import catalogue, next_questions
from lockcourse.checklist.view.result import pattern_view
from lockcourse.checklist.view.rules import replacement
from lockcourse.checklist.view.text import first_screen_text
from tests.lockcourse.checklist.recipes.lengths import faults, first_screens
from tests.lockcourse.checklist.recipes.paths import STACK_FACTS, paths
from tests.lockcourse.checklist.views import result_view


@pytest.mark.slow
@pytest.mark.parametrize("recipe", catalogue().recipes)
def test_it_has_a_cause_and_no_repeated_step(recipe):
    screens = list(first_screens(recipe))
    assert screens
    for answers, view in screens:
        assert list(faults(view)) == [], answers


@pytest.mark.slow
@pytest.mark.parametrize("recipe", catalogue().recipes)
def test_the_stack_is_asked_wherever_it_changes_the_advice(recipe):
    for path in paths(recipe):
        without_stack = {key: value for key, value in path.items() if key not in STACK_FACTS}
        if not next_questions(without_stack):
            assert result_view(without_stack)["lead"] == result_view(path)["lead"], path


def test_another_language_gets_the_sql_and_labelled_code_otherwise():
    def first_screen(problem):
        answers = {"problem": problem, "stack_framework": "other", "stack_database": "postgresql"}
        return first_screen_text(result_view(answers | {"retried": "no", "stack_redis": "yes"}))

    assert "Commands, PostgreSQL:" in first_screen("oversell")
    assert "UPDATE products" in first_screen("oversell")
    assert "cursor" not in first_screen("oversell")
    assert "Commands:\n" in first_screen("rate")  # It needs only Redis.
    file_write = pattern_view(
        "atomic_rename", {"stack_framework": "other", "stack_database": "none"}
    )
    assert [block["label"] for block in file_write["key_lines"]] == ["Python"]


def test_a_transaction_contract_is_stated_unless_there_is_no_database():
    def caption(database):
        facts = {"stack_framework": "django", "stack_database": database}
        return pattern_view("locked_refresh", facts)["caption"]

    assert "inside another transaction" in caption("postgresql")
    assert "another transaction" not in caption("none")


def rule(recipe, *replaces):
    return {"case": {"recipe": recipe, "replaces": replaces}, "lead": {"title": f"Fix {recipe}"}}


def test_a_replaced_rule_names_the_fix_to_use():
    views = [rule("a"), rule("b", "a"), rule("c"), {"case": None}]
    assert ["Fix b" in replacement(view, views) for view in views] == [True, False, False, False]


def test_of_two_fixes_that_replace_each_other_the_same_one_stays_in_every_order():
    first, second = rule("a", "b"), rule("b", "a")
    for views in ([first, second], [second, first]):
        assert replacement(first, views) == "" and "Fix a" in replacement(second, views)


@pytest.mark.slow
def test_a_rule_that_a_fix_replaces_is_not_offered():
    cases = [result_view(path)["case"] for recipe in catalogue().recipes for path in paths(recipe)]
    assert any(case["replaces"] for case in cases)
    for case in cases:
        assert set(case["replaces"]) <= set(catalogue().recipes) - {case["recipe"]}
        assert not {one["recipe"] for one in case["related"]} & set(case["replaces"])
