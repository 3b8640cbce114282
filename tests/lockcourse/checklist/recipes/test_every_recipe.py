"""What must be true of every recipe."""

from itertools import product

import pytest

from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue, next_questions, recommend
from lockcourse.checklist.model.case import case_of
from lockcourse.checklist.model.selection import uses_of
from tests.lockcourse.checklist.recipes.paths import STACKS, paths

pytestmark = pytest.mark.slow

MODEL = catalogue()
MAX_QUESTIONS = 4
each_recipe = pytest.mark.parametrize("recipe", MODEL.recipes.values(), ids=lambda one: one.id)


def all_paths(recipe):
    """The paths on each stack, except those that keep data in a Redis which the stack lacks."""
    for stack in STACKS:
        for answers in paths(recipe.id, stack):
            if answers["stack_redis"] == "yes" or case_of(answers).facts.get("writes") != "redis":
                yield answers


def assert_known(condition):
    for fact, values in condition.items():
        assert fact in MODEL.answerable, f"There is no fact or question {fact!r}"
        listed = [values] if isinstance(values, str) else values
        assert set(listed) <= set(MODEL.answerable[fact].choices), fact


@each_recipe
def test_every_name_exists(recipe):
    assert recipe.group in MODEL.recipe_groups
    assert set(recipe.related) <= set(MODEL.recipes) - {recipe.id}
    assert "problem" in recipe.states
    assert_known(recipe.states)
    assert_known(recipe.assumes)
    for question in recipe.questions:
        assert set(question.redirects.values()) <= set(MODEL.recipes) - {recipe.id}
        for condition in (question.when, *question.implies.values()):
            assert_known(condition)
    for fix in recipe.fixes:
        assert_known(fix.when)
        if fix.code:
            assert fix.code in MODEL.patterns_and_variants
            assert not fix.variant or fix.variant in load_text(fix.code).variants
        else:
            assert fix.title and fix.lock


@each_recipe
def test_every_deciding_fact_is_asked_in_the_recipes_own_terms(recipe):
    for answers in all_paths(recipe):
        assert [fact.id for fact in next_questions(answers)] == [], answers
        assert sum("." in key for key in answers) <= MAX_QUESTIONS, answers


@each_recipe
def test_every_path_ends_in_a_fix_and_every_fix_is_reached(recipe):
    reached = []
    for answers in all_paths(recipe):
        result = recommend(answers)
        assert result.fix, f"{answers} gets {result.code or result.refusal.id}, which has no fix"
        reached += [result.fix, recommend(answers | {"direct_connection": "no"}).fix]
        reached.append(recommend(answers | {"stack_database": "none", "can_add_table": "no"}).fix)
    assert [fix.summary for fix in recipe.fixes if fix not in reached] == []


@each_recipe
def test_the_preconditions_hold_whatever_an_assumed_fact_turns_out_to_be(recipe):
    assert all(len(set(values)) > 1 for values in recipe.assumes.values()), "Use `states`"
    for answers in all_paths(recipe):
        result = recommend(answers)
        assumed = result.case.assumed
        for values in product(*assumed.values()) if result.code else ():
            truth = dict(zip(assumed, values, strict=True))
            is_safe = any(uses_of(result.fix, result.facts | truth, answers))
            assert is_safe, f"{result.code} is not safe if {truth}, so ask. Answers: {answers}"
