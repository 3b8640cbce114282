"""What a result shows and copies of its migration."""

import pytest

from tests.lockcourse.checklist.recipes.paths import STACKS, paths
from tests.lockcourse.checklist.views import result_view


def test_the_first_screen_copies_the_whole_migration():
    block = result_view(next(paths("import_duplicates")))["lead"]["code"][0]
    assert "function down()" in block["copy"] and "function down()" not in block["source"]


@pytest.mark.parametrize("stack", STACKS)
def test_an_index_that_raised_an_error_is_not_added_again(stack):
    for view in map(result_view, paths("duplicate_key_error", stack)):
        code = view["parts"][0]["code"]
        assert code["migration"] == code["schema_excerpt"] == ""
