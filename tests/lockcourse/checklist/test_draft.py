"""Draft and Advice work without the released subclasses, and write the same records."""

import pytest

from lockcourse.checklist import Page, load
from lockcourse.checklist.advice import Advice
from lockcourse.checklist.draft import Draft

ENTRIES = {"name": "Stock", "problem": "oversell", "writes": "unknown", "retried": "invalid"}


def filled(draft):
    for key, value in ENTRIES.items():
        draft.set(key, value)
    return draft


@pytest.mark.parametrize("form", ["pr", "adr"])
def test_a_draft_writes_the_same_record_as_the_released_page(form):
    draft = filled(Draft())
    assert type(draft.decision) is Advice
    assert draft.record(form) == filled(Page("own")).record(form)


def test_a_draft_continues_from_a_record_and_ignores_an_unreadable_one():
    written, draft = filled(Draft()).record(), Draft()
    draft.restore(load(written.json))
    draft.restore(load("not JSON"))
    assert draft.record() == written
