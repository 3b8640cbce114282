"""The checklist's search."""

import pytest

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.search import problems_of, search

QUERIES = {
    "duplicate webhook": {"idempotent_consumer", "duplicate"},
    "stripe webhook": {"idempotent_consumer"},
    "Redlock": {"redis_lock"},
    "race condition": {"conditional_update"},
    "scheduler replicas queued twice": {"once_per_time_slot", "job_overlap"},
    "double emails payment": {"at_most_once", "duplicate"},
    "cache stampede": {"single_flight"},
    "oversell": {"conditional_update", "oversell"},
    "idempotency key": {"idempotency_key"},
    "lost update": {"optimistic_locking", "lost_update"},
    "double submit": {"request_token"},
    "cron overlap": {"file_lock", "redis_lock", "job_overlap"},
    "rate limit": {"rate_limiter"},
    "thundering herd": {"single_flight"},
    "firstOrCreate race": {"unique_constraint"},
    "Deadlocks": {"transaction", "deadlock"},
    "semaph": {"semaphore"},
    "stamp": {"single_flight"},
    "two customers bought the last ticket": {"oversell"},
    "a webhook credits the wallet twice": {"duplicate"},
    "webhook credits a payment twice": {"duplicate"},
    "Our Stripe webhook arrives twice and credits the wallet twice": {"duplicate"},
}
UNRELATED = ["", "we have a problem", "banana bread recipe", "how do I center a div", "😀 (*"]


@pytest.mark.parametrize("query", QUERIES)
def test_first_hit_fits_with_or_without_filler_words(query):
    assert search(query)[0].id in QUERIES[query]
    assert search(f"we have a problem with {query}") == search(query)


@pytest.mark.parametrize("query", UNRELATED)
def test_unrelated_text_finds_nothing(query):
    assert search(query) == []


def test_every_pattern_is_found_by_name_and_leads_to_a_problem():
    for pattern in catalogue().patterns.values():
        assert pattern.id in [hit.id for hit in search(pattern.name)]
        assert problems_of(pattern.id)
