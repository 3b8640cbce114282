"""`paths.py` names the files that a maintainer must edit to change a result."""

import pytest

from lockcourse.checklist.code.folders import PATTERNS
from lockcourse.checklist.decision import Decision
from tests.lockcourse.checklist.recipes.paths import paths, sources

STOCK, PATTERN = "recipes/last_item_oversold.toml", "patterns/conditional_update"


def files(recipe: str, stack: str) -> list[str]:
    """The files of the recipe's first result, which must all exist."""
    names = [file for file, _ in sources(Decision(next(paths(recipe, stack))))]
    assert all((PATTERNS.parent / name).is_file() for name in names)
    return names


def test_a_pull_request_comes_first_and_hides_the_patterns_code() -> None:
    change = [f"pull_requests/last-item/{name}" for name in ("text.toml", "change.diff")]
    assert files("last_item_oversold", "laravel") == [*change, STOCK, f"{PATTERN}/text.toml"]


@pytest.mark.parametrize(
    ("stack", "code"),
    [("django", "django_orm.py"), ("no-redis", "code.php"), ("other", "commands.txt")],
)
def test_a_listing_comes_from_the_file_for_the_readers_stack(stack: str, code: str) -> None:
    expected = [STOCK, f"{PATTERN}/text.toml", f"{PATTERN}/{code}"]
    assert files("last_item_oversold", stack)[:3] == expected


def test_a_snippet_comes_from_its_recipe() -> None:
    recipe = "queue_redelivers_long_job"
    assert files(recipe, "laravel") == [f"recipes/{recipe}.toml"]
