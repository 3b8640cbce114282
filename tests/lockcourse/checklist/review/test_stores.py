"""The review in each store, and the lock and store that a description names."""

import json
import re
from itertools import product

import pytest

from lockcourse.checklist.review.description import named_in
from lockcourse.checklist.review.documents import review_markdown, review_text
from lockcourse.checklist.review.gaps import asks_about_a_lock
from lockcourse.checklist.review.loading import FOLDER, lock, opening, stores, written_lock
from lockcourse.checklist.review.result import review_record, review_view
from lockcourse.checklist.review.wording import PASSAGE, worded
from tests.lockcourse.checklist.test_terminal import converse

WITH_STORES = [name for name, one in opening().locks.items() if one.find_store]
ONLY_REDIS = r"redis-cli|MONITOR|evict|maxmemory|phpredis|Predis|protectRedisLocks|WRONGTYPE|Lua"
PRUNING = "WithoutOverlapping jobs fail with 1213 Deadlock found, SQL: delete from `cache_locks`"
#: What each description names, as "lock store". A dash stands for no answer.
DESCRIPTIONS = {
    PRUNING: "laravel_job database",
    "Cache::lock lets two through, CACHE_DRIVER=file": "laravel_lock file",
    "The scheduler ignores withoutOverlapping on Redis": "laravel_no_overlap redis",
    "onOneServer() runs on both servers, which share Redis": "laravel_one_server redis",
    "With onOneServer and withoutOverlapping, no server runs it": "laravel_scheduler -",
    "Cache::withoutOverlapping() with the array cache": "laravel_lock memory",
    "ShouldBeUnique, with a Redis queue and the database cache": "laravel_unique database",
    "Cache::add() fails, our queue is on Redis": "laravel_add -",
    "LockableTrait, and we have no Redis": "symfony -",
    "cache.add(key, 1) on Memcached": "django_add other",
    "Cache::lock inside a ShouldBeUnique job, moved from the file cache to Redis": "- -",
    "Our lock fails when the database is slow, and corrupts a file": "- -",
}


def likely(**answers: str) -> list[dict[str, str]]:
    return list(review_view(answers)["sections"]["likely"])


def test_a_passage_is_kept_replaced_or_left_out() -> None:
    texts = ["Free it [[redis, file: with DEL || by hand]] [[redis: now]].", "[[redis: Wait.]]"]
    assert worded(texts, "redis") == ["Free it with DEL now.", "Wait."]
    assert worded(texts, "file") == ["Free it with DEL."]
    assert worded(texts, "database") == ["Free it by hand."]


def test_every_store_and_cause_that_the_data_names_exists() -> None:
    files = "\n".join(path.read_text("utf-8") for path in FOLDER.rglob("*.toml"))
    passages = PASSAGE.findall(files)
    assert len(passages) == len(re.findall(r"\[\[[\w, ]+:", files))  # None is nested or left open.
    named = {store for passage in passages for store in passage[0].split(", ")}
    for name in opening().locks:
        for cause in written_lock(name).causes.values():
            named |= {*cause.not_in, *cause.wording}
    assert named == {*stores(), "elsewhere"}
    for store in stores().values():
        for symptom, keys in store.first.items():
            assert symptom in opening().symptoms and set(keys) <= set(lock("other").causes)


@pytest.mark.slow
@pytest.mark.parametrize("store", [store for store in stores() if store != "redis"])
def test_nobody_else_gets_advice_on_redis(store: str) -> None:
    for name, symptom in product(WITH_STORES, opening().symptoms):
        view = review_view({"lock": name, "store": store, "symptom": symptom})
        # A listing is the same in every store, and its comments may explain a guard for Redis.
        prose = re.sub(r"(?s)```.*?```", "", review_markdown(view))
        prose += json.dumps(lock(name, store).settles)
        assert re.findall(rf".{{0,40}}(?:{ONLY_REDIS}|\[\[)", prose) == [], name
        assert symptom == "none" or view["sections"]["likely"]


def test_a_review_without_a_store_is_about_redis() -> None:
    for name, symptom in product(opening().locks, opening().symptoms):
        answers = {"lock": name, "symptom": symptom}
        old, new = review_view(answers), review_view(answers | {"store": "redis"})
        assert old | {"answers": []} == new | {"answers": []}
    record = review_record({"lock": "laravel_job", "symptom": "errors"})
    assert record["result"]["findings"] == ["dropped", "abandoned", "redelivered", "connection"]


def test_a_library_that_only_has_redis_ignores_the_store() -> None:
    assert review_view({"lock": "redis_py", "store": "memory"}) == review_view({"lock": "redis_py"})


@pytest.mark.parametrize("store", ["file", "memory", "unknown"])
def test_a_local_store_is_the_first_suspect_of_an_overlap(store: str) -> None:
    for name in WITH_STORES:
        assert likely(lock=name, store=store, symptom="overlap")[0]["id"] == "unshared"


def test_a_store_rules_causes_out() -> None:
    assert {"lost", "key_clash"}.isdisjoint(lock("laravel_lock", "database").causes)
    assert {"abandoned", "expired"}.isdisjoint(lock("symfony", "file").causes)
    assert "lost" in lock("laravel_add", "database").causes


def test_a_local_store_is_a_gap_even_if_all_six_answers_are_sound() -> None:
    answers = {"lock": "laravel_lock", "cost": "waste", "acquire": "atomic", "owner": "atomic"}
    answers |= {"pause": "handled", "resource": "both", "waiting": "yes"}
    gaps = {one: review_record(answers | {"store": one})["result"]["findings"] for one in stores()}
    assert {store: found for store, found in gaps.items() if found} == {
        "file": ["local_lock"],
        "memory": ["lock_in_memory"],
    }
    assert "does not keep" in review_view(answers | {"store": "memory"})["lock"]["headline"]


def test_an_unknown_store_says_how_to_find_out() -> None:
    for store in stores():
        view = review_view({"lock": "laravel_job", "store": store, "symptom": "stuck"})
        for text in review_text(view), review_markdown(view):
            assert ("artisan about" in " ".join(text.split())) == (store == "unknown")


@pytest.mark.parametrize("description", DESCRIPTIONS)
def test_a_description_names_its_lock_and_store(description: str) -> None:
    named = named_in(description)
    assert f"{named.get('lock', '-')} {named.get('store', '-')}" == DESCRIPTIONS[description]


def test_a_deadlock_while_laravel_prunes_its_locks_comes_first() -> None:
    assert asks_about_a_lock("1213 Deadlock found, SQL: delete from `cache_locks`")
    first = likely(**named_in(PRUNING), symptom="errors")[0]
    assert "pruning" in first["tell"] and "lock_lottery" in first["code"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replies", "sign"),
    [
        (["", ""], "1213 or 1205 on `cache_locks`"),
        (["", "=Redis or Valkey"], "redis-cli MONITOR"),
        (["=Cache::add", ""], "1213 or 1205 on the `cache` table"),
        (["=redis-py"], "redis-cli MONITOR"),
    ],
)
def test_the_terminal_fills_in_what_the_description_names(replies: list[str], sign: str) -> None:
    text = converse(PRUNING, "=Review it", *replies, "=A lock call throws", "=Wasted work")[1]
    assert sign in " ".join(text.split())
    assert ("Where is the lock stored?" in text) == (len(replies) == 2)


@pytest.mark.parametrize("symptom", ["stuck", "vanished"])
def test_a_local_store_strands_a_lock_that_another_process_releases(symptom: str) -> None:
    for store in "file", "memory":
        first = likely(lock="laravel_unique", store=store, symptom=symptom)[0]
        assert first["id"] == "unshared" and "release" in first["sign"]
        assert "only hides the fault" in first["steps"][0] and first["signal"] == "busy"
    assert likely(lock="laravel_lock", store="file", symptom=symptom)[0]["id"] == "abandoned"
    without_a_store = likely(lock="laravel_unique", symptom=symptom)
    assert "unshared" not in [cause["id"] for cause in without_a_store]
    assert lock("laravel_unique").causes["unshared"].steps == []


@pytest.mark.parametrize(
    ("name", "store", "cause", "sign", "fix"),
    [
        ("symfony", "file", "unheld", "out of scope", "in a variable"),
        ("symfony", "file", "connection", "installation", "its own lock folder"),
        ("other", "unknown", "expired", "slow at peak times", "may still take effect"),
    ],
)
def test_a_sign_names_what_its_fix_repairs(
    name: str, store: str, cause: str, sign: str, fix: str
) -> None:
    found = lock(name, store).causes[cause]
    assert sign in found.sign and fix in found.fix
