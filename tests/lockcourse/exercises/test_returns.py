"""The final review accepts any design that keeps the books right, and nothing less."""

import re

import pytest

from lockcourse.exercises.ch10 import returns_webhook
from tests.lockcourse.exercises.return_designs import (
    COUNTER,
    COUNTS_ON_THE_ORDER,
    SOLUTION,
    WRONG,
    commits_a_conflict,
    pull_request,
)
from tests.project.source import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.needs("postgresql")]
STARTER = (ROOT / "notebooks/php/10-returns.php").read_text("utf-8")
PHP_SOLUTION = (ROOT / "notebooks/php/solutions/10-returns.php").read_text("utf-8")
#: The damage that each bug does when it is the only one left.
DAMAGE = {
    "save_fixed": "the shop now counts 12 instead of 11. This is a lost update",
    "lock_fixed": "bought 3 in order 41, but was refunded for 4",
    "redelivery_fixed": "refunded 2 times for return 9001",
}


def test_a_design_with_a_migration_and_a_duplicate_key_passes():
    mark = returns_webhook(COUNTS_ON_THE_ORDER, migration=COUNTER)
    assert mark.solved, mark


@pytest.mark.parametrize("bug", DAMAGE)
def test_each_bug_alone_fails_and_the_feedback_names_no_fix(bug, only_scenario):
    only_scenario("same order" if bug == "lock_fixed" else "")
    mark = returns_webhook(pull_request(**{name: name != bug for name in DAMAGE}))
    assert not mark.solved and DAMAGE[bug] in mark.sentence
    assert not re.search("lock|commit|unique|idempot|atomic|stale", mark.sentence, re.IGNORECASE)


def test_a_lost_update_is_shown_without_a_harmless_redelivery():
    mark = returns_webhook(pull_request(redelivery_fixed=True, save_fixed=False, lock_fixed=False))
    assert DAMAGE["save_fixed"] in mark.sentence and "again" not in mark.sentence


def test_a_return_that_a_conflict_left_half_done_must_be_finished_later(only_scenario):
    only_scenario("An hour later")
    mark = returns_webhook(commits_a_conflict)
    assert not mark.solved and "the shop now counts 9 instead of 11" in mark.sentence


@pytest.mark.parametrize(("limit", "blames_answer"), [("WORK_MAX", True), ("SECONDS_MAX", False)])
def test_a_search_that_reaches_a_limit_is_undecided(monkeypatch, limit, blames_answer):
    monkeypatch.setattr(f"lockcourse.search_limits.{limit}", 0)
    mark = returns_webhook(SOLUTION)
    assert mark.undecided and ("return 503" in mark.sentence) == blames_answer


def test_an_error_in_the_migration_is_reported():
    mark = returns_webhook(SOLUTION, migration=["ALTER TABLE refunds ADD UNIQUE KEY (return_id)"])
    assert not mark.solved and "PostgreSQL's dialect" in mark.sentence


def test_an_exception_in_an_undisturbed_delivery_is_reported():
    assert "ZeroDivisionError" in returns_webhook(lambda *_: 1 / 0).sentence


@pytest.mark.needs("php", "mysql")
def test_the_php_starter_fails_and_the_solution_passes():
    assert DAMAGE["redelivery_fixed"] in returns_webhook(STARTER, database="mysql").sentence
    mark = returns_webhook(PHP_SOLUTION, database="mysql")
    assert mark.solved, mark


@pytest.mark.parametrize("name", WRONG)
def test_wrong_designs_fail(name, only_scenario):
    handler, migration, scenario, feedback = WRONG[name]
    only_scenario(scenario)
    mark = returns_webhook(handler, migration=migration)
    assert not mark.solved and feedback in mark.sentence, mark


def test_the_starters_timeline_opens_on_the_second_refund():
    html = returns_webhook(pull_request())._repr_html_()
    assert "Step 15 repeats the refund of step 5." in html
