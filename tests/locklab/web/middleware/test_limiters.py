"""The application's own rate limiter: a lost count needs consent, and an exceeded limit fails."""

import pytest

from locklab import explore, serializable_outcome
from locklab.engine.model.doubts import dismissals
from locklab.engine.model.verdict import Reason
from locklab.engine.report import HOLDS, VIOLATED
from locklab.stores import sqlite
from locklab.web.responses.response import Response

ACCEPT = ("burst:tries",)


class RedisCache:
    def __init__(self, me):
        self.redis = me.client(db=1)  # as in Laravel

    def get(self, key):
        return int(self.redis.get(key) or 0)

    def add(self, key, value):
        script = "return redis.call('set', KEYS[1], ARGV[1], 'NX', 'EX', 60)"
        return self.redis.eval(script, 1, key, value)

    def put(self, key, value):
        self.redis.set(key, value, ex=60)

    def increment(self, key):
        return self.redis.incr(key)


class DatabaseCache:
    def __init__(self, me):
        self.execute = me.shared.db.execute

    def get(self, key):
        rows = self.execute("SELECT value FROM cache WHERE key = ?", key).rows
        return int(rows[0][0]) if rows else 0

    def add(self, key, value):
        return self.execute("INSERT OR IGNORE INTO cache VALUES (?, ?, 60)", key, value).rowcount

    def put(self, key, value):
        self.execute("REPLACE INTO cache VALUES (?, ?, 60)", key, value)

    def increment(self, key):
        sql = "UPDATE cache SET value = value + 1 WHERE key = ? RETURNING value"
        return int(self.execute(sql, key).rows[0][0])


@pytest.fixture(
    params=[RedisCache, pytest.param(DatabaseCache, marks=pytest.mark.slow)],
    ids=["redis", "database"],
)
def check(request):
    def setup(lab):
        lab.redis.set("stock", 1)
        lab.shared.db = sqlite(
            "CREATE TABLE cache (key TEXT PRIMARY KEY, value TEXT, expiration INT)",
            "CREATE TABLE carts (id INTEGER PRIMARY KEY, owner TEXT)",
        )

    def run(route, accept=ACCEPT, ignore=()):
        def worker(me):
            return route(me, request.param(me))

        invariant = serializable_outcome.ignoring(*ignore) if ignore else serializable_outcome
        return explore(worker, setup=setup, check=invariant, pauses=0, accept=accept)

    return run


def hit(cache):
    """Count an attempt. Writing the first count again can undo another worker's."""
    cache.add("tries:timer", 60)
    is_new = cache.add("tries", 0)
    count = cache.increment("tries")
    if count == 1 and not is_new:
        cache.put("tries", 1)
    return count


def limited(limit, work):
    def route(me, cache):
        if cache.get("tries") >= limit:
            return Response(429)
        hit(cache)
        return work(me, cache)

    return route


def sell(me, cache):
    return Response(200 if me.redis.getset("stock", "none") == "1" else 409)


def sell_after_a_check(me, cache):
    return limited(10, sell)(me, cache) if me.redis.get("stock") == "1" else Response(409)


def sell_if_first(me, cache):
    return sell(me, cache) if hit(cache) == 1 else Response(429)


@pytest.mark.parametrize(
    ("check", "route"),
    [
        (RedisCache, limited(10, sell)),
        pytest.param(DatabaseCache, limited(10, sell), marks=pytest.mark.slow),
        pytest.param(RedisCache, sell_after_a_check, marks=pytest.mark.slow),
        pytest.param(RedisCache, sell_if_first, marks=pytest.mark.slow),
    ],
    indirect=["check"],
)
def test_another_count_passes_with_the_printed_option(check, route):
    doubt = check(route, accept=()).leading_doubt
    assert doubt.reason is Reason.BURST_EXCEEDS_LIMIT and doubt.retry_with == {"accept": ACCEPT}
    assert check(route).verdict == HOLDS


def sell_into_a_cart(me, cache):
    if me.redis.get("stock") != "1":
        return Response(409)
    me.shared.db.execute("INSERT INTO carts (owner) VALUES (?)", me.name)
    return sell(me, cache)


@pytest.mark.slow
@pytest.mark.parametrize("check", [RedisCache], indirect=True)
def test_one_report_has_the_options_for_a_count_and_for_a_row(check):
    route = limited(10, sell_into_a_cart)
    options = dismissals(check(route, accept=()).doubts)
    assert sorted(options["accept"]) == ["burst:tries", "leftover:carts"]
    assert check(route, **options).verdict == HOLDS


def oversell(me, cache):
    if me.redis.get("stock") != "1":
        return Response(409)
    me.redis.set("stock", "none")
    return Response(200)


def count_a_visit(me, cache):
    cache.put("visits", cache.get("visits") + 1)
    return Response(200)


def silent_guess(me, cache):
    if cache.get("tries") < 1:
        hit(cache)
    return Response(202)


@pytest.mark.parametrize(
    "route",
    [
        limited(1, lambda me, cache: Response(422)),
        silent_guess,
        limited(10, oversell),
        limited(10, count_a_visit),
    ],
    ids=["two guesses", "the same answer", "another race", "another cache entry"],
)
def test_the_option_hides_no_race(check, route):
    assert check(route).verdict == VIOLATED


def give_up_after_a_sale(me, cache):
    """Only the worker that finds the timer gives up, and it has met no other conflict."""
    sales = me.redis.get("sales")
    is_first = cache.add("tries:timer", 60)
    has_changed = me.redis.get("sales") != sales
    cache.put("tries", cache.get("tries") + 1)  # It is replaced, so it looks temporary.
    cache.increment("tries")
    if has_changed and not is_first:
        return Response(409)
    me.redis.incr("sales")
    return Response(200)


def test_finding_the_timer_or_the_count_is_no_excuse_for_giving_up(check):
    assert check(give_up_after_a_sale).leading_doubt.reason is Reason.UNEXPLAINED_STOP
