"""The few lines of SQL above a long listing."""

import pytest

from lockcourse.checklist import decide
from lockcourse.checklist.view.idea import idea
from lockcourse.checklist.view.markdown import first_screen
from tests.lockcourse.checklist.recipes.paths import paths

STACK = {"stack_framework": "laravel", "stack_database": "mysql", "stack_redis": "yes"}
CLAIM = STACK | {"recipe": "first_to_accept", "first_to_accept.limit": "no"}


def test_the_idea_precedes_the_whole_listing() -> None:
    decision = decide(CLAIM)
    lead = decision.view["lead"]
    statement = lead["idea"].splitlines()[0]
    assert statement.startswith("UPDATE items SET") and statement.endswith("IS NULL;")
    for text in first_screen(decision.view), decision.first_screen:
        assert text.index("The idea") < text.index(statement) < text.index("function claimItem(")
    assert all(block["source"] in first_screen(decision.view) for block in lead["code"])


def test_it_has_the_nouns_of_the_recipe() -> None:
    views = [decide(answers).view for answers in paths("seat_taken_twice")]
    assert any(view["lead"]["idea"].startswith("UPDATE seats SET") for view in views)


def test_readers_of_another_language_get_the_sql_once() -> None:
    in_python = (path | {"stack_framework": "python"} for path in paths("webhook_delivered_twice"))
    answers = next(one for one in in_python if decide(one).view["lead"]["idea"])
    decision = decide(answers | {"stack_framework": "other"})
    assert "The idea" not in decision.first_screen + first_screen(decision.view)


@pytest.mark.parametrize("recipe", ["webhook_delivered_twice", "job_before_commit"])
def test_a_pull_request_or_snippet_has_none(recipe: str) -> None:
    stacks = ("laravel", "django")
    views = [decide(answers).view for stack in stacks for answers in paths(recipe, stack)]
    leads = [one["lead"] for one in views if one["pull_request"] or one["lead"]["is_snippet"]]
    assert leads and not any(lead["idea"] for lead in leads)


@pytest.mark.parametrize(
    "pattern, language, variant, is_shown",
    [
        ("conditional_update/claim_row", "symfony", "", True),
        ("conditional_update/claim_row", "django", "", False),  # It is short.
        ("idempotency_key", "laravel", "", False),  # No statement sends the key.
        ("idempotency_key", "laravel", "charge", False),
        ("idempotency_key/derived_key", "laravel", "", False),
        ("semaphore", "symfony", "table", True),
        ("versioned_cache_key", "symfony", "", False),  # It also has Redis commands.
        ("state_transition/forward_only", "laravel", "", True),
        ("state_transition/forward_only", "django", "", False),  # It locks the row instead.
        ("job_claim/per_recipient", "symfony", "", True),
        ("job_claim/per_recipient", "django", "", False),  # It has `attempts`, not `failures`.
        ("transactional_outbox", "laravel", "keyed", False),  # It uses Laravel's queue.
        ("skip_locked", "laravel", "", True),  # SoftDeletes supplies `deleted_at`.
        ("deduplicate_then_index", "django", "", True),  # Only the index's name differs.
    ],
)
def test_it_is_shown_where_it_explains_a_long_listing(
    pattern: str, language: str, variant: str, is_shown: bool
) -> None:
    assert bool(idea(pattern, language, "mysql", variant)) == is_shown
