"""The test that a record asks for, and the risk that it states for a retry."""

import pytest

from lockcourse.checklist import decide, record
from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.shared_texts import shared_text

STACK = {"stack_framework": "laravel", "stack_database": "mysql", "stack_redis": "yes"}
FORCE_THE_RACE = shared_text("force_the_race")
FIRST_TO_ACCEPT = {"recipe": "first_to_accept", "first_to_accept.limit": "no"}
SEAT = {
    "recipe": "seat_taken_twice",
    "seat_taken_twice.storage": "marked",
    "seat_taken_twice.hold": "no",
}
CODE = {"recipe": "single_use_code", "single_use_code.storage": "database"}


def short_record(answers: dict[str, str]) -> str:
    return record(decide(STACK | answers), form="pr").markdown


def test_the_test_of_a_race_on_data_outlasts_a_redis_lock() -> None:
    own_words = "Let two people claim one item. Exactly one claim must succeed."
    assert f"**Test:** {own_words} {FORCE_THE_RACE}\n" in short_record(FIRST_TO_ACCEPT)


def test_a_pattern_without_a_verify_table_is_verified_by_its_test() -> None:
    text = load_text("conditional_update/claim_row")
    assert text.verify.text == text.test
    assert load_text("conditional_update").verify.text != load_text("conditional_update").test


def test_no_test_lets_a_lock_expire_that_we_recommend() -> None:
    tests = [(load_text(code).lock, load_text(code).test, code) for code in code_ids()]
    for recipe in catalogue().recipes.values():
        for fix in (fix for fix in recipe.fixes if fix.code):
            text = load_text(fix.code)
            tests.append((fix.lock or text.lock, fix.verify or text.test, recipe.id))
    forced = [(lock["verdict"], where) for lock, test, where in tests if FORCE_THE_RACE in test]
    assert forced
    assert [one for one in forced if one[0] not in ("not_needed", "not_enough")] == []


@pytest.mark.parametrize(
    "answers, recognises_retry", [(FIRST_TO_ACCEPT, True), (SEAT, True), (CODE, False)]
)
def test_the_risk_of_a_retry_agrees_with_the_code(
    answers: dict[str, str], recognises_retry: bool
) -> None:
    text = short_record(answers)
    assert "->whereNull(" in text
    assert ("IsTheirs(" in text) == recognises_retry
    assert ("own retry is refused" in text) != recognises_retry
