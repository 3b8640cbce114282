"""A draft continues from a saved record."""

from lockcourse.checklist import load
from lockcourse.checklist.draft import Draft

ENTRIES = {"name": "Stock", "problem": "oversell", "writes": "unknown", "retried": "invalid"}


def filled(draft):
    for key, value in ENTRIES.items():
        draft.set(key, value)
    return draft


def test_a_draft_continues_from_a_record_and_ignores_an_unreadable_one():
    written, draft = filled(Draft()).record(), Draft()
    draft.restore(load(written.json))
    draft.restore(load("not JSON"))
    assert draft.record() == written
