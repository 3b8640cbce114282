"""Load the patterns' scenarios, and list the stacks on which each one runs."""

import functools
import operator
import runpy
import tomllib
from pathlib import Path

import pytest

from lockcourse.checklist.code import folders
from lockcourse.checklist.code.folders import LANGUAGES, base_language
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text

LANGUAGE_NEEDS = {"python": [], "php": ["current-php", "redis"]}
USUAL_DATABASE = {"python": "postgresql", "php": "mysql"}
#: Without a file of their own, these get their language's statements.
ADAPTED = ("django", "symfony")
WORKERS = tomllib.loads((Path(__file__).parents[1] / "lock_workers.toml").read_text("utf-8"))
#: Every pytest process needs each listing several times to collect the tests.
rendered = functools.cache(render)
languages = functools.cache(folders.languages)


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


def requirements(language, database):
    servers = [] if database in ("", "sqlite") else [database]
    programs = LANGUAGE_NEEDS[base_language(language)] + servers
    return [pytest.mark.needs(*programs), pytest.mark.slow] if programs else []


def in_each_language(language, database):
    """The marks of a test that `--full` runs in each language: PHP on MySQL, and Python on any."""
    is_most_readers = (base_language(language), database) == ("php", "mysql")
    return [
        *requirements(language, database),
        pytest.mark.stack(database, preferred=is_most_readers),
    ]


def in_laravel_and_another(language, database):
    """The marks of a test that `--full` runs on Laravel with MySQL, and on one other stack.

    Code without a database is quick, so it runs in each language.
    """
    if (language, database) == ("laravel", "mysql") or not database:
        return requirements(language, database)
    return in_one_language(language, database)


def in_one_language(language, database):
    """The marks of a test that `--full` runs on one stack."""
    return [*requirements(language, database), pytest.mark.stack(language, database)]


def is_usual(language, database):
    return database in ("", USUAL_DATABASE[base_language(language)])


def is_first_of_its_kind(pattern, case):
    """Whether no earlier case runs the same variant on the same stacks."""
    kind = operator.attrgetter("variant", "databases", "languages")
    return case is next(one for one in scenario(pattern)["CASES"] if kind(one) == kind(case))


def stack_parameters(pattern):
    """Return the values for `parametrize("language, database", ...)`."""
    return [pytest.param(*stack, marks=in_laravel_and_another(*stack)) for stack in stacks(pattern)]
