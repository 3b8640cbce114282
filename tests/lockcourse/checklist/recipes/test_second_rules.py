"""Two fixes get a warning only if one cannot run inside the other's transaction."""

import pytest

from lockcourse.checklist.view.rules import nesting_warnings
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view

NEITHER_WAY = "cannot share a transaction"
ONE_WAY = '"{1}" cannot run inside the transaction of "{0}"'


@pytest.mark.parametrize(
    "stack, first, second, expected",
    [
        ("laravel", "coupon_limit_exceeded", "form_submitted_twice", NEITHER_WAY),
        ("django", "coupon_limit_exceeded", "form_submitted_twice", NEITHER_WAY),
        ("no-redis", "requests_must_take_turns", "form_submitted_twice", NEITHER_WAY),
        ("laravel", "last_item_oversold", "coupon_limit_exceeded", ONE_WAY),
        # A snippet has a guard that its listing lacks, and then the reverse.
        ("laravel", "action_applied_twice", "balance_overdrawn", NEITHER_WAY),
        ("laravel", "half_saved_order", "form_submitted_twice", ONE_WAY),
        # A lock without a transaction can go around the other fix.
        ("laravel", "form_submitted_twice", "busy_while_working", ONE_WAY),
        ("django", "order_paid_twice", "cart_ordered_twice", ONE_WAY),
        ("laravel", "import_duplicates", "older_update_wins", ""),
    ],
)
def test_a_pair_gets_its_warning_in_either_order(stack, first, second, expected):
    views = [result_view(next(paths(recipe, stack))) for recipe in (first, second)]
    for warnings in map(nesting_warnings, (views, views[::-1])):
        assert len(warnings) == bool(expected)
        assert expected.format(*(view["lead"]["title"] for view in views)) in "".join(warnings)
