"""A pytest plugin that grades again on PGlite whatever a test has graded on PostgreSQL.

    pytest -p tests.lockcourse.publish.browser.sql_plugin tests/lockcourse/exercises

The test gets the real server's mark, and fails if PGlite's contradicts it.
"""

import functools
from collections import Counter
from unittest import mock

import pytest

from lockcourse import exercises
from lockcourse.exercises import php
from locklab.stores import postgres
from tests.lockcourse.publish.browser.sql_on_node import compare

results = Counter()
details = []


def on_both(grader):
    @functools.wraps(grader)
    def grade(*args, **kwargs):
        with (
            mock.patch.object(
                postgres, "store", autospec=True, side_effect=postgres.store
            ) as store,
            mock.patch.object(php, "PhpAnswer", wraps=php.PhpAnswer) as php_answer,
        ):
            mark = grader(*args, **kwargs)
        if store.called and not php_answer.called:
            comparison = compare(lambda: grader(*args, **kwargs), mark)
            results[comparison.result] += 1
            if comparison.result != "same feedback":
                browser = comparison.refusal or comparison.pglite
                details.append(f"{comparison.result}\nServer: {mark}\nPGlite: {browser}\n")
            assert comparison.result != "contradiction", details[-1]
        return mark

    return grade


def pytest_configure():
    for name in exercises.MODULES:
        module = getattr(exercises, name)
        for attribute, value in [*vars(module).items()]:
            if hasattr(value, "item_id"):
                setattr(module, attribute, on_both(value))


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    """Leave out PHP and MySQL, which the browser lacks."""
    items[:] = [
        item
        for item in items
        if all(marker.args == ("postgresql",) for marker in item.iter_markers("needs"))
    ]


def pytest_sessionfinish(session):
    """A run that compares nothing, or in which PGlite refuses many answers, shows nothing."""
    if results["same feedback"] <= 10 * results["cannot be checked"]:
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def pytest_terminal_summary(terminalreporter):
    terminalreporter.section("PGlite compared with PostgreSQL")
    for line in [*details, *(f"{result}: {count}" for result, count in results.most_common())]:
        terminalreporter.line(line)
