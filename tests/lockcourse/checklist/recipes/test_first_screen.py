"""A first screen suits its stack, and the rules of one operation never contradict each other."""

from lockcourse.checklist.view.result import pattern_view
from lockcourse.checklist.view.rules import replacement
from lockcourse.checklist.view.text import first_screen_text
from tests.lockcourse.checklist.views import result_view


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
