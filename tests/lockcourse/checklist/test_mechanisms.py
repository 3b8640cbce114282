"""The catalogue lists the patterns by mechanism."""

import re

from lockcourse.checklist.mechanisms import pattern_groups
from lockcourse.checklist.model import catalogue
from lockcourse.publish.book.contents import pages
from tests.project.source import ROOT

LISTED = [pattern for group in pattern_groups() for pattern in group.patterns]


def test_every_pattern_is_listed_exactly_once():
    assert sorted(LISTED) == sorted(catalogue().patterns)


def test_the_book_lists_the_patterns_in_the_same_order_with_their_variants():
    linked = re.findall(r"decide\.md#view=([\w/]+)", pages(ROOT)["patterns.md"])
    assert [key for key in linked if "/" not in key] == LISTED
    assert sorted(key for key in linked if "/" in key) == sorted(catalogue().variants)
