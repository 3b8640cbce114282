"""Answers that must keep a recipe away from a simpler fix that would do harm."""

import pytest

from lockcourse.checklist.model import deny, recommend
from tests.lockcourse.checklist.views import result_view

STACK = {"stack_framework": "django", "stack_database": "postgresql", "stack_redis": "yes"}


def result_of(recipe, **choices):
    answers = {f"{recipe}.{question}": choice for question, choice in choices.items()}
    return recommend(STACK | {"recipe": recipe} | answers)


def test_a_rename_is_offered_only_if_a_second_build_finds_its_inputs():
    assert result_of("half_written_file", writer="replaced", inputs="kept").code == "atomic_rename"
    assert not result_of("half_written_file", writer="replaced", inputs="consumed").code
    assert result_of("half_written_file", writer="assembled").code == "state_transition/fan_in"


@pytest.mark.parametrize(
    ("overlap", "connection", "code"),
    [
        ("minor", "pooled", "redis_lock/take_turns"),
        ("serious", "direct", "advisory_lock"),
        ("serious", "pooled", ""),
    ],
)
def test_the_cost_of_an_overlap_and_the_connection_decide_the_lock(overlap, connection, code):
    recipe = "requests_must_take_turns"
    assert result_of(recipe, work="outside", overlap=overlap, connection=connection).code == code


@pytest.mark.parametrize(
    ("recipe", "question", "choice"),
    [("hook_runs_twice", "callers", "all"), ("cart_ordered_twice", "identity", "foreign_code")],
)
def test_transaction_pooling_replaces_the_advisory_lock_with_the_recipes_own_advice(
    recipe, question, choice
):
    answers = STACK | {"recipe": recipe, f"{recipe}.{question}": choice}
    assert recommend(answers).code == "advisory_lock/foreign_code"
    pooled = recommend(deny(answers, "direct_connection"))
    assert not pooled.code
    assert "direct connection" in pooled.fix.title


def test_the_code_for_a_quota_contains_the_limit_check():
    assert result_of("period_quota_exceeded").code == "conditional_update"


def test_a_counted_guess_is_not_offered_inside_the_callers_transaction():
    view = result_view(
        {"recipe": "attempt_limit_bypassed", "attempt_limit_bypassed.limit": "total"}
    )
    assert view["parts"][0]["transaction"] == "Do not call it inside a database transaction."


def test_work_that_may_be_interrupted_is_not_simply_charged_in_advance():
    result = result_of("balance_overdrawn", spending="unknown")
    assert result.code == "reservation"
    answers = STACK | {"recipe": "balance_overdrawn", "balance_overdrawn.spending": "unknown"}
    steps = result_view(answers)["lead"]["steps"]
    assert any("interrupted request comes back" in step for step in steps)
