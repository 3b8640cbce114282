"""Questions, searches and results that lead into the review with some of its answers."""

import pytest

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.review.entrances import entrances, from_result, from_search
from lockcourse.checklist.review.validation import validate
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.test_page_data import assert_same
from tests.lockcourse.checklist.test_search import QUERIES
from tests.lockcourse.checklist.test_terminal import DEADLOCK, LARAVEL, converse
from tests.lockcourse.checklist.views import result_view

pytestmark = pytest.mark.slow

SEARCHES = {
    "1213 Deadlock found (SQL: delete from `cache_locks` where `expiration` <= 1)": "lock_table",
    "an email is dropped because a deduplication lock is still held": "dropped_message",
    "the second reminder never goes out, our cache key says already sent": "dropped_message",
    "customers don't get the receipt when the Redis lock is taken": "dropped_message",
    "Cache::has() followed by put()": "has_then_put",
    "if (!Cache::has($key)) { Cache::put($key, true, 60); send(); } runs twice": "has_then_put",
    "we check whether the key is in Redis, then set it, and both requests pass": "check_then_set",
    "Cache::get followed by Cache::put loses entries": "",
    "the email is sent twice although we use a lock": "",
    "the order is saved but the email is never sent": "",
}


def lead(recipe: str, **answers: str) -> dict:
    return result_view(next(paths(recipe)) | answers)["lead"]


def test_every_answer_and_question_exists() -> None:
    for entrance in entrances().values():
        validate(entrance.answers)
        assert set(entrance.questions) <= catalogue().answerable.keys()
        assert entrance.questions or entrance.search or entrance.code


def test_a_search_offers_the_entrance_that_it_describes() -> None:
    for query, expected in (dict.fromkeys(QUERIES, "") | SEARCHES).items():
        assert "".join(one.id for one in from_search(query)) == expected, query


@pytest.mark.parametrize(
    ("verdict", "source", "offered"),
    [
        ("fix", "Schedule::command('a')\n    ->onOneServer(); // Not ->withoutOverlapping().", 1),
        ("fix", "+ $lock = Cache::lock('a');\n- Cache::add('a', 1, 60);", 1),
        ("fix", "# Unlike cache.add(), this waits.", 0),
        ("not_enough", "$lock = Cache::lock('a');", 0),
    ],
)
def test_only_a_recommended_lock_is_offered(verdict: str, source: str, offered: int) -> None:
    assert len(from_result({"lock": {"verdict": verdict}, "code": [{"source": source}]})) == offered


def test_a_result_leads_to_the_review_of_its_own_lock() -> None:
    replies = "onOneServer", "=Every server", "=both acceptable", *LARAVEL, "=We already use this"
    replies += ("=Valkey",)
    review = converse(*replies)[1].partition("We already use this")[2]
    assert "onOneServer()" in review.partition("Which lock")[2].partition("Where is")[0]
    assert "What do you see?" in review and "Cache::lock('order:42', 10)" not in review


def test_a_question_leads_to_the_review_and_back() -> None:
    replies = *DEADLOCK[:2], "=names the table"
    text = converse(*replies, "=WithoutOverlapping", "=Wasted work")[1]
    assert "cache_locks" in text.partition("worst result")[2]
    assert "A lock call throws" in text and "Two workers get through" not in text
    assert converse(*replies, "b")[1].count("What runs when the deadlock happens?") == 2


def test_has_and_put_lead_to_an_atomic_add() -> None:
    text = converse(
        "1", "=Valkey", "=Wasted work", "=Open a cause", "1", start="Cache::has then put"
    )[1]
    assert "Call `Cache::add()` with a TTL" in " ".join(text.split())


@pytest.mark.needs("node")
def test_the_page_offers_the_same() -> None:
    assert_same("entrancesFromSearch", from_search, [*SEARCHES, *QUERIES])
    recipes = "cron_on_every_server", "same_job_twice_at_once", "last_item_oversold"
    stacks = "laravel", "symfony", "django"
    leads = [lead(recipe, stack_framework=stack) for recipe in recipes for stack in stacks]
    assert_same("entrancesFromResult", from_result, leads)
