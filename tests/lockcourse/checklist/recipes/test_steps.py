"""A step that tells the reader to run our code names a function that a scenario runs."""

import re
from functools import cache

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import Conditional, load_text
from lockcourse.checklist.model import catalogue
from tests.lockcourse.checklist.patterns.harness.catalogue import scenario_file

SCHEDULES = re.compile(
    r"(^|[.,:] |and |[Aa]lso )[Ss]chedule (?!is|runs|that|in UTC)"
    "|on a schedule|scheduled (job|command) that"
)


def conditionals(entries):
    return [Conditional(one) if isinstance(one, str) else Conditional(**one) for one in entries]


def steps_with_code():
    for pattern in code_ids():
        yield pytest.param([pattern], load_text(pattern).steps, id=pattern)
    for recipe in catalogue().recipes.values():
        for index, fix in enumerate(recipe.fixes):
            steps = conditionals([*fix.steps, *fix.more_steps, *fix.companions.values()])
            if fix.code:
                yield pytest.param([fix.code, *fix.companions], steps, id=f"{recipe.id}-{index}")


@cache
def functions(pattern):
    settings = load_text(pattern)
    database = settings.databases[0] if settings.databases else ""
    source = "".join(render(pattern, "python", database, one).source for one in settings.variants)
    return set(re.findall(r"^def (\w+)", source, re.M))


def functions_named(text, pattern):
    """The functions of the pattern's listing that the text names."""
    return set(re.findall(r"`(\w+)\(", text)) & functions(pattern)


@pytest.mark.slow
@pytest.mark.parametrize("patterns, steps", list(steps_with_code()))
def test_steps_run_only_tested_functions(patterns, steps):
    for step in steps:
        named = {name for pattern in patterns for name in functions_named(step.text, pattern)}
        assert named or not SCHEDULES.search(step.text), f"Name the function: {step.text}"
        scenarios = "".join(scenario_file(pattern).read_text("utf-8") for pattern in patterns)
        assert [name for name in named if f'"{name}"' not in scenarios] == [], step.text


@pytest.mark.parametrize("recipe", catalogue().recipes.values(), ids=lambda one: one.id)
def test_texts_depend_only_on_frameworks_and_databases_that_exist(recipe):
    choices = {
        name: catalogue().facts[f"stack_{name}"].choices
        for name in ("framework", "database", "redis")
    }
    for fix in recipe.fixes:
        summaries = [fix.summary] if isinstance(fix.summary, str) else fix.summary
        assert isinstance(summaries[-1], str), "The last summary is for every other stack"
        for text in [*conditionals([*summaries, *fix.steps, *fix.more_steps]), *fix.snippets]:
            assert all(set(values) <= set(choices[name]) for name, values in text.when.items())
