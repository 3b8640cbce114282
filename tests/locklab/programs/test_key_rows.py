"""A key gets the same diagnosis in the database as in Redis, and advice that can be followed."""

import time
from functools import partial

import pytest

from locklab import explore, replay, serializable_outcome
from locklab.command.report.advice import Advice, Cause
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.key_rows import key_of_row
from locklab.engine.report import HOLDS
from locklab.sql import MYSQL
from locklab.sql.statement import parse
from locklab.stores import sqlite

pytestmark = pytest.mark.slow


def shop(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE cache (key TEXT PRIMARY KEY, value TEXT, expiration INT)",
        "CREATE TABLE cache_locks (key TEXT PRIMARY KEY, value TEXT, expiration INT)",
        "CREATE TABLE parcels (n INT)",
        "CREATE TABLE stock (id INT PRIMARY KEY, n INT)",
        "INSERT INTO stock VALUES (1, 5)",
    )


class RedisCache:
    def __init__(self, me):
        self.redis = me.redis

    def get(self, key):
        return self.redis.get(key)

    def put(self, key, value):
        self.redis.set(key, value, ex=60)

    def add(self, key, table=None):
        return self.redis.set(key, "x", ex=60, nx=True)

    def forget(self, key, table=None):
        self.redis.delete(key)


class DatabaseCache:
    INSERT = "INSERT INTO {} (key, value, expiration) VALUES (?, ?, ?) ON CONFLICT (key) DO {}"

    def __init__(self, me):
        self.sql = me.shared.db.execute

    def get(self, key):
        rows = self.sql("SELECT value FROM cache WHERE key IN (?)", key).rows
        return rows[0][0] if rows else None

    def put(self, key, value):
        upsert = self.INSERT.format("cache", "UPDATE SET value = excluded.value")
        self.sql(upsert, key, value, int(time.time()) + 60)

    def add(self, key, table="cache"):
        insert = self.INSERT.format(table, "NOTHING")
        return self.sql(insert, key, "x", int(time.time()) + 60).rowcount

    def forget(self, key, table="cache"):
        self.sql(f"DELETE FROM {table} WHERE key = ?", key)


in_both_stores = pytest.mark.parametrize("store", [RedisCache, DatabaseCache])


def diagnosis_of(worker, schedule):
    trace = replay(worker, schedule, setup=shop, check=serializable_outcome)
    assert trace.broken
    return diagnose(trace)


def sell(me):
    sql = me.shared.db.execute
    sql("UPDATE stock SET n = ? WHERE id = 1", sql("SELECT n FROM stock WHERE id = 1").value - 1)


@pytest.mark.parametrize(
    ("text", "parameters", "key"),
    [
        ("select * from `cache` where `key` in (?)", ["K"], "K"),
        ("select * from `cache` where `key` in ('a', 'b')", [], None),
        ("delete from cache where `key` in ('k', 'illuminate:cache:flexible:created:k')", [], "k"),
        ("update cache_locks set owner = ? where `key` = ? and (a = 1 or b = 2)", ["me", "k"], "k"),
        ("insert into cache (`key`) values ('a'), ('b')", [], None),
        ("delete from cache_locks where expiration <= 5", [], None),
        ("select * from settings where `key` = 'k'", [], None),
    ],
)
def test_the_key_of_a_statement(text, parameters, key):
    row = key_of_row(parse(text, MYSQL), parameters)
    assert (row and row.key) == key


@in_both_stores
def test_two_locks_for_the_same_data(store):
    def worker(me):
        store(me).add(f"sale:{me.name}", "cache_locks")
        sell(me)
        store(me).forget(f"sale:{me.name}", "cache_locks")

    misuse = diagnosis_of(worker, "A B " * 4).misuse
    assert misuse.problem == 'A locked "sale:A" (step 1), but B locked "sale:B" (step 2)'


@in_both_stores
def test_work_after_a_refusal(store):
    def worker(me):
        is_held = store(me).add("sale", "cache_locks")
        sell(me)
        if is_held:
            store(me).forget("sale", "cache_locks")

    assert 'B did not get "sale" (step 2)' in diagnosis_of(worker, "A B A B A B A").misuse.problem


@in_both_stores
def test_a_lock_that_only_one_worker_uses(store):
    def worker(me):
        if me.name == "A":
            store(me).add("sale", "cache_locks")
        if not me.shared.db.execute("SELECT n FROM parcels").rows:
            me.shared.db.execute("INSERT INTO parcels VALUES (1)")
        if me.name == "A":
            store(me).forget("sale", "cache_locks")

    assert diagnosis_of(worker, "A A B B A A").cause is Cause.OTHER_KEY


def test_the_takeover_of_a_row_is_an_expired_lease():
    def worker(me):
        cache, now = DatabaseCache(me), int(time.time())
        takeover = "UPDATE cache_locks SET expiration = ? WHERE key = 'sale' AND expiration <= ?"
        if cache.add("sale", "cache_locks") or cache.sql(takeover, now + 60, now).rowcount:
            sell(me)
            cache.forget("sale", "cache_locks")

    trace = explore(worker, setup=shop, check=serializable_outcome).counterexample.trace
    assert 'lease on "sale" expired (step 3)' in diagnose(trace).explanation


@in_both_stores
def test_a_key_that_is_set_before_the_work_is_to_be_claimed(store):
    def worker(me, claims=False):
        cache = store(me)
        if cache.add("sent") if claims else not cache.get("sent"):
            cache.put("sent", 1)
            me.shared.db.execute("INSERT INTO parcels VALUES (1)")

    found = diagnosis_of(worker, "A B " * 3)
    assert found.advice is Advice.CLAIM_KEY
    assert 'B read "sent" (step 2)' in found.explanation
    fixed = explore(partial(worker, claims=True), setup=shop, check=serializable_outcome, pauses=0)
    assert fixed.verdict == HOLDS


def send_parcel(me, store):
    if not store(me).get("sent"):
        me.shared.db.execute("INSERT INTO parcels VALUES (1)")
        store(me).put("sent", 1)


@in_both_stores
def test_a_key_that_is_set_after_the_work_stays_there(store):
    found = diagnosis_of(partial(send_parcel, store=store), "A B " * 3)
    assert found.advice is Advice.LOCK_UNTIL_SET
    assert 'B read "sent" (step 2)' in found.explanation


def test_a_lock_around_that_key_helps_until_it_expires():
    def worker(me):
        if me.redis.set("lock", me.name, nx=True, ex=5):
            send_parcel(me, RedisCache)

    assert explore(worker, setup=shop, check=serializable_outcome, pauses=0).verdict == HOLDS
    found = diagnosis_of(worker, "A A t B B B B A A")
    assert found.anomaly == "expired lease"
    assert found.fix_lines[0].startswith("Fix: Any lock can expire")


@pytest.mark.parametrize(
    ("store", "advice"), [(RedisCache, Advice.ATOMIC_REDIS), (DatabaseCache, Advice.LOCK_ENTRY)]
)
def test_a_counter_that_starts_without_its_key_is_no_claim(store, advice):
    def worker(me):
        store(me).put("n", int(store(me).get("n") or 0) + 1)

    found = diagnosis_of(worker, "A B A B")
    assert (found.anomaly, found.advice) == ("lost update", advice)


def test_a_cache_does_not_report_that_its_deletion_found_nothing():
    def setup(lab):
        shop(lab)
        lab.shared.db.execute("INSERT INTO cache VALUES ('code', '7', 0)")

    def worker(me):
        if DatabaseCache(me).get("code"):
            DatabaseCache(me).forget("code")
            me.shared.db.execute("INSERT INTO parcels VALUES (1)")

    trace = replay(worker, "A B " * 3, setup=setup, check=serializable_outcome)
    assert diagnose(trace).advice is Advice.LOCK_ENTRY
