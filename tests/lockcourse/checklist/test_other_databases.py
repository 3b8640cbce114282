"""A result for MySQL has no bullet that is only for another database."""

import re

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.view.result import pattern_view, with_shared_steps
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view

#: These name another database in advice that a reader with MySQL needs too.
ASIDES = (
    "(`statement_timeout` on PostgreSQL)",
    "`STORED` on PostgreSQL and `VIRTUAL` elsewhere",
    "Without PostgreSQL's constraint",
    # These two are about files, whatever the application's database is.
    "Never open a SQLite database from several servers",
    "Use SQLite if several must change together",
)
FRAMEWORKS = ("laravel", "symfony", "django", "php", "python", "other")


def is_for_another_database(bullet: str) -> bool:
    rest = re.sub("|".join(map(re.escape, ASIDES)), "", bullet)
    return "MySQL" not in rest and bool(re.search("MariaDB|Postgre|SQLite", rest))


@pytest.mark.slow
@pytest.mark.usefixtures("cached_listings")
@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_no_pattern_for_mysql_has_a_bullet_for_another_database(framework: str) -> None:
    stack = {"stack_framework": framework, "stack_database": "mysql"}
    parts = [with_shared_steps(pattern_view(code, stack), stack) for code in code_ids()]
    shown = [part for part in parts if part["database"] in ("", "mysql")]
    bullets = {text for one in shown for key in ("steps", "notes", "limits") for text in one[key]}
    assert set(filter(is_for_another_database, bullets)) == set()


@pytest.mark.parametrize(
    "recipe",
    ["find_or_create_duplicates", "invoice_number_repeated", "last_item_oversold", "two_editors"],
)
def test_a_pull_request_keeps_its_step_for_mariadb(recipe: str) -> None:
    views = (result_view(path | {"stack_database": "mariadb"}) for path in paths(recipe))
    view = next(one for one in views if one["pull_request"])
    assert sum("error 1020" in step for step in view["lead"]["steps"]) == 1
