"""Run a test as one worker, with an application's code loaded beside the listing."""

from pathlib import Path

import pytest

from lockcourse.checklist.code.folders import DATABASES, FRAMEWORKS, base_language
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    in_each_language,
)
from tests.lockcourse.checklist.patterns.harness.debit import pass_changes_to_debit
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case


def stack(framework, database, *values):
    marks = in_each_language(framework, database)
    return pytest.param(framework, database, *values, marks=marks)


def on(frameworks=FRAMEWORKS, names=DATABASES):
    stacks = [stack(framework, name) for framework in frameworks for name in names]
    return pytest.mark.parametrize("framework, database", stacks)


def run(pattern, framework, database, php_part, test):
    """`php_part` selects the PHP file to load, such as "clients" for symfony_clients.php."""
    case = Case("test", test, lambda lab: "", workers="A", wrap_in_transaction=False)
    with Lab(pattern, case, framework, database) as lab:
        if base_language(framework) == "php":
            file = Path(__file__).with_name(f"{framework}_{php_part}.php")
            lab.sources.append(file.read_text("utf-8"))
        pass_changes_to_debit(lab)
        lab.run()
