"""The checklist's search."""

import json
import subprocess
import tomllib
from dataclasses import asdict
from pathlib import Path

import pytest

from lockcourse.checklist import search as module
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.search import MAX_CHARACTERS, build_index, problems_of, recipes_of, search
from lockcourse.checklist.web.building import bundle

DEADLOCK_TRACE = r"""[2026-03-02 10:14:07] production.ERROR: SQLSTATE[40001]: Serialization failure:
1213 Deadlock found when trying to get lock; try restarting transaction (Connection: mysql, SQL:
update `accounts` set `x` = 4 where `id` = 7) {"exception":"[object]
(Illuminate\Database\QueryException(code: 40001) at /var/www/vendor/laravel/Connection.php:829)
#0 /var/www/vendor/laravel/Connection.php(783): Illuminate\Database\Connection->runQueryCallback()
#1 /var/www/vendor/laravel/Session/StartSession.php(121): StartSession->handleStatefulRequest()
#2 /var/www/vendor/laravel/Routing/ThrottleRequests.php(92): RateLimiter->handleRequest()
#3 [internal function]: Illuminate\Queue\CallQueuedHandler->dispatchThroughMiddleware()"""
SQLITE_TRACE = """Traceback (most recent call last):
  File "/srv/shop/cache/session.py", line 12, in refresh_token
    cursor.execute(sql)
sqlite3.OperationalError: database is locked"""
PARAGRAPH = """We run a small shop for bicycle parts on Laravel 11 with MySQL 8, hosted on two
virtual machines behind a load balancer. Since the spring, support has had four complaints that I
could never reproduce on my laptop. After checkout we render the invoice as a PDF, write it to
storage/tmp under a name made from the current timestamp, attach it to the confirmation mail and
delete it. Last Tuesday a customer in Hamburg received the invoice of another customer, with that
person's name and address, which our data protection officer was not happy about. The logs show that
both orders were placed within the same second. The orders themselves look correct in the admin
panel, and the amounts were right too. My colleague suggests putting a Redis lock around the whole
thing, but I would rather understand it first. What is the proper way to solve this?"""

#: Each query, and a hit that must be among the first three.
QUERIES = {
    "duplicate webhook": "webhook_delivered_twice",
    "paypal notification credited twice": "webhook_delivered_twice",
    "double submit": "form_submitted_twice",
    "cron overlap": "cron_overlaps_itself",
    "cache stampede": "cache_stampede",
    "oversell": "last_item_oversold",
    "firstOrCreate race": "find_or_create_duplicates",
    "invoice charged twice pay now and autopay": "charged_twice",
    "Deadlocks": "deadlock_found",
    "1205": "lock_wait_timeout",
    "two customers bought the last ticket": "last_item_oversold",
    "Our Stripe webhook arrives twice and credits the wallet twice": "webhook_delivered_twice",
    r"Doctrine\DBAL\Exception\LockWaitTimeoutException": "lock_wait_timeout",
    "DeadlockLoserDataAccessException": "deadlock_found",
    "two programs talk to the printer on one serial port": "shared_device",
    "celery-once task skipped while running stale result": "job_queued_many_times",
    "celery only one build task at a time": "job_queued_many_times",
    "symfony messenger unique message per id": "job_queued_many_times",
    "django prevent concurrent identical export requests": "busy_while_working",
    "countdown task repeats": "queue_redelivers_long_job",
    DEADLOCK_TRACE: "deadlock_found",
    SQLITE_TRACE: "sqlite_database_locked",
    PARAGRAPH: "wrong_users_file",
}
NAMED = {
    "Redlock": "redis_lock",
    "outbox pattern": "transactional_outbox",
    "idempotency key": "idempotency_key",
    "GET_LOCK": "advisory_lock",
    "optimistic locking": "optimistic_locking",
}
UNRELATED = [
    "",
    "we have a problem",
    "banana bread recipe",
    "how do I center a div",
    "😀 (*",
    "what is the weather in Paris tomorrow",
    "best football player of all time",
    "my cat sleeps all day on the sofa",
    "TypeError: undefined is not a function",
    "change the font colour of a heading in CSS",
    "translate this poem into Spanish",
    "Preheat the oven to 180 degrees. Mash three ripe bananas, stir in the melted butter, sugar "
    "and one egg, and fold in the flour. Bake for an hour, and let the loaf cool before slicing.",
]
#: Longer than the search reads, with the error at the end.
HUGE = "é\u2028\\/#1 " * MAX_CHARACTERS + SQLITE_TRACE


def found(query):
    return [hit.id for hit in search(query)]


@pytest.mark.parametrize("query", QUERIES, ids=lambda query: query[:30])
def test_a_fitting_hit_is_near_the_top_with_or_without_filler_words(query):
    assert QUERIES[query] in found(query)[:3]
    assert search(f"we have a problem with {query}") == search(query)


@pytest.mark.parametrize("query", NAMED)
def test_a_named_pattern_comes_first(query):
    assert found(query)[0] == NAMED[query]


def test_a_word_that_is_also_a_symptom_leads_with_the_recipe():
    recipe = catalogue().recipes["deadlock_found"]
    first, *others = search("deadlock")
    assert (first.kind, first.title) == ("recipe", recipe.symptom)
    assert first.detail == catalogue().recipe_groups[recipe.group]
    assert "transaction" in [hit.id for hit in others]


def test_the_list_is_longer_only_when_the_scores_are_close():
    def count(query):
        return sum(hit.kind == "recipe" for hit in search(query))

    assert count("twice") == module.MAX_HITS
    assert count(SQLITE_TRACE) <= module.SHORT_LIST


def test_an_unfinished_word_is_completed():
    assert "semaphore" in found("semaph")
    assert "single_flight" in found("stamp")


@pytest.mark.parametrize("query", UNRELATED, ids=lambda query: query[:30])
def test_unrelated_text_finds_nothing(query):
    assert search(query) == []


def test_the_frames_of_a_stack_trace_do_not_change_the_result():
    assert search(DEADLOCK_TRACE) == search(DEADLOCK_TRACE.partition("#0")[0])


def test_only_the_ends_of_a_huge_text_are_read():
    padding = "x " * MAX_CHARACTERS
    assert found(f"{padding} deadlock {padding}") == []
    assert found(HUGE)[0] == "sqlite_database_locked"


def test_every_recipe_is_found_by_its_symptom():
    for recipe in catalogue().recipes.values():
        assert found(recipe.symptom)[0] == recipe.id


def test_every_pattern_is_found_by_name_and_leads_to_a_problem():
    for pattern in catalogue().patterns.values():
        assert found(pattern.name)[0] == pattern.id
        assert problems_of(pattern.id)


@pytest.mark.slow
def test_every_list_of_phrases_belongs_to_a_recipe_and_leads_to_it():
    text = Path(module.__file__).with_name("search_phrases.toml").read_text("utf-8")
    for recipe, phrases in tomllib.loads(text).items():
        assert found(". ".join(phrases))[0] == recipe


def test_a_problem_lists_the_recipes_that_state_or_imply_it_in_the_order_of_the_query():
    for recipe in catalogue().recipes.values():
        implied = [facts for one in recipe.questions for facts in one.implies.values()]
        for problem in {facts.get("problem") for facts in (recipe.states, *implied)} - {None}:
            listed = [hit.id for hit in recipes_of(problem, recipe.symptom)]
            assert listed[0] == recipe.id and len(listed) == len(set(listed))
    assert recipes_of("other") == []


def test_a_story_counts_for_the_recipe_that_it_names(monkeypatch):
    story = {"id": "zoo", "problem": "deadlock", "story": "The zebra kicks the giraffe. " * 5}
    index = build_index([story | {"recipe": "deadlock_found"}])
    monkeypatch.setattr(module, "index", lambda: index)
    assert found("zebra giraffe")[0] == "deadlock_found"


@pytest.mark.slow
def test_the_floor_lets_real_stories_through_that_the_index_has_not_seen(monkeypatch):
    lines = Path(module.__file__).with_name("situations.jsonl").read_text("utf-8").splitlines()
    situations = [json.loads(line) for line in lines]
    index = build_index([one for number, one in enumerate(situations) if number % 5])
    monkeypatch.setattr(module, "index", lambda: index)
    unseen = [one["story"] for one in situations[::5] if one["problem"] != "other"]
    assert sum(bool(search(story)) for story in unseen) >= 0.97 * len(unseen)


@pytest.mark.needs("node")
def test_the_page_reads_unusual_text_in_the_same_way():
    queries = [*NAMED, HUGE, "__proto__ toString", "K\u0130\u212a deadlock\x85x", "semaph", "twice"]
    script = f"""{bundle("logic/search.js")}
        data.search = {json.dumps(module.search_data())};
        const both = (query) => [...search(query), ...recipesOf("duplicate", query)];
        console.log(JSON.stringify({json.dumps(queries)}.map(both)));"""
    output = subprocess.check_output(["node", "--input-type=module"], input=script.encode())
    expected = [search(query) + recipes_of("duplicate", query) for query in queries]
    assert json.loads(output) == [list(map(asdict, hits)) for hits in expected]
