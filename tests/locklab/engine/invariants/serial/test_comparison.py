"""Which differences from a serial result are violations, doubts or harmless."""

import contextlib
import hashlib
import itertools
import random
import sqlite3
import time
import uuid

import pytest

from locklab import explore, mutual_exclusion, serializable, serializable_outcome
from locklab.command.explore_options import FLAGS
from locklab.command.invariants import with_ignored
from locklab.engine.invariants.serial.comparison.atoms import split
from locklab.engine.invariants.serial.comparison.matching import Item, Renaming, Term, unmatched
from locklab.engine.invariants.serial.comparison.records import output, records_of
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.option_names import using_flags
from locklab.engine.model.store import Key, in_database, without_database
from locklab.engine.model.verdict import Reason, Verdict
from locklab.stores import mariadb, sqlite


def shop(lab):
    lab.redis.set("price", 10)
    lab.shared.db = sqlite(
        "CREATE TABLE orders (id INTEGER PRIMARY KEY, who TEXT)",
        "CREATE TABLE line (n INT, who TEXT)",
        "CREATE TABLE log (id INTEGER PRIMARY KEY, message TEXT)",
        "CREATE TABLE locks (name TEXT PRIMARY KEY, expiration INT)",
        "CREATE TABLE stats (id INT PRIMARY KEY, n INT, note TEXT)",
        "INSERT INTO stats VALUES (1, 0, 'a, b')",
    )


def run(worker, check=serializable, pauses=0, **bounds):
    return explore(worker, check=check, setup=shop, pauses=pauses, counting_s=0, **bounds)


def new_order(me):
    return me.shared.db.execute("INSERT INTO orders (who) VALUES (?) RETURNING id", me.name).value


def references(me):
    order = new_order(me)
    me.shared.db.execute("INSERT INTO line VALUES (?, ?)", order, me.name)
    me.redis.rpush("todo", f'{{"order": {order}, "quantity": 1}}')
    me.event("effect", key=f"{me.name} confirms {order}")
    return order


def redis_references(me):
    order = me.redis.incr("next")
    me.redis.hset(f"order:{order}", mapping={"who": me.name, "quantity": 1})
    me.redis.rpush("todo", order)


def wrong_reference(me):
    new_order(me)
    me.shared.db.execute("INSERT INTO line SELECT max(id), ? FROM orders", me.name)


def count_equal_to_id(me):
    new_order(me)
    count = me.shared.db.execute("SELECT n FROM stats").value
    me.shared.db.execute("UPDATE stats SET n = ?", count + 1)


def append_to_chain(me):
    previous = (me.redis.lindex("chain", -1) or "")[-64:]
    digest = hashlib.sha256(f"{previous}{time.time()}{me.name}".encode()).hexdigest()
    me.redis.rpush("chain", f"{previous} {digest}")


def locked_chain(me):
    if me.redis.set("lock", me.token(), nx=True):
        append_to_chain(me)
        me.redis.delete("lock")


def activate(me):
    me.redis.get("price")
    me.redis.setnx("until", int(time.time()) + 3_650 * 86_400)


def extend(me):
    me.redis.set("until", int(me.redis.get("until") or time.time()) + 3)


def lock_row(me):
    sql = "INSERT OR IGNORE INTO locks VALUES ('a', ?) RETURNING name"
    if not me.shared.db.execute(sql, int(time.time()) + 10).rows:
        return "busy"
    me.redis.incr("sold")
    me.shared.db.execute("DELETE FROM locks")


def lost_update(key):
    return lambda me: me.redis.set(key, int(me.redis.get(key) or 0) + 1, ex=60)


def fill_cache(me):
    me.redis.set("cache:price", me.redis.get("price"), ex=60)


def change_price(me):
    me.redis.set("price", 20)
    me.redis.delete("cache:price")


def once(work):
    def worker(me):
        if not me.redis.get("done"):
            me.redis.set("done", 1)
            work(me)

    return worker


def when_busy(action):
    def worker(me):
        if not me.redis.set("lock", me.token(), nx=True):
            action(me)
            return "busy"
        me.redis.incrby("sold", 2)
        me.redis.delete("lock")

    return worker


def log_in_transaction(me):
    for sql in ("BEGIN", "INSERT INTO log VALUES (NULL, 'busy')", "COMMIT"):
        me.shared.db.execute(sql)


def checksum(me):
    me.redis.set("body", me.name)
    me.redis.set("etag", hashlib.sha256(me.name.encode()).hexdigest())


def random_etag(me):
    me.redis.set("body", me.name)
    me.redis.set("etag", hashlib.sha256(uuid.uuid4().bytes).hexdigest())


def hashed_id(me):
    me.redis.rpush("links", hashlib.sha256(b"%d" % new_order(me)).hexdigest())


def numbered_from_a_row(me, capacity=10**6):
    db = me.shared.db
    number = db.execute("UPDATE stats SET n = n + 1 RETURNING n").value
    if number < capacity:
        db.execute("INSERT INTO orders (id, who) VALUES (?, ?)", number, me.name)
        me.redis.rpush("todo", number)


def stamp_days(me):
    me.redis.get("price")
    for key in ("ordered", "shipped"):
        me.redis.set(key, time.strftime("%Y-%m-%d"))


def ledger(me):
    me.redis.rpush("history", me.redis.get("sold") or 0)
    me.redis.incrby("sold", 2)


def log_the_start(me):
    me.shared.db.execute("INSERT INTO log VALUES (NULL, 'started')")
    return when_busy(lambda me: None)(me)


def register(me):
    db = me.shared.db
    if not db.execute("SELECT id FROM orders").rows:
        with contextlib.suppress(sqlite3.IntegrityError):
            db.execute("INSERT INTO orders VALUES (7, ?)", me.name)
            return
    raise ValueError("already registered")


PAUSE = {"pauses": 1, "deadline": 10_000}


@pytest.mark.parametrize(
    ("worker", "options"),
    [
        (references, {"check": serializable_outcome}),
        pytest.param(redis_references, {}, marks=pytest.mark.slow),
        pytest.param(locked_chain, PAUSE, marks=pytest.mark.slow),
        (activate, PAUSE),
        (random_etag, {}),
        pytest.param(hashed_id, {}, marks=pytest.mark.slow),
        (register, {"check": serializable_outcome}),
        pytest.param(stamp_days, {"pauses": 1, "deadline": 86_400_000}, marks=pytest.mark.slow),
        pytest.param(numbered_from_a_row, {}, marks=pytest.mark.slow),
        (lock_row, {"faults": "!"}),
        pytest.param(
            count_equal_to_id, {"check": serializable.ignoring("*.n")}, marks=pytest.mark.slow
        ),
    ],
)
def test_harmless_differences(worker, options):
    result = run(worker, **options)
    assert result.verdict == Verdict.HOLDS, result
    assert not result.unmatched_patterns


@pytest.mark.parametrize("number", [0, 1, 100])
@pytest.mark.parametrize("name", ["todo", "saved in database 1767225600", "a in database 7 b"])
def test_a_record_keeps_its_redis_database_apart_from_its_name(number, name):
    key = in_database(number, name)
    (record,) = records_of(key, Key("", {b"field": b"value"}, None))
    assert (record.database, record.name) == (number, f"{name} field")
    assert (record.qualified_name, without_database(key)) == (f"{key} field", name)


def test_an_id_in_a_value_is_not_taken_for_the_number_of_a_redis_database():
    def worker(me):
        me.redis.rpush("todo", f"{me.name} saved in database {new_order(me)}")

    assert run(worker).verdict == Verdict.HOLDS


def test_keys_with_one_name_in_two_redis_databases_are_not_interchangeable():
    def worker(me):
        place = me.redis.incr("arrivals")
        me.redis.set("last", me.name)
        me.redis.select(place)
        me.redis.set("owner", me.name)

    assert run(worker).verdict == Verdict.VIOLATED


@pytest.mark.slow
def test_the_number_of_a_redis_database_is_not_taken_for_an_id():
    def worker(me):
        me.redis.select(1)
        numbered_from_a_row(me)

    assert run(worker).verdict == Verdict.HOLDS


@pytest.mark.parametrize(
    ("worker", "options", "message"),
    [
        (wrong_reference, {}, "a row of db.line contains n 2"),
        (count_equal_to_id, {}, "row 1 of db.stats contains n 1 at the end"),
        pytest.param(
            count_equal_to_id,
            {"check": serializable.ignoring("stats.note")},
            "contains n 1",
            marks=pytest.mark.slow,
        ),
        pytest.param(append_to_chain, {}, "chain is", marks=pytest.mark.slow),
        pytest.param(checksum, {}, "at the end", marks=pytest.mark.slow),
        pytest.param(
            lambda me: numbered_from_a_row(me, capacity=3),
            {},
            "todo has the same items",
            marks=pytest.mark.slow,
        ),
        pytest.param(ledger, {}, "history is", marks=pytest.mark.slow),
        pytest.param(
            once(lambda me: me.redis.rpush("history", me.name)),
            {},
            "history is",
            marks=pytest.mark.slow,
        ),
        (extend, PAUSE, "until is"),
        (lost_update("cache:session"), {}, "cache:session is 1"),
        pytest.param(lost_update("log:count"), {}, "log:count is 1", marks=pytest.mark.slow),
        ({"A": fill_cache, "B": change_price}, {}, "cache:price is 10"),
        (once(new_order), {}, "of db.orders"),
        pytest.param(
            once(lambda me: me.redis.rpush("queue", me.name)),
            {},
            "queue is",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_violations(worker, options, message):
    assert message in run(worker, **options).counterexample.reason


@pytest.mark.needs("mariadb")
def test_tinyint_ids_and_counter_rows_are_renamed_on_mariadb():
    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE orders (id TINYINT AUTO_INCREMENT PRIMARY KEY, who TEXT)",
            "CREATE TABLE counters (`key` CHAR(5) PRIMARY KEY, n INT, note TEXT)",
            "INSERT INTO counters VALUES ('it''s', 4, '')",
        )

    def worker(me):
        db = me.shared.db
        db.execute("BEGIN")
        db.execute("UPDATE counters SET n = n + 1")
        number = db.execute("SELECT n FROM counters").value
        db.execute("COMMIT")
        order = db.execute(f"INSERT INTO orders (who) VALUES ('{me.name}') RETURNING id").value
        me.redis.set(f"invoice:{number}", order)
        me.redis.rpush("todo", number)

    result = explore(worker, setup=setup, check=serializable, pauses=0)
    assert result.verdict == Verdict.HOLDS, result


def test_dates_may_not_differ_before_midnight():
    today, tomorrow = (
        Term("day", times=(split(day).atoms[0].timestamp,)) for day in ("2026-01-01", "2026-01-02")
    )
    assert not Renaming(86_399_999).allows(today, tomorrow)


def test_deadlines_are_not_discovered_without_pauses(monkeypatch):
    monkeypatch.delattr("locklab.engine.search.deadline_discovery.discover_deadlines")
    assert run(activate, serializable_outcome).verdict == Verdict.HOLDS


def test_a_lost_ttl_is_a_violation():
    def worker(me):
        me.redis.set("quota", 0, ex=60)
        me.redis.incr("quota")

    assert "quota has no TTL" in run(worker, pauses=1, workers="A").counterexample.reason


@pytest.mark.slow
@pytest.mark.parametrize(
    ("worker", "pattern"),
    [
        (when_busy(log_in_transaction), "log"),
        (log_the_start, "log"),
        (when_busy(lambda me: me.redis.rpush("activity", "busy")), "activity"),
        (when_busy(lambda me: me.redis.rpush("queue:retry", me.name)), "queue:retry"),
        (once(lambda me: me.redis.set(f"cache:{me.token()}", "tea")), "cache:*"),
    ],
)
def test_bookkeeping_is_undecided_until_it_is_ignored(worker, pattern):
    doubt = run(worker).cause
    assert (doubt.reason, doubt.retry_with) == (Reason.BOOKKEEPING_DIFFERS, {"ignore": (pattern,)})
    assert f".ignoring('{pattern}')" in str(doubt)
    with using_flags(FLAGS):
        assert f"--ignore {pattern} " in str(doubt).replace("'", "")
    result = run(worker, serializable.ignoring(pattern))
    assert result.verdict == Verdict.HOLDS
    assert f"ignoring {pattern}" in str(result)


def test_patterns_that_match_nothing_or_everything_are_reported():
    report = str(explore(count_equal_to_id, setup=shop, check=serializable.ignoring("n", "d*")))
    assert '"n" matches no table' in report
    assert '"d*" matches no table' in report
    assert "check=serializable.ignoring('n', 'd*')" in report
    result = run(count_equal_to_id, serializable.ignoring("db.orders", "stats.n"))
    assert result.cause.reason == Reason.EVERYTHING_IGNORED


def test_invalid_patterns_are_rejected():
    with pytest.raises(LabkitError, match="Cannot ignore"):
        serializable.ignoring(["log"])
    with pytest.raises(LabkitError, match="applies only to"):
        with_ignored([mutual_exclusion], ["log"])


def test_matching_agrees_with_brute_force():
    def items(edges):
        return [Item.of(output("", ""), Term("edge", edge), {}) for edge in edges]

    generator = random.Random(0)
    for _ in range(200):
        left, right = (list(enumerate(generator.sample(range(5), 5))) for _ in range(2))
        isomorphic = any(
            sorted((names[a], names[b]) for a, b in left) == right
            for names in itertools.permutations(range(5))
        )
        assert any(unmatched(items(left), items(right), Renaming(0))) != isomorphic


def test_a_cache_entry_that_escapes_invalidation_is_a_violation():
    def store(me):
        me.redis.pipeline().sadd("cache:tag", "cache:tea").set("cache:tea", 5).execute()

    def flush(me):
        me.redis.delete("cache:tag", *me.redis.smembers("cache:tag"))

    assert run({"A": store, "B": flush}).counterexample


def test_a_violation_quotes_business_data_rather_than_its_log_entry():
    def order_once(me):
        if not me.shared.db.execute("SELECT * FROM orders").rows:
            me.shared.db.execute("INSERT INTO orders (who) VALUES ('Ana')")
            me.shared.db.execute("INSERT INTO log (message) VALUES ('ordered')")

    assert "db.orders" in run(order_once).counterexample.reason


def test_a_violation_quotes_the_serial_run_with_the_same_ids():
    def append(me):
        [(count,)] = me.shared.db.execute("SELECT count(*) FROM orders").rows
        me.shared.db.execute("INSERT INTO orders (who) VALUES (?)", f"{me.name} after {count}")

    assert run(append).counterexample.reason.startswith("row 2 of db.orders")


def test_a_reordered_list_is_described_as_such():
    def push_twice(me):
        me.redis.rpush("items", me.name)
        me.redis.rpush("items", me.name)

    assert "the same items in another order: item 1 is A" in run(push_twice).counterexample.reason


def test_a_stream_whose_entries_only_swap_places_is_undecided():
    def add_twice(me):
        for body in ("first", "second"):
            me.redis.xadd("messages", {"body": f"{body} of {me.name}", "id": str(uuid.uuid4())})

    result = run(add_twice)
    assert result.cause.reason is Reason.BOOKKEEPING_DIFFERS, result
    assert "messages has the same items in another order: item 2 is [body, " in result.undecided


def adds_a_stale_count(me):
    me.redis.xadd("messages", {"seen": me.redis.xlen("messages")})


def adds_a_duplicate(me):
    if not me.redis.xlen("messages"):
        me.redis.xadd("messages", {"body": "welcome"})


def drops_an_entry(me):
    count = me.redis.xlen("messages")
    me.redis.xadd("messages", {"body": me.name}, maxlen=count + 1, approximate=False)


def stores_an_old_id(me):
    me.redis.set("last", me.redis.xadd("messages", {"body": "welcome"}))


def swaps_entries_and_loses_the_ttl(me):
    me.redis.xadd("messages", {"body": me.name})
    if me.redis.xlen("messages") % 2:
        me.redis.expire("messages", 60)
    me.redis.xadd("messages", {"body": me.name})


@pytest.mark.parametrize(
    "worker",
    [
        adds_a_stale_count,
        pytest.param(adds_a_duplicate, marks=pytest.mark.slow),
        drops_an_entry,
        pytest.param(stores_an_old_id, marks=pytest.mark.slow),
        pytest.param(swaps_entries_and_loses_the_ttl, marks=pytest.mark.slow),
    ],
)
def test_any_other_difference_in_a_stream_is_a_violation(worker):
    assert "another order" not in run(worker).counterexample.reason


@pytest.mark.parametrize("is_generated", [False, True])
def test_a_number_that_resembles_an_owner_token_is_renamed_only_if_generated(is_generated):
    def worker(me):
        if is_generated:
            me.redis.rpush("invoices", f"R-{new_order(me)}")
        else:
            me.redis.set("invoice", f"R-{int((me.redis.get('invoice') or 'R-0')[2:]) + 1}")

    assert run(worker).verdict is (Verdict.HOLDS if is_generated else Verdict.VIOLATED)


@pytest.mark.slow
@pytest.mark.parametrize("balance", [1_500_000_000, 1_767_225_600, 18 * 10**17])
def test_a_large_balance_is_not_a_timestamp(balance):
    def deposit(me):
        if me.redis.set("lock", 1, nx=True, ex=60):
            old = int(me.redis.hget("account", "balance") or balance)
            me.redis.hset("account", mapping={"balance": old + 5, "at": int(time.time())})
            me.redis.delete("lock")

    assert "balance" in run(deposit, pauses=1, first=True).counterexample.reason


@pytest.mark.slow
def test_a_number_derived_from_the_clock_may_differ_by_the_pause():
    def activate(me):
        me.redis.set("seen", 1, ex=10)
        me.redis.incr("calls")
        me.redis.setnx("until", int(time.time()) + 365 * 86_400)
        me.redis.delete("seen")

    assert run(activate, pauses=1).verdict == Verdict.HOLDS


@pytest.mark.parametrize(
    ("atomic", "is_violated"), [pytest.param(True, False, marks=pytest.mark.slow), (False, True)]
)
def test_many_equal_records_neither_hide_nor_cause_a_difference(atomic, is_violated):
    def worker(me):
        me.redis.mset({f"label:{number}": "text" for number in range(150)})
        if atomic:
            me.redis.incr("n")
        else:
            me.redis.set("n", int(me.redis.get("n") or 0) + 1)

    result = explore(worker, check=serializable, pauses=0)
    assert (bool(result.counterexample), result.undecided) == (is_violated, "")
