"""Who gets a worked pull request, and what it shows. pull_requests/ tests the diffs themselves."""

import pytest

from lockcourse.checklist import decide, record
from lockcourse.checklist.model.schema import for_stack
from lockcourse.checklist.pull_requests import pull_requests
from lockcourse.checklist.view.shared_steps import topics
from lockcourse.checklist.view.strings import strings
from lockcourse.checklist.view.text import complete_code_text
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view

pytestmark = pytest.mark.slow

MAX_EXCERPT_LINES = 20
each = pytest.mark.parametrize("change", pull_requests().values(), ids=lambda one: one.id)


def answers_for(change, recipe):
    shown = [(path, result_view(path)["pull_request"]) for path in paths(recipe)]
    return [path for path, one in shown if one and one["id"] == change.id]


def signed_text(line):
    return line[:1].strip(), line[1:].strip()


@each
def test_the_decisive_lines_are_lines_of_the_diff(change):
    files = {}
    for section in change.diff.split("+++ b/")[1:]:
        name, *lines = section.splitlines()
        files[name] = list(map(signed_text, lines))
    assert change.excerpt.startswith("@@ ")
    texts = [signed_text(line)[1] for line in change.excerpt.splitlines()]
    code = [text for text in texts if not text.startswith(("//", "/*", "*"))]
    assert len(code) <= MAX_EXCERPT_LINES
    for line in change.excerpt.splitlines():
        if line.startswith("@@ "):
            remaining = iter(files[line.removeprefix("@@ ")])
        else:
            assert signed_text(line) in remaining, line


@each
def test_it_replaces_the_listing_and_everything_that_it_would_inherit(change):
    for entry in change.results:
        reaching = answers_for(change, entry.recipe)
        assert reaching, f"No answers to {entry.recipe} lead to it"
        decision = decide(reaching[0])
        view, listing = decision.view, decision.view["parts"][0]
        setup = [strings()["laravel_locks"]["text"]] if change.redis else []
        entries = [step for steps in topics().values() for step in steps]
        shared = {text for step in entries for text in (step.text, *step.also)}
        own_steps = [step for step in view["steps"] if step not in shared]
        assert own_steps == for_stack(change.steps, reaching[0]) + setup
        assert view["notes"] == for_stack(change.notes, reaching[0])
        assert change.diff in complete_code_text(view)
        for text in (str(decision), record(decision).markdown):
            assert view["pull_request"]["command"] in text
            assert listing["code"]["source"] not in text and "Also add" not in text


@each
def test_stacks_on_which_it_is_not_tested_get_the_pattern(change):
    answers = answers_for(change, change.results[0].recipe)[0]
    untested = [{"stack_framework": "symfony"}]
    if change.databases:
        untested.append({"stack_database": "other"})
    if change.redis:
        untested.append({"stack_redis": "no"})
    for stack in untested:
        assert result_view(answers | stack)["pull_request"] is None, stack


@each
def test_it_is_withdrawn_with_its_pattern(change):
    answers = answers_for(change, change.results[0].recipe)[0]
    rejected = {"rejected_patterns": [decide(answers).pattern]}
    shown = result_view(answers | rejected)["pull_request"]
    assert not shown or shown["id"] != change.id
