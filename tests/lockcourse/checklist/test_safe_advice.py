"""Preconditions and texts that keep a plausible pattern from doing harm."""

import pytest

from lockcourse.checklist.model import catalogue, deny, recommend
from lockcourse.checklist.search import search
from lockcourse.checklist.view.result import pattern_view
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view

STUCK = {"problem": "stuck_lock", "trigger": "schedule", "if_busy": "skip", "writes": "unknown"}


@pytest.mark.parametrize("writes", ["unknown", "database", "external", "store", "files"])
def test_work_that_outlives_its_holder_gets_no_other_lock(writes):
    result = recommend(
        deny(STUCK | {"writes": writes, "single_server": "yes"}, "ends_with_process")
    )
    assert result.pattern is None
    assert "timeout" in result.refusal.reason


@pytest.mark.parametrize("fenced", ["yes", "no", "unknown"])
@pytest.mark.parametrize("job", [{}, {"problem": "job_overlap", "trigger": "daemon"}])
def test_a_lease_needs_external_actions_to_be_fenced(job, fenced):
    result = recommend(STUCK | job | {"effects_fenced": fenced, "receiver_dedupes": "message"})
    assert (result.pattern == "fenced_lease") == (fenced == "yes")


def test_every_lease_for_external_actions_has_a_fencing_precondition():
    for use in catalogue().uses["main"]:
        if use.pattern == "fenced_lease" and use.when.get("writes") != ["database"]:
            assert use.when.keys() & {"effects_fenced", "commands_stored", "receiver_compares"}


@pytest.mark.parametrize("duplicates", ["none", "merge", "keep"])
def test_a_sign_up_is_not_given_the_existing_account(duplicates):
    view = result_view({"problem": "duplicate", "existing_duplicates": duplicates})
    assert "never return that account" in view["parts"][0]["loser"]


def test_a_fixed_limit_counts_every_guess_and_offers_no_retry():
    view = result_view({"problem": "rate", "limit_refills": "no", "retried": "yes"})
    assert view["title"] == "Conditional update"
    assert "no retry" in view["parts"][0]["loser"]


def test_a_page_is_not_told_to_requeue():
    view = pattern_view("job_claim", recommend({}).facts | {"loser": "requeue"})
    assert "leaves the work pending" in view["loser"]


def test_a_number_from_the_caller_is_rejected_if_taken():
    result = recommend({"problem": "sequence", "number_source": "caller"})
    assert (result.pattern, result.loser) == ("unique_constraint", "reject")


def test_replica_lag_gets_no_lock():
    answers = deny({"problem": "job_overlap", "trigger": "deploy"}, "reads_primary")
    assert recommend(answers).refusal.id == "replica_lag"


def test_a_rate_limit_without_a_server_gets_a_next_step():
    stack = {"stack_database": "none", "stack_redis": "no", "can_add_table": "no"}
    assert recommend({"problem": "rate"} | stack).refusal.id == "local_counter"


@pytest.mark.parametrize("database", ["sqlite", "mysql"])
@pytest.mark.parametrize("framework", ["laravel", "symfony", "django"])
def test_framework_row_locks_are_not_advised_on_sqlite(framework, database):
    facts = recommend({"stack_framework": framework, "stack_database": database}).facts
    advice = pattern_view("deferred_deletion", facts)["equivalent"]
    assert ("do nothing on SQLite" in advice) == (database == "sqlite")


@pytest.mark.parametrize(
    ("query", "problem"),
    [
        ("email sent several times", "duplicate"),
        ("cron marker file remains", "stuck_lock"),
        ("refresh token twice", "oversell"),
        ("error 1213", "deadlock"),
    ],
)
def test_a_symptom_finds_its_problem(query, problem):
    recipes = catalogue().recipes
    assert problem in [
        recipes[hit.id].states["problem"] if hit.kind == "recipe" else hit.id
        for hit in search(query)
    ]


@pytest.mark.parametrize(
    ("recipe", "is_scheduled"),
    [("find_or_create_duplicates", False), ("cron_overlaps_itself", True)],
)
def test_only_scheduled_work_is_warned_about_a_second_scheduler(recipe, is_scheduled):
    limits = [limit for answers in paths(recipe) for limit in result_view(answers)["limits"]]
    assert any("several schedulers" in limit for limit in limits) == is_scheduled
