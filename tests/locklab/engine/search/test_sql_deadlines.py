"""Bugs that need time to pass, where only SQL or a fetched date says how much."""

from datetime import date, datetime, timedelta

import pytest

from locklab import explore, replay
from locklab.stores import mariadb, postgres

pytestmark = [pytest.mark.server, pytest.mark.needs("mariadb", "postgresql")]
HOLDS = "holds within bounds"
ORDERS = "CREATE TABLE orders (id INT PRIMARY KEY, status VARCHAR(9), at TIMESTAMP NULL, day DATE)"
PAY = ["SELECT 1 FROM orders WHERE status = 'new'", "UPDATE orders SET status = 'paid'"]
CANCEL = "UPDATE orders SET status = 'gone' WHERE status = 'new' AND "
OLD = "at < NOW() - INTERVAL '15' MINUTE"


def one_winner(lab):
    return "both won" if sum(map(bool, lab.returned.values())) > 1 else None


def on(database, *schema):
    def setup(lab):
        lab.shared.db = database(*schema)

    return setup


def an_order(database=mariadb, at="NOW()", more=()):
    return on(database, ORDERS, f"INSERT INTO orders VALUES (1, 'new', {at}, CURRENT_DATE)", *more)


def script(*statements):
    """A worker that stops at the first statement without a matching row, and otherwise wins."""
    return lambda me: all(me.shared.db.execute(sql).rowcount for sql in statements)


def against_payment(cancel, setup=None, pay=PAY, **bounds):
    workers = {"A": script(*pay), "B": cancel}
    return explore(workers, setup=setup or an_order(), check=one_winner, counting_s=0, **bounds)


def case(name, *values):
    return pytest.param(*values, id=name)


def lease(column, now, stale, *, database=mariadb, checks_owner=False, caches=False):
    def worker(me):
        db = me.shared.db
        if caches:
            me.redis.set("cache", 1, ex=10)
        take = f"UPDATE jobs SET owner = ?, at = {now} WHERE done = 0 AND (at IS NULL OR {stale})"
        if not db.execute(take, me.name).rowcount:
            return False
        owner = f" WHERE owner = '{me.name}'" if checks_owner else ""
        return db.execute(f"UPDATE jobs SET done = done + 1{owner}").rowcount

    table = f"CREATE TABLE jobs (id INT PRIMARY KEY, owner CHAR(1), done INT, at {column} NULL)"
    setup = on(database, table, "INSERT INTO jobs (id, done) VALUES (1, 0)")
    return explore(worker, setup=setup, check=one_winner, counting_s=0)


@pytest.mark.parametrize(
    ("column", "now", "stale"),
    [
        case("age", "TIMESTAMP", "NOW()", OLD),
        case("difference", "TIMESTAMP", "NOW()", "TIMESTAMPDIFF(MINUTE, at, NOW()) > 5"),
        case("sysdate", "TIMESTAMP", "SYSDATE()", "at < SYSDATE() - INTERVAL 5 MINUTE"),
        case("unix", "INT", "UNIX_TIMESTAMP()", "at < UNIX_TIMESTAMP() - 300"),
        case("month", "TIMESTAMP", "NOW()", "at < NOW() - INTERVAL 30 DAY"),
        case("date", "DATE", "CURDATE()", "at < CURDATE()"),
        case("time", "TIME", "ADDTIME(CURTIME(), '00:10:00')", "at < CURTIME()"),
        case("years", "TIMESTAMP", "NOW() + INTERVAL 3 YEAR", "at < NOW()"),
        case("fraction", "DATETIME(6)", "NOW(6) + INTERVAL 500000 MICROSECOND", "at < NOW(6)"),
    ],
)
def test_a_lease_expires(column, now, stale):
    assert lease(column, now, stale).verdict == "violated"


def test_a_lease_whose_holder_checks_the_owner_holds():
    assert lease("TIMESTAMP", "NOW()", OLD, checks_owner=True).verdict == HOLDS


@pytest.mark.parametrize("database", [case("mariadb", mariadb), case("pg", postgres)])
def test_an_earlier_ttl_does_not_use_up_the_pause(database):
    result = lease("TIMESTAMP", "NOW()", OLD, database=database, caches=True)
    assert (result.verdict, result.bounds.lasting) == ("violated", True)


@pytest.mark.parametrize(
    ("database", "column", "stale"),
    [
        case("now", mariadb, "TIMESTAMP DEFAULT CURRENT_TIMESTAMP", OLD),
        case("pg", postgres, "TIMESTAMPTZ DEFAULT now()", OLD),
        case("later", mariadb, "DATETIME DEFAULT (NOW() + INTERVAL 5 MINUTE)", "at < NOW()"),
        case("utc", mariadb, "DATETIME DEFAULT (UTC_TIMESTAMP() + INTERVAL 5 DAY)", "at < NOW()"),
    ],
)
def test_only_a_default_stores_the_time_and_only_the_loser_compares_it(database, column, stale):
    def worker(me):
        db = me.shared.db
        try:
            db.execute("INSERT INTO locks (id) VALUES (1)")
        except db.IntegrityError:
            if not db.execute(f"UPDATE locks SET at = DEFAULT WHERE {stale}").rowcount:
                return False
        is_first = not me.redis.get("sent")
        me.redis.set("sent", 1)
        return is_first

    setup = on(database, f"CREATE TABLE locks (id INT PRIMARY KEY, at {column})")
    result = explore(worker, setup=setup, check=one_winner, counting_s=0)
    assert result.verdict == "violated"
    assert result.counterexample.trace.steps[-1].at_ms < timedelta(days=6).total_seconds() * 1000


@pytest.mark.parametrize(
    ("at", "due", "seconds"),
    [
        case("age", "NOW()", "at < NOW() - INTERVAL 7 MINUTE", 421),
        case("hours", "NOW()", "HOUR(NOW()) BETWEEN 9 AND 17", 12 * 3600 + 1),
        case(
            "period-after",
            "NOW() - INTERVAL 1 DAY",
            "at BETWEEN NOW() - INTERVAL 21 DAY AND NOW() - INTERVAL 20 DAY",
            19 * 86_400 + 1,
        ),
        case(
            "period-before",
            "NOW() + INTERVAL 20 DAY",
            "DATE(at) = CURDATE() + INTERVAL 3 DAY",
            17 * 86_400 + 1,
        ),
    ],
)
def test_a_pause_ends_when_a_sweeper_becomes_due(at, due, seconds):
    setup, cancel = an_order(at=at), script(CANCEL + due)
    trace = against_payment(cancel, setup).counterexample.trace
    assert trace.steps[-1].at_ms == seconds * 1000
    workers = {"A": script(*PAY), "B": cancel}
    assert replay(workers, trace.schedule, setup=setup, check=one_winner).broken == "both won"
    fixed = against_payment(cancel, setup, [PAY[0], f"{PAY[1]} WHERE status = 'new'"])
    assert (fixed.verdict, fixed.blind_spots.warnings) == (HOLDS, ())


def in_python(me):
    at = datetime.fromisoformat(me.shared.db.execute("SELECT at FROM orders").value)
    return datetime.now() - at > timedelta(days=30) and script(CANCEL + "true")(me)


def by_parameter(me):
    return me.shared.db.execute(CANCEL + "day < ?", date.today()).rowcount


def by_fetched_clock(me):
    now = me.shared.db.execute("SELECT UNIX_TIMESTAMP()").value
    return me.shared.db.execute(CANCEL + "UNIX_TIMESTAMP(at) < ?", now - 900).rowcount


def due_in_three_days(me):
    return me.shared.db.execute(CANCEL + "DATE(at) = ?", date.today() + timedelta(3)).rowcount


def counts_the_days(me):
    due = me.shared.db.execute("SELECT COUNT(*) FROM orders WHERE DATEDIFF(at, NOW()) = 9").value
    return due and script(CANCEL + "true")(me)


DUE_LATER = an_order(at="NOW() + INTERVAL 20 DAY")
IN_TRANSACTION = "BEGIN", f"SELECT 1 FROM orders WHERE {OLD} FOR UPDATE", CANCEL + "true", "COMMIT"
VIEW = f"CREATE VIEW due AS SELECT id FROM orders WHERE {OLD}"


@pytest.mark.parametrize(
    ("cancel", "setup"),
    [
        case("python", in_python, None),
        case("parameter", by_parameter, None),
        case("period", due_in_three_days, DUE_LATER),
        case("count", counts_the_days, DUE_LATER),
        case("fetched", by_fetched_clock, None),
        case("transaction", script(*IN_TRANSACTION), None),
        case("transaction-pg", script(*IN_TRANSACTION), an_order(postgres)),
        case("view", script(CANCEL + "EXISTS (TABLE due)"), an_order(postgres, more=[VIEW])),
    ],
)
def test_other_ways_to_compare_a_time(cancel, setup):
    assert against_payment(cancel, setup).verdict == "violated"


@pytest.mark.parametrize(
    ("database", "in_transaction", "verdict"),
    [(mariadb, False, "violated"), (mariadb, True, "violated"), (postgres, True, HOLDS)],
)
def test_a_bid_is_dated_after_its_check_unless_the_clock_stands_still(
    database, in_transaction, verdict
):
    def late(lab):
        return "late" if lab.shared.db.execute("SELECT 1 FROM bids WHERE at > ends").rows else None

    bid = [
        "SELECT 1 FROM orders WHERE at > NOW()",
        "INSERT INTO bids (ends) SELECT at FROM orders",
    ]
    bids = "CREATE TABLE bids (ends TIMESTAMP NULL, at TIMESTAMP NULL DEFAULT CURRENT_TIMESTAMP)"
    setup = an_order(database, "NOW() + INTERVAL '1' HOUR", [bids])
    worker = script("BEGIN", *bid, "COMMIT") if in_transaction else script(*bid)
    assert explore(worker, workers="A", setup=setup, check=late).verdict == verdict


def test_a_comparison_that_only_a_race_reaches_gets_a_pause():
    def worker(me):
        seen = me.redis.get("n")
        if me.redis.incr("n") - int(seen or 0) > 1:
            return script(CANCEL + OLD)(me)
        return seen is None

    result = explore(worker, setup=an_order(), check=one_winner)
    assert result.verdict == "violated"
    assert "deadline=" in result.counterexample.trace.call


def test_a_start_just_before_2038_still_gets_its_early_deadlines():
    assert against_payment(script(CANCEL + OLD), start="2037-06-01").verdict == "violated"


def test_a_statement_that_always_matches_can_still_change_what_it_writes():
    def in_stages(me):
        me.shared.db.execute(
            "UPDATE orders SET day = CASE WHEN at < NOW() - INTERVAL 30 DAY THEN day "
            f"WHEN status = 'new' AND {OLD} THEN NULL ELSE day END"
        )

    def has_day(lab):
        return None if lab.shared.db.execute("SELECT day FROM orders").value else "no day"

    workers = {"A": script(*PAY), "B": in_stages}
    assert explore(workers, setup=an_order(), check=has_day).verdict == "violated"


def test_two_ages_in_a_row_need_a_second_pause():
    touch = "UPDATE orders SET at = NOW() WHERE at < NOW() - INTERVAL 1 HOUR"
    result = against_payment(script(touch, CANCEL + OLD))
    assert (result.verdict, result.cause.retry_with) == ("undecided", {"pauses": 2})


def test_the_setup_and_the_invariant_have_the_same_clock_as_their_sql():
    def setup(lab):
        an_order()(lab)
        lab.shared.db.execute("UPDATE orders SET at = ?", datetime.now() + timedelta(hours=1))

    def on_time(lab):
        assert lab.shared.db.execute("SELECT NOW()").value == str(datetime.now())
        return "late" if lab.shared.db.execute("SELECT at < NOW() FROM orders").value else None

    trace = explore(script(*PAY, "SELECT NOW()"), setup=setup, check=on_time).counterexample.trace
    assert trace.steps[-1].at_ms == 3_601_000


def not_tried(result):
    assert result.verdict == HOLDS
    return next(line for line in result.outline()[2] if line.startswith("Not tried"))


def test_a_pass_without_pauses_says_so_and_names_the_idle_statement():
    result = against_payment(script(CANCEL + OLD), pauses=0)
    assert not_tried(result).startswith("Not tried: pauses")
    assert f'Warning: "{CANCEL}{OLD}" compares times, and matched no row' in str(result)


def test_a_pass_names_the_times_that_only_the_invariant_compares():
    def on_time(lab):
        late = lab.shared.db.execute("SELECT 1 FROM orders WHERE at > day + INTERVAL 1 HOUR").rows
        return "late" if late else None

    stamp = script("UPDATE orders SET status = 'paid', at = NOW()")
    assert "deadline=" in not_tried(explore(stamp, setup=an_order(), check=on_time))
    assert explore(stamp, setup=an_order(), check=on_time, deadline=86_400_000).counterexample
    assert "deadline=" not in not_tried(explore(script(*PAY), setup=an_order(), check=on_time))
