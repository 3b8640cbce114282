"""What must be true of every result of every recipe.

These tests are in one file because they share the results, which take longer than the checks.
"""

import re
from itertools import product

import pytest

from lockcourse.checklist.decision import Decision
from lockcourse.checklist.model import catalogue, next_questions, recommend
from lockcourse.checklist.model.schema import Answers
from lockcourse.checklist.records import record
from lockcourse.checklist.view.lead import complete_blocks, listings, step_groups
from lockcourse.checklist.view.result import View, assemble
from lockcourse.checklist.view.text import complete_code_text, first_screen_text
from tests.lockcourse.checklist.recipes.lengths import faults
from tests.lockcourse.checklist.recipes.paths import STACK_FACTS, paths
from tests.lockcourse.checklist.recipes.test_watch import watch_faults
from tests.lockcourse.checklist.test_comments import comment_faults
from tests.lockcourse.checklist.test_messenger_listener import LISTENER
from tests.lockcourse.checklist.test_other_databases import is_for_another_database
from tests.lockcourse.checklist.test_record_layout import FOLD, MANUAL, rendered, section

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("cached_listings")]

#: Each framework has texts of its own. Another language or database changes only a few.
STACKS = [
    *product(["laravel", "symfony", "django"], ["mysql"]),
    *(
        pytest.param(one, "mysql", marks=pytest.mark.stack(one))
        for one in ("php", "python", "other")
    ),
    *(
        pytest.param(*stack, marks=pytest.mark.stack(*stack))
        for stack in [
            *product(["laravel", "django"], ["postgresql"]),
            *product(["symfony", "php"], ["mariadb"]),
            *product(["django", "python"], ["sqlite"]),
        ]
    ),
]
#: Their results have a snippet, or a listing with a companion.
WITH_THE_LISTENER = ("half_saved_order", "remote_call_unknown")


def advice(answers: Answers) -> object:
    result = recommend(answers)
    return id(result.fix), result.loser, result.companions


class Results:
    """The results of one recipe. Tests must not change them."""

    def __init__(self, recipe: str) -> None:
        self.recipe, self.paths = recipe, list(paths(recipe))
        others = ((path, path | {"stack_redis": "no"}) for path in self.paths)
        #: The paths whose advice changes without Redis.
        self.without_redis = [other for path, other in others if advice(other) != advice(path)]
        self._views: dict[frozenset[tuple[str, str]], View] = {}

    def view(self, answers: Answers) -> View:
        key = frozenset(answers.items())
        if key not in self._views:
            self._views[key] = assemble(recommend(answers), answers)
        return self._views[key]

    def decision(self, answers: Answers) -> Decision:
        decision = Decision(answers)
        decision.view = self.view(answers)
        return decision


@pytest.fixture(scope="module", params=catalogue().recipes)
def results(request: pytest.FixtureRequest) -> Results:
    return Results(request.param)


@pytest.mark.parametrize("framework, database", STACKS)
def test_a_result_is_complete_and_fits_the_stack(
    results: Results, framework: str, database: str
) -> None:
    stack = {"stack_framework": framework, "stack_database": database}
    views = [(path, results.view(path | stack)) for path in results.paths + results.without_redis]
    # Without an invariant, the stack rules out the recipe's fixes.
    screens = [(path, view) for path, view in views if view["case"]["invariant"]]
    assert screens or database != "mysql"
    for path, view in screens:
        assert list(faults(view)) == [], path
        assert list(comment_faults(view)) == [], path
        assert list(watch_faults(view, stack)) == [], path
    for path, view in views if database == "mysql" else ():
        bullets = [*view["steps"], *view["notes"], *view["limits"], *view["lead"]["steps"]]
        assert list(filter(is_for_another_database, bullets)) == [], path


def test_the_stack_is_asked_wherever_it_changes_the_advice(results: Results) -> None:
    for path in results.paths:
        without_stack = {key: value for key, value in path.items() if key not in STACK_FACTS}
        if not next_questions(without_stack):
            assert results.view(without_stack)["lead"] == results.view(path)["lead"], path


def test_a_rule_that_a_fix_replaces_is_not_offered(results: Results) -> None:
    for path in results.paths:
        case = results.view(path)["case"]
        assert set(case["replaces"]) <= set(catalogue().recipes) - {case["recipe"]}
        assert not {one["recipe"] for one in case["related"]} & set(case["replaces"])


def test_the_complete_code_has_the_messenger_listener_if_the_first_screen_names_it(
    results: Results,
) -> None:
    counts = []
    for path in results.paths:
        decision = results.decision(path | {"stack_framework": "symfony"})
        counts.append(first_screen_text(decision.view).count("CloseLostTransaction"))
        for text in complete_code_text(decision.view), record(decision, form="adr").markdown:
            assert text.count(LISTENER) == counts[-1] <= 1, path
    assert any(counts) or results.recipe not in WITH_THE_LISTENER


def test_a_record_folds_only_the_steps_and_the_code(results: Results) -> None:
    for answers in results.paths:
        decision = results.decision(answers)
        view, lead = decision.view, decision.view["lead"]
        assert view["case"]["invariant"]  # The record recognises a recipe's fix by it.
        steps = [*lead["outline"], *(step for group in step_groups(lead) for step in group)]
        code = [block["source"].rstrip() for block in lead["code"]]
        complete = [one["source"] for part in listings(view) for one in complete_blocks(part)]
        visible = [lead["cause"], lead["summary"], lead["lock"]["why"], lead["lock"]["existing"]]
        visible += [one["text"] for one in (*view["assumptions"], *lead["companions"])]
        visible += [*view["warnings"], *view["limits"], lead["watch"]]
        visible += [part["test"] for part in listings(view)[:1]]
        for form, more in ("pr", []), ("adr", complete):
            text = rendered(decision, form).removesuffix(f"\n{MANUAL}\n")
            shown, _, how = text.partition(FOLD if code else "## How to apply it\n")
            assert text.count("<details>") == text.endswith("\n\n</details>\n") == bool(code)
            assert "**Test:** " in section(shown, "Consequences")
            assert "```" not in shown and all(one in shown for one in visible)
            assert all(one in how.split("```")[0] for one in (*steps, lead["caption"]))
            assert all(one in how for one in (*code, *more))
            assert not re.search(r"^## .*\n(\n## |\n<details>|\Z)", shown, re.M)  # empty section
