"""How a recipe's answers are read, and how they are saved."""

import json

import pytest

from lockcourse.checklist import AnswerError, check_file, decide, load, record
from lockcourse.checklist.model import catalogue, deny, next_questions, recommend
from lockcourse.checklist.model.case import case_of
from lockcourse.checklist.model.recipe_files import RecipeFileError, build_recipe

STACK = {"stack_framework": "laravel", "stack_database": "mysql", "stack_redis": "yes"}
COUPON = STACK | {"recipe": "coupon_limit_exceeded"}
BOTH_LIMITS = COUPON | {"coupon_limit_exceeded.limits": "both"}


def redirects():
    for recipe in catalogue().recipes.values():
        for question in recipe.questions[:1]:
            for value, target in question.redirects.items():
                yield {"recipe": recipe.id, question.fact.id: value}, target


@pytest.mark.slow
def test_a_redirect_shows_the_new_symptom_and_offers_no_way_back():
    for answers, target in redirects():
        assert decide(answers).view["problem"] == catalogue().recipes[target].symptom
        questions = {one.fact.id: one for one in catalogue().recipes[target].questions}
        for fact in case_of(answers).unanswered:
            leads_to = {questions[fact.id].redirects.get(value) for value in fact.choices}
            assert answers["recipe"] not in leads_to


def test_not_knowing_gives_the_cautious_fix_and_leaves_the_question_open():
    result = recommend(COUPON | {"coupon_limit_exceeded.limits": "unknown"})
    assert result.code == "conditional_update/coupon_limits"
    assert result.open_questions == ("coupon_limit_exceeded.limits",)


def test_none_of_these_leads_to_the_general_interview():
    assert next_questions({"recipe": "none"}) == next_questions({})


def test_a_recipe_cannot_overrule_a_precondition():
    assert (
        recommend(deny(BOTH_LIMITS, "writers_cooperate") | {"other_writes": "unknown"}).fix is None
    )


def test_a_misspelt_recipe_is_named():
    with pytest.raises(AnswerError, match="Did you mean 'single_use_code'"):
        decide({"recipe": "single-use-code"})


def test_a_malformed_recipe_file_is_named():
    with pytest.raises(RecipeFileError, match="recipes/empty.toml"):
        build_recipe("empty", {})


def test_a_record_keeps_the_recipe_and_the_variant():
    written = record(decide(BOTH_LIMITS), form="pr")
    assert json.loads(written.json)["result"]["code"] == "conditional_update/coupon_limits"
    assert "any customer's limit" in written.markdown
    assert load(written.json).answers == BOTH_LIMITS


@pytest.mark.parametrize(("edit", "exit_code"), [("code", 1), ("nothing", 0)])
def test_a_change_from_a_pattern_to_its_variant_is_changed_advice(edit, exit_code, tmp_path):
    saved = json.loads(record(decide(BOTH_LIMITS), form="pr").json)
    saved["result"].pop(edit, None)
    (tmp_path / "coupon.json").write_text(json.dumps(saved))
    assert check_file(tmp_path / "coupon.json")[0] == exit_code
