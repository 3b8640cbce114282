"""The PHP starters and solutions of chapters 06b and 07, and variations on them."""

from pathlib import Path

import pytest

from lockcourse.exercises import ch06b, ch07
from tests.lockcourse.exercises.test_sql_in_php import DATABASES

pytestmark = pytest.mark.needs("php")

STARTERS = Path(__file__).parents[3] / "notebooks" / "php"


def variation(exercise, *replacements):
    """Return the solution in a namespace, after replacing each old text with its new one."""
    source = (STARTERS / "solutions" / f"{exercise}.php").read_text()
    for old, new in replacements:
        assert old in source
        source = source.replace(old, new, 1)
    return source.replace("<?php", "<?php declare(strict_types=1); namespace App;")


def assert_graded(mark, feedback):
    """An empty `feedback` means that the answer is correct."""
    assert mark.solved == (not feedback), mark
    assert feedback in mark.sentence


def test_the_summarys_starter_fails_and_its_solution_passes():
    assert_graded(ch06b.hourly_summary(STARTERS / "06b-summary.php"), "sent twice")
    assert_graded(ch06b.hourly_summary(variation("06b-summary")), "")


@pytest.mark.parametrize("database", DATABASES)
def test_the_refunds_starter_fails_and_its_solution_passes(database):
    assert_graded(ch07.refund(STARTERS / "07-refund.php", database), "customer got 0")
    assert_graded(ch07.refund(variation("07-refund"), database), "")


KEY = '"refund-$refundId"'
#: Mistakes that reach the parts of the grader that only PHP uses: its clock, warnings and HTTP.
#: Each has its scenario, a part of the feedback, and its edits of the solution.
REFUNDS = {
    "key with the date": ("worker crashes", "received 20",
                          (KEY, f"{KEY} . date('Y-m-d')")),
    "form body and lookup": ("different refunds", "different refunds", (KEY, '"refund-$orderId"'),
                             ("json_encode(", "http_build_query("),
                             ("sendRefund(",
                              'refundExists($providerUrl, "refund-$orderId") || sendRefund(')),
    "warns and pays without a row": ("finds no row", "no committed row",
                                     ("fetchColumn()", "fetch()['state']")),
    "wrong endpoint": ("runs alone", "only has POST /refunds", ('/refunds"', '/refund"')),
}  # fmt: skip


@pytest.mark.parametrize("name", REFUNDS)
def test_a_wrong_refund_is_explained(name, only_scenario):
    scenario, feedback, *replacements = REFUNDS[name]
    only_scenario(scenario)
    assert_graded(ch07.refund(variation("07-refund", *replacements)), feedback)
