"""Load the patterns' scenarios, and list the stacks on which each one runs."""

import functools
import os
import runpy

import pytest

from lockcourse.checklist.code.folders import CODE_FILES, PATTERNS, code_ids, languages
from lockcourse.checklist.code.texts import load_text

LANGUAGE_NEEDS = {
    "python": [],
    "php": ["current-php", "redis"],
    "laravel": ["current-php", "redis"],
}


def selected_patterns():
    """Return all patterns and variants, or those in LOCKLAB_PATTERNS, separated by commas."""
    return os.environ.get("LOCKLAB_PATTERNS", "").replace(",", " ").split() or code_ids()


@functools.cache
def scenario(pattern):
    return runpy.run_path(str(PATTERNS / pattern / "scenario.py"))


def databases(pattern):
    return load_text(pattern).databases or [""]


def stacks(pattern, case=None):
    return [
        (language, database)
        for language in (case and case.languages) or CODE_FILES
        for database in (case and case.databases) or databases(pattern)
    ]


def marks(language, database):
    servers = [] if database in ("", "sqlite") else [database]
    needs = LANGUAGE_NEEDS[language] + servers
    return [pytest.mark.needs(*needs), pytest.mark.slow] if needs else []


def main_stack(pattern, case):
    """The stack that is closest to most readers': Laravel's own code or else PHP, on MySQL."""

    def rank(stack):
        language, database = stack
        has_own_code = language in languages(pattern)
        return has_own_code, database == "mysql", language == "laravel", language == "php"

    return max(stacks(pattern, case), key=rank)


def stack_parameters(pattern):
    """Return the values for `parametrize("language, database", ...)`."""
    return [pytest.param(*stack, marks=marks(*stack)) for stack in stacks(pattern)]
