"""A report names the step that decided the failure, and advises only what the code lacks."""

import textwrap
import time
from contextlib import suppress
from functools import partial

import pytest

from locklab import explore, mutual_exclusion, replay, serializable_outcome
from locklab.command.report.advice import Advice
from locklab.command.report.diagnosis import diagnose
from locklab.command.report.races import operations
from locklab.command.report.removals import failed_removal
from locklab.command.report.sql_locks import sql_locks
from locklab.command.report.terminal import Style
from locklab.command.result import render_replay
from locklab.engine.invariants.locks.findings import Flaw
from locklab.engine.model.exchanges import exchanges
from locklab.engine.report import HOLDS
from locklab.stores import mariadb, postgres, sqlite
from locklab.web.responses.response import Response

pytestmark = pytest.mark.slow


def diagnosis_of(workers, schedule, setup=None, check=serializable_outcome):
    trace = replay(workers, schedule, setup=setup, check=check)
    assert trace.broken
    return diagnose(trace)


def passes(workers, setup=None, check=serializable_outcome, **options):
    return explore(workers, setup=setup, check=check, **options).verdict == HOLDS


def running(*commands):
    return lambda lab: [lab.redis.execute_command(*each.split()) for each in commands]


# -- A removal that finds nothing ------------------------------------------------------------------


def take(me, read, remove, tests_reply=False):
    if me.redis.execute_command(*read.split()):
        removed = me.redis.execute_command(*remove.split())
        if removed or not tests_reply:
            me.redis.incr("used")


@pytest.mark.parametrize(
    ("seed", "read", "remove", "advice"),
    [
        ("SET k x", "GET k", "DEL k", Advice.CHECK_REMOVAL),
        ("SET k x", "EXISTS k", "GETDEL k", Advice.CHECK_REMOVAL),
        ("HSET k x 1 y 2", "HGET k x", "HDEL k x", Advice.CHECK_REMOVAL),
        ("SADD k x y", "SISMEMBER k x", "SREM k x", Advice.CHECK_REMOVAL),
        ("ZADD k 1 x", "ZRANGE k 0 0", "ZREM k x", Advice.CHECK_REMOVAL),
        ("RPUSH k x", "LINDEX k 0", "LREM k 1 x", Advice.CHECK_REMOVAL),
        ("SADD k x y", "SMEMBERS k", "SREM k x y", Advice.ATOMIC_REMOVAL),
        ("RPUSH k x", "LRANGE k 0 -1", "DEL k", Advice.ATOMIC_REMOVAL),
        ("RPUSH k x", "LINDEX k 0", "LPOP k", Advice.ATOMIC_REMOVAL),
        ("ZADD k 1 x", "ZRANGEBYSCORE k 0 5", "ZREMRANGEBYSCORE k 0 5", Advice.ATOMIC_REMOVAL),
    ],
)
def test_a_removal_whose_reply_is_ignored(seed, read, remove, advice):
    worker = partial(take, read=read, remove=remove)
    found = diagnosis_of(worker, "A B B B A A", running(seed))
    assert (found.anomaly, found.advice) == ("check-then-act", advice)
    assert f"A's {remove.split()[0]} (step 5) removed nothing" in found.explanation
    assert {1, 2, 3, 5, 6} <= found.steps
    if advice is Advice.CHECK_REMOVAL:
        assert passes(partial(worker, tests_reply=True), running(seed))


def test_a_removal_in_a_transaction_needs_a_script():
    def move(me):
        if me.redis.sismember("k", "x"):
            me.redis.pipeline().srem("k", "x").rpush("ready", "x").execute()

    assert diagnosis_of(move, "A B B A", running("SADD k x")).advice is Advice.ATOMIC_REMOVAL


def test_a_removal_explains_a_second_success_without_any_wrong_data():
    def redeem(me):
        code = me.redis.get("k")
        me.redis.delete("k")
        return Response(200 if code else 401)

    assert diagnosis_of(redeem, "A B B A", running("SET k x")).advice is Advice.CHECK_REMOVAL


@pytest.mark.parametrize(
    ("seed", "advice"), [("SET k x EX 60", Advice.CHECK_REMOVAL), ("SET k x", Advice.CHECKLIST)]
)
def test_only_a_short_lived_item_is_to_be_removed_before_its_use(seed, advice):
    def use(me):
        if me.redis.get("k"):
            me.redis.incr("used")
            me.redis.delete("k")

    found = diagnosis_of(use, "A B B B A A", running(seed))
    assert (found.anomaly, found.advice) == ("check-then-act", advice)


@pytest.mark.parametrize(
    ("seed", "read", "remove", "advice"),
    [
        ("RPUSH k 1", "LRANGE k 0 9", "LTRIM k 1 -1", Advice.RECORDED_ITEMS),
        ("SET k 1", "GET k", "DEL k", Advice.CHECKLIST),
    ],
    ids=["a batch", "a counter"],
)
def test_items_that_are_stored_before_their_removal_are_to_be_recorded(seed, read, remove, advice):
    def setup(lab):
        shop(lab)
        running(seed)(lab)

    def flush(me):
        if send(me, read):
            me.shared.db.execute("UPDATE stock SET n = n + 1")
            send(me, remove)

    assert diagnosis_of(flush, "A B B B A A", setup).advice is advice


def test_a_removal_under_an_expired_lease_needs_no_fencing_token():
    def locked(me):
        if me.redis.set("lock", me.name, nx=True, ex=5) and me.redis.get("k"):
            me.redis.delete("k")
            me.redis.rpush("used", f"at {time.time()}")

    found = diagnosis_of(locked, "A A t B B B B A A", running("SET k x"))
    assert (found.anomaly, found.advice) == ("expired lease", Advice.CHECK_REMOVAL)
    assert {2, 5, 6, 8} <= found.steps
    assert found.explanation.endswith("A's DEL (step 8) removed nothing.")


def test_clearing_a_cache_twice_is_not_blamed():
    def worker(me):
        take(me, "GET k", "DEL k", tests_reply=True)
        me.redis.append("log", "(")
        me.redis.append("log", ")")

    assert not diagnosis_of(worker, "A B B B A A B A B", running("SET k x")).anomaly


@pytest.mark.parametrize(
    ("commands", "schedule", "has_failed"),
    [
        (["SMEMBERS k", "SREM k x"], "A B B A", True),
        (["ZRANGE z 0 0", "ZPOPMIN z"], "A B B A", False),
        (["SET lock 1", "GET lock", "DEL lock"], "A B A B B A", False),
        (["SMEMBERS k", "EVAL return(redis.call('srem',KEYS[1],'x')) 1 k"], "A B B A", False),
    ],
    ids=["gone", "another item", "its own key", "in a script"],
)
def test_which_removals_have_failed(commands, schedule, has_failed):
    def worker(me):
        for each in commands:
            send(me, each)

    trace = replay(worker, schedule, setup=running("SADD k x y", "ZADD z 1 x 2 y"))
    assert bool(failed_removal(exchanges(trace)[-1], operations(trace))) is has_failed


# -- A job that runs too early ---------------------------------------------------------------------


def shop(lab, database=sqlite):
    lab.shared.db = database(
        "CREATE TABLE orders (id INT PRIMARY KEY, status VARCHAR(9), busy INT, n INT)",
        "CREATE TABLE jobs (id INT PRIMARY KEY)",
        "CREATE TABLE options (name VARCHAR(9) PRIMARY KEY, value VARCHAR(30))",
        "CREATE TABLE notes (id INTEGER PRIMARY KEY, name VARCHAR(9))",
        "CREATE TABLE claims (id INTEGER PRIMARY KEY, name VARCHAR(9) UNIQUE)",
        "CREATE TABLE stock (n INT)",
        "INSERT INTO orders VALUES (1, 'new', 0, 0)",
        "INSERT INTO stock VALUES (5)",
    )


STATUS = "SELECT status FROM orders WHERE id = 1"


def set_status(me, status):
    me.shared.db.execute(f"UPDATE orders SET status = '{status}' WHERE id = 1")


def send(me, command):
    if command.startswith(("INSERT", "DELETE")):
        return me.shared.db.execute(command).rowcount
    return me.redis.execute_command(*command.split())


@pytest.mark.parametrize(
    ("push", "pop", "schedule"),
    [
        ("RPUSH todo 1", "LPOP todo", "A B B A"),
        ("RPUSH todo 1", "BLPOP todo 5", "B A B A"),
        ("ZADD todo 5 x", "ZPOPMIN todo", "A B B A"),
        ("XADD todo * order 1", "XREADGROUP GROUP all b STREAMS todo >", "A B B A"),
        ("INSERT INTO jobs VALUES (1)", "DELETE FROM jobs WHERE id = 1", "A B B A"),
    ],
)
def test_a_write_after_the_dispatch(push, pop, schedule):
    def setup(lab):
        shop(lab)
        if push.startswith("XADD"):
            lab.redis.xgroup_create("todo", "all", mkstream=True)

    def job(me):
        if send(me, pop):
            set_status(me, "done")

    workers = {"A": lambda me: [send(me, push), set_status(me, "queued")][1], "B": job}
    found = diagnosis_of(workers, schedule, setup)
    assert (found.anomaly, found.advice) == ("job before write", Advice.DISPATCH_LAST)
    assert f"A queued a job (step {schedule.split().index('A') + 1})" in found.explanation
    assert "A overwrote the job's result (step 3)" in found.explanation
    assert passes({**workers, "A": lambda me: [set_status(me, "queued"), send(me, push)][0]}, setup)


def test_a_dispatch_is_named_before_the_lost_update_that_it_causes():
    def start(me):
        if me.shared.db.execute(STATUS).value == "new":
            me.redis.rpush("todo", 1)
            set_status(me, "queued")

    workers = {"A": start, "B": lambda me: me.redis.lpop("todo") and set_status(me, "done")}
    assert diagnosis_of(workers, "A A B B A", shop).anomaly == "job before write"


def test_a_job_that_reads_before_the_write():
    def job(me):
        if me.redis.lpop("todo"):
            me.redis.set("mail", me.shared.db.execute(STATUS).value)

    workers = {"A": lambda me: me.redis.rpush("todo", 1) and set_status(me, "paid"), "B": job}
    assert "read the old data (step 3)" in diagnosis_of(workers, "A B B B A", shop).explanation


def test_a_job_from_another_worker_is_not_blamed_on_the_dispatch():
    def job(me):
        me.redis.lpop("todo")
        me.redis.set("first", "B")
        me.redis.set("second", "B")

    def start(me):
        me.redis.rpush("todo", "new")
        me.redis.set("second", "A")
        me.redis.set("first", "A")

    found = diagnosis_of({"A": start, "B": job}, "A A B B B A", running("RPUSH todo old"))
    assert not found.anomaly


# -- Locks in a database ---------------------------------------------------------------------------

FLAG = (
    "UPDATE orders SET busy = 1 WHERE id = 1 AND busy = 0",
    "UPDATE orders SET busy = 0 WHERE id = 1",
)
ROW = "INSERT INTO options VALUES ('pay', 'x')", "DELETE FROM options WHERE name = 'pay'"
NAMED = "SELECT GET_LOCK('pay', 5)", "SELECT RELEASE_LOCK('pay')"


def pay(me, lock, checks_again=False):
    sql = me.shared.db.execute
    if sql(STATUS).value != "new":
        return
    result = sql(lock[0])
    if lock[0].startswith("SELECT") or result.rowcount:
        if not checks_again or sql(STATUS).value == "new":
            set_status(me, "paid")
            sql("UPDATE stock SET n = n - 1")
        sql(lock[1])


@pytest.mark.parametrize(
    ("database", "lock", "name"),
    [
        (sqlite, FLAG, "orders.busy"),
        (sqlite, (ROW[0] + " ON CONFLICT DO NOTHING", ROW[1]), "options pay"),
        pytest.param(mariadb, NAMED, "pay", marks=pytest.mark.needs("mariadb")),
    ],
)
def test_a_read_before_a_lock_in_the_database(database, lock, name):
    setup = partial(shop, database=database)
    found = diagnosis_of(partial(pay, lock=lock), "A B B B B B A A A A", setup)
    assert found.misuse.flaw is Flaw.NO_SECOND_CHECK
    assert f'(step 1) before it acquired "{name}" (step 7)' in found.misuse.problem
    assert {3, 6, 7, 10} <= found.steps
    assert found.misuse.fix.startswith("Read and check again")
    assert not found.advice.pattern
    assert passes(partial(pay, lock=lock, checks_again=True), setup, pauses=0)


@pytest.mark.parametrize(
    ("claim", "can_expire"),
    [
        ("INSERT INTO options VALUES ('pay', '1767225610') ON CONFLICT DO NOTHING", True),
        ("INSERT INTO options VALUES ('pay', '1767225600') ON CONFLICT DO NOTHING", False),
        (FLAG[0], False),
    ],
    ids=["a deadline", "the current time", "a date that the row already had"],
)
def test_the_fix_for_a_lock_that_can_expire_leads_on_to_a_design(claim, can_expire):
    def setup(lab):
        shop(lab)
        lab.shared.db.execute("UPDATE orders SET n = 1767229200")

    worker = partial(pay, lock=(claim, FLAG[1] if claim == FLAG[0] else ROW[1]))
    trace = replay(worker, "A B B B B B A A A A", setup=setup, check=serializable_outcome)
    report = " ".join(render_replay(trace).text(Style()).split())
    assert "Fix: Read and check again" in report
    alternative = "use this pattern. Preconditions and code: locklab decide conditional_update"
    assert (alternative in report) is can_expire


@pytest.mark.parametrize(
    ("lock", "is_lock"),
    [
        (ROW, True),
        (("INSERT INTO notes (name) VALUES ('a')", "DELETE FROM notes WHERE name = 'a'"), False),
        (("UPDATE orders SET busy = 1 WHERE id = 1", FLAG[1]), False),
        ((FLAG[0], "UPDATE orders SET n = 0 WHERE id = 1"), False),
        ((FLAG[0], "UPDATE orders SET busy = 0 WHERE id = 2"), False),
        ((FLAG[0], "UPDATE orders SET busy = 2 WHERE id = 1"), False),
    ],
    ids=["primary key", "no conflict", "no condition", "another column", "another row", "kept"],
)
def test_only_an_exclusive_claim_that_is_given_back_is_a_lock(lock, is_lock):
    def worker(me):
        sql = me.shared.db.execute
        if sql(STATUS).value == "new":
            sql(lock[0])
            set_status(me, "paid")
            sql("UPDATE stock SET n = n - 1")
            sql(lock[1])

    assert bool(diagnosis_of(worker, "A B B B B B A A A A", shop).misuse) is is_lock


@pytest.mark.parametrize(("clause", "schedule"), [("ON CONFLICT DO NOTHING", "A A"), ("", "A B A")])
def test_a_row_with_a_generated_id_is_a_lock_if_it_can_conflict(clause, schedule):
    def worker(me):
        with suppress(Exception):
            me.shared.db.execute(f"INSERT INTO claims (name) VALUES ('pay') {clause}")
            me.shared.db.execute("DELETE FROM claims WHERE name = 'pay'")

    trace = replay(worker, schedule, setup=shop, partial=True)
    assert [each.key for each in sql_locks(trace, operations(trace))] == ["claims pay"]


def test_the_label_of_a_row_is_not_taken_for_the_name_of_a_lock():
    def worker(me):
        sql = me.shared.db.execute
        sql("INSERT INTO options VALUES (?, 'x')", me.name)
        sql("UPDATE stock SET n = ?", sql("SELECT n FROM stock").value - 1)
        sql("DELETE FROM options WHERE name = ?", me.name)

    assert not diagnosis_of(worker, "A B " * 4, shop).misuse


@pytest.mark.needs("postgresql")
def test_a_read_before_an_advisory_lock_that_ends_with_its_transaction():
    def worker(me):
        sql = me.shared.db.execute
        sql("BEGIN")
        n = sql("SELECT n FROM stock").value
        sql("SELECT pg_advisory_xact_lock(?)", 7)
        sql("UPDATE stock SET n = ?", n - 1)
        sql("COMMIT")

    found = diagnosis_of(worker, "A A B B B B B A A A", partial(shop, database=postgres))
    assert found.misuse.problem.endswith('before it acquired "7" (step 8)')
    assert found.misuse.fix.startswith("Read and check again")
    assert {5, 7, 8, 10} <= found.misuse.steps


@pytest.mark.needs("mariadb")
def test_a_second_read_is_not_advised_within_one_snapshot():
    def worker(me, locks_first=False):
        sql = me.shared.db.execute
        lock = "SELECT GET_LOCK('stock', 5)"  # named like the table
        if locks_first:
            sql(lock)
        sql("BEGIN")
        n = sql("SELECT n FROM stock").value
        if not locks_first:
            sql(lock)
        sql("UPDATE stock SET n = ?", n - 1)
        sql("COMMIT")
        sql("SELECT RELEASE_LOCK('stock')")

    setup = partial(shop, database=mariadb)
    found = diagnosis_of(worker, "A A B B B B B B A A A A", setup)
    assert found.misuse.fix.startswith("Acquire the lock before the transaction begins")
    assert passes(partial(worker, locks_first=True), setup, pauses=0)


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    ("name", "problem"), [("pay", 'did not get "pay" (step 3)'), ("", 'A locked "A" (step 1)')]
)
def test_a_named_lock_that_does_not_keep_the_workers_apart(name, problem):
    def worker(me):
        sql = me.shared.db.execute
        sql("SELECT GET_LOCK(?, 0)", name or me.name)
        sql("UPDATE stock SET n = ?", sql("SELECT n FROM stock").value - 1)
        sql("SELECT RELEASE_LOCK(?)", name or me.name)

    found = diagnosis_of(worker, "A A B B B B A A", partial(shop, database=mariadb))
    assert problem in found.misuse.problem


@pytest.mark.parametrize(
    ("takeover", "taken"),
    [
        (["UPDATE options SET value = '{now}' WHERE name = 'pay' AND value < '{old}'"], 6),
        (["DELETE FROM options WHERE value < '{old}'", "{insert}"], 7),
    ],
)
def test_the_takeover_of_a_lock_row_is_an_expired_lease(takeover, taken):
    def worker(me):
        sql, now = me.shared.db.execute, int(time.time())
        insert = f"INSERT INTO options VALUES ('pay', '{now + 60}') ON CONFLICT DO NOTHING"
        values = {"now": now + 60, "old": now, "insert": insert}
        if sql(insert).rowcount or all(sql(e.format(**values)).rowcount for e in takeover):
            if not sql("SELECT id FROM notes WHERE name = 'a'").rows:
                sql("INSERT INTO notes (name) VALUES ('a')")
            sql(f"DELETE FROM options WHERE name = 'pay' AND value = '{now + 60}'")

    trace = explore(worker, setup=shop, check=serializable_outcome).counterexample.trace
    found = diagnose(trace)
    assert (found.anomaly, found.advice, found.misuse) == ("expired lease", Advice.UNIQUE, None)
    assert f"B acquired it (step {taken})" in found.explanation


# -- A key that expires ----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("seed", "check", "write"),
    [
        ("SET k 3", "EXISTS k", "INCRBY k 1"),
        ("SET k 3", "SET k 0 NX EX 60", "INCRBY k 1"),
        ("SET k 3", "GET k", "SET k 4 KEEPTTL"),
        ("HSET k a 1", "HGET k a", "HSET k b 2"),
    ],
)
def test_a_key_that_expires_between_two_commands(seed, check, write):
    def worker(me):
        if bool(send(me, check)) != ("NX" in check):
            send(me, write)

    found = diagnosis_of(worker, "A B t A B", running(seed, "EXPIRE k 60"))
    assert (found.anomaly, found.advice) == ("expired key", Advice.SCRIPT_BEFORE_EXPIRY)
    assert "expired (step 3) between A's" in found.explanation
    assert found.explanation.endswith("(step 4), which created it again without a TTL.")


def test_an_expiry_is_not_blamed_for_a_set_that_drops_any_ttl():
    def worker(me):
        me.redis.set("k", int(me.redis.get("k")) + 1)

    assert diagnosis_of(worker, "A B t A B", running("SET k 3 EX 60")).anomaly == "lost update"


@pytest.mark.parametrize("write", ["SET k {} EX 60", "HSET k n {}"])
def test_an_expiry_does_not_hide_a_lost_update(write):
    is_hash = write.startswith("H")

    def worker(me):
        send(me, write.format(int(send(me, "HGET k n" if is_hash else "GET k") or 0) + 1))
        me.redis.expire("k", 60)

    found = diagnosis_of(worker, "A B t A A B B", running(write.format(3), "EXPIRE k 60"))
    assert found.anomaly == "lost update"


# -- Advice that the code already follows, or that changes its design ------------------------------


@pytest.mark.parametrize(
    ("is_shared", "advice"), [(True, Advice.CLAIM_ROW), (False, Advice.IDEMPOTENCY)]
)
def test_an_idempotency_key_is_advised_only_if_the_workers_share_none(is_shared, advice):
    def capture(me):
        if me.shared.db.execute(STATUS).value == "new":
            me.event("effect", key="capture", idempotency_key="order-1" if is_shared else me.name)
            set_status(me, "paid")
            me.shared.db.execute("UPDATE stock SET n = n - 1")

    assert diagnosis_of(capture, "A B B B A A", shop).advice is advice


@pytest.mark.parametrize(
    ("stored", "advice"), [("new", Advice.CLAIM_ROW), ("eyJpdiI6Ik" * 9, Advice.ROW_LOCK)]
)
def test_a_check_of_an_encrypted_value_cannot_move_into_sql(stored, advice):
    def setup(lab):
        shop(lab)
        set_status(lab, stored)

    def use(me):
        if me.shared.db.execute(STATUS).value == stored:
            set_status(me, stored[::-1])
            me.shared.db.execute("UPDATE stock SET n = n - 1")

    assert diagnosis_of(use, "A B B B A A", setup).advice is advice


@pytest.mark.parametrize(
    ("check", "write", "advice"),
    [
        ("HLEN k", "HSET k {} 1", Advice.ATOMIC_REDIS),
        ("SCARD k", "SADD k {}", Advice.ATOMIC_REDIS),
        ("LLEN k", "RPUSH k {}", Advice.ATOMIC_REDIS),
        ("GET k", "INCR k", Advice.ATOMIC_REDIS),
    ],
)
def test_a_semaphore_with_one_slot_is_no_mutex(check, write, advice):
    def worker(me):
        if not send(me, check):
            send(me, write.format(me.name))
            with me.critical_section():
                me.redis.incr("answers")

    assert diagnosis_of(worker, "A B B A", check=mutual_exclusion).advice is advice


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize(
    "search",
    [
        "SELECT COUNT(*) FROM jobs FOR UPDATE",
        "SELECT id FROM jobs WHERE id = {} LOCK IN SHARE MODE",
        "DELETE FROM jobs WHERE id = {}",
    ],
)
def test_a_deadlock_over_a_gap(search):
    def create(me):
        for each in ("BEGIN", search, "INSERT INTO jobs VALUES ({})", "COMMIT"):
            me.shared.db.execute(each.format(ord(me.name)))

    found = diagnosis_of(create, "A A B B B A B", partial(shop, database=mariadb))
    assert found.advice is Advice.RETRY
    assert "A (step 2) and B (step 4) found no row to lock, so neither waited" in found.explanation


@pytest.mark.needs("mariadb")
def test_a_read_that_found_its_row_is_not_said_to_have_found_none():
    def create(me):
        search = "SELECT * FROM orders LOCK IN SHARE MODE"
        for each in ("BEGIN", search, f"INSERT INTO orders (id) VALUES ({ord(me.name)})", "COMMIT"):
            me.shared.db.execute(each)

    found = diagnosis_of(create, "A A B B B A B", partial(shop, database=mariadb))
    assert found.anomaly == "deadlock" and "found no row" not in found.explanation


def test_every_fix_fits_three_lines():
    lines = {
        each: textwrap.wrap(each.lines("Fix")[0], 96, subsequent_indent="  ") for each in Advice
    }
    assert [each.name for each in Advice if len(lines[each]) > 3] == []
