"""The final review accepts any design that keeps the books right, and nothing less."""

import re

import pytest

from lockcourse.exercises.ch10 import returns_webhook
from tests.lockcourse.exercises.return_designs import (
    CORRECT,
    SOLUTION,
    WRONG,
    commits_a_conflict,
    pull_request,
)
from tests.project.source import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.needs("postgresql")]
MYSQL = pytest.mark.needs("mysql")
STARTER = (ROOT / "notebooks/php/10-returns.php").read_text("utf-8")
PHP_SOLUTION = (ROOT / "notebooks/php/solutions/10-returns.php").read_text("utf-8")
#: The damage that each bug does when it is the only one left.
DAMAGE = {
    "save_fixed": "the shop now counts 12 instead of 11. This is a lost update",
    "lock_fixed": "bought 3 in order 41, but was refunded for 4",
    "redelivery_fixed": "refunded 2 times for return 9001",
}
#: Edits of the PHP starter.
PHP_FIXES = {
    "save_fixed": ("FROM products WHERE id = ?", "FROM products WHERE id = ? FOR UPDATE"),
    "lock_fixed": ("FROM orders WHERE id = ?", "FROM orders WHERE id = ? FOR UPDATE"),
    "redelivery_fixed": (
        "$refunded = ",
        'if ($db->query("SELECT 1 FROM refunds WHERE return_id = $returnId")->fetch()) return 200;'
        "$refunded = ",
    ),
}


def edited(source, *edits):
    for old, new in edits:
        assert source.count(old) == 1
        source = source.replace(old, new)
    return source


def test_the_solution_passes():
    mark = returns_webhook(SOLUTION)
    assert mark.solved, mark


@pytest.mark.parametrize("bug", DAMAGE)
def test_each_bug_alone_fails_and_the_feedback_names_no_fix(bug):
    mark = returns_webhook(pull_request(**{name: name != bug for name in DAMAGE}))
    assert not mark.solved and DAMAGE[bug] in mark.sentence
    assert not re.search("lock|commit|unique|idempot|atomic|stale", mark.sentence, re.IGNORECASE)


def test_a_lost_update_is_shown_without_a_harmless_redelivery():
    mark = returns_webhook(pull_request(redelivery_fixed=True, save_fixed=False, lock_fixed=False))
    assert DAMAGE["save_fixed"] in mark.sentence and "again" not in mark.sentence


def test_a_return_that_a_conflict_left_half_done_must_be_finished_later():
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


def each_design(designs):
    cases = [(name, "postgresql") for name in designs]
    cases += [pytest.param(name, "mysql", marks=MYSQL) for name in designs]
    return pytest.mark.parametrize(("name", "database"), cases)


@each_design(CORRECT)
def test_correct_designs_pass(name, database):
    handler, migration = CORRECT[name]
    mark = returns_webhook(handler, migration=migration, database=database)
    assert mark.solved, mark


@each_design(WRONG)
def test_wrong_designs_fail(name, database):
    handler, migration, feedback = WRONG[name]
    mark = returns_webhook(handler, migration=migration, database=database)
    assert not mark.solved and re.search(feedback, mark.sentence), mark


@pytest.mark.needs("php")
@pytest.mark.parametrize("database", [pytest.param("mysql", marks=MYSQL), "postgresql"])
@pytest.mark.parametrize("bug", [*DAMAGE, None])
def test_the_php_starter_needs_all_three_fixes(bug, database):
    answer = edited(STARTER, *(edit for name, edit in PHP_FIXES.items() if name != bug))
    mark = returns_webhook(answer, database=database)
    assert mark.solved == (bug is None) and DAMAGE.get(bug, "") in mark.sentence, mark


def test_the_starters_timeline_opens_on_the_second_refund():
    html = returns_webhook(pull_request())._repr_html_()
    assert "Step 15 repeats the refund of step 5." in html
