"""Load the patterns' scenarios, and list the stacks on which each one runs."""

import functools
import operator
import os
import runpy
import tomllib
from pathlib import Path

import pytest

from lockcourse.checklist.code import folders
from lockcourse.checklist.code.folders import LANGUAGES, base_language, code_ids
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from tests.tiers import repeat_unless

LANGUAGE_NEEDS = {"python": [], "php": ["current-php", "redis"]}
USUAL_DATABASE = {"python": "postgresql", "php": "mysql"}
#: Without a file of their own, these get their language's statements.
ADAPTED = ("django", "symfony")
WORKERS = tomllib.loads((Path(__file__).parents[1] / "lock_workers.toml").read_text("utf-8"))
#: Every pytest process needs each listing several times to collect the tests.
rendered = functools.cache(render)
languages = functools.cache(folders.languages)


def selected_patterns():
    """Return all patterns and variants, or those in LOCKLAB_PATTERNS, separated by commas."""
    return os.environ.get("LOCKLAB_PATTERNS", "").replace(",", " ").split() or code_ids()


def scenario_file(pattern):
    return Path(__file__).parents[1] / "scenarios" / f"{pattern}.py"


@functools.cache
def scenario(pattern):
    return runpy.run_path(str(scenario_file(pattern)))


def databases(pattern):
    return load_text(pattern).databases or [""]


def is_adapted(pattern, language):
    return language in ADAPTED and language not in languages(pattern)


def uses_library_lock(pattern: str, language: str, database: str = "") -> bool:
    """Whether the listing uses the lock of redis-py or Symfony."""
    source = rendered(pattern, language, database).source
    return "redis.lock(" in source or "LockFactory" in source


def lock_calls(pattern, variant, stack):
    """Return the code that calls a lock's listing, and the code that stores its initial data."""
    calls = WORKERS["calls"].get(pattern, {}) | WORKERS["calls"].get(f"{pattern} {variant}", {})
    return [
        lines.get(stack, lines.get(base_language(stack), ""))
        for lines in (calls, calls.get("setup", {}))
    ]


def stacks(pattern, case=None):
    return [
        (language, database)
        for language in (case and case.languages) or LANGUAGES
        for database in (case and case.databases) or databases(pattern)
        if database or not is_adapted(pattern, language)
    ]


def marks(language, database):
    return requirements(language, database) + repeat_unless(language not in ADAPTED)


def requirements(language, database):
    servers = [] if database in ("", "sqlite") else [database]
    needs = LANGUAGE_NEEDS[base_language(language)] + servers
    return [pytest.mark.needs(*needs), pytest.mark.slow] if needs else []


def main_stack(pattern, case):
    """The stack that is closest to most readers': Laravel's own code or else PHP, on MySQL."""
    own_languages = languages(pattern)

    def rank(stack):
        language, database = stack
        has_own_code = language in own_languages
        return has_own_code, database == "mysql", language == "laravel", language == "php"

    return max(stacks(pattern, case), key=rank)


def is_usual(language, database):
    return database in ("", USUAL_DATABASE[base_language(language)])


def is_first_of_its_kind(pattern, case):
    """Whether no earlier case runs the same variant on the same stacks."""
    kind = operator.attrgetter("variant", "databases", "languages")
    return case is next(one for one in scenario(pattern)["CASES"] if kind(one) == kind(case))


def ci_stacks(pattern, case):
    """Every case runs on its main stack. A variant's first case also runs each other listing."""
    chosen = {main_stack(pattern, case)}
    if is_first_of_its_kind(pattern, case):
        offered = sorted(stacks(pattern, case), key=lambda stack: not is_usual(*stack))
        for language in languages(pattern):
            chosen.update([stack for stack in offered if stack[0] == language][:1])
    return chosen


def stack_parameters(pattern):
    """Return the values for `parametrize("language, database", ...)`."""
    return [pytest.param(*stack, marks=marks(*stack)) for stack in stacks(pattern)]
