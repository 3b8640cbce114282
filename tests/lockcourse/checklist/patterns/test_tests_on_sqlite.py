"""Laravel's listings for a database server also run in a reader's tests, which often use SQLite."""

import pytest

from lockcourse.checklist.code.folders import PATTERNS, code_ids
from lockcourse.checklist.code.rendering import render
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    scenario,
    stacks,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab


def listings():
    """The first case of each variant that sets its isolation level."""
    for pattern in code_ids():
        file = PATTERNS / pattern / "laravel.php"
        if not file.exists() or "SET TRANSACTION" not in file.read_text("utf-8"):
            continue
        for database in ("mysql", "postgresql"):
            cases = reversed(scenario(pattern)["CASES"])
            firsts = {
                one.variant: one for one in cases if ("laravel", database) in stacks(pattern, one)
            }
            for variant, case in firsts.items():
                source = render(pattern, "laravel", database, variant)
                if "SET TRANSACTION" in source.source:
                    yield pytest.param(
                        pattern, case, database, id=f"{pattern}-{case.name}-{database}"
                    )


@pytest.mark.needs("current-php", "redis")
@pytest.mark.parametrize("pattern, case, database", list(listings()))
def test_the_isolation_level_is_not_set_on_sqlite(pattern, case, database):
    code = render(pattern, "laravel", database, case.variant)
    with Lab(pattern, case, "laravel", "sqlite") as lab:
        lab.sources[0] = f"{code.source}\n{code.addition}"
        lab.run()
