"""The rows that a refused worker has inserted are leftovers, but its other deeds still fail."""

import pytest

from locklab import explore, replay, serializable, serializable_outcome
from locklab.engine.model.doubts import dismissals
from locklab.engine.model.verdict import Reason
from locklab.engine.report import HOLDS, UNDECIDED, VIOLATED
from locklab.stores import mariadb, sqlite
from locklab.web.responses.response import Response

SCHEMA = """
    CREATE TABLE products (id INTEGER PRIMARY KEY, stock INTEGER);
    CREATE TABLE wallets (owner TEXT PRIMARY KEY, balance INTEGER);
    CREATE TABLE carts (id INTEGER PRIMARY KEY, owner TEXT);
    CREATE TABLE baskets (id INTEGER PRIMARY KEY, cart_id INTEGER REFERENCES carts);
    CREATE TABLE jobs (id INTEGER PRIMARY KEY, payload TEXT);
    CREATE TABLE lines (id INTEGER PRIMARY KEY, cart_id INTEGER);
    INSERT INTO products VALUES (1, 1);
    INSERT INTO wallets VALUES ('A', 10), ('B', 10);
"""
ANY_ROW = ["leftover:*"]


def check(worker, invariant=serializable_outcome, **options):
    def setup(lab):
        lab.shared.db = sqlite(*SCHEMA.strip().splitlines())

    return explore(worker, setup=setup, check=invariant, pauses=0, first=True, **options)


def value(me, query, *parameters):
    row = me.shared.db.execute(query, *parameters).fetchone()
    return row and row[0]


def new_cart(me, owner=None):
    return value(me, "INSERT INTO carts (owner) VALUES (?) RETURNING id", owner or me.name)


def own_cart(me):
    return value(me, "SELECT id FROM carts WHERE owner = ?", me.name) or new_cart(me)


def buyer(prepare=own_cart, guard="stock > 0"):
    def buy(me):
        if value(me, "SELECT stock FROM products") < 1:
            return "sold out"
        if not (cart := prepare(me)):
            return "not again"
        if not me.shared.db.execute(
            f"UPDATE products SET stock = stock - 1 WHERE {guard}"
        ).rowcount:
            return "sold out"
        me.shared.db.execute("INSERT INTO lines (cart_id) VALUES (?)", cart)
        return f"added to cart {cart}"

    return buy


def cart_with_child(me):
    me.shared.db.execute("INSERT INTO baskets (cart_id) VALUES (?)", cart := new_cart(me))
    return cart


@pytest.mark.slow
@pytest.mark.parametrize(
    "prepare, tables",
    [(new_cart, ["carts"]), (cart_with_child, ["baskets", "carts"])],
)
def test_a_losers_rows_are_undecided_until_they_are_accepted(prepare, tables):
    risks = tuple(f"leftover:{each}" for each in tables)
    result = check(buyer(prepare))
    assert (result.verdict, dismissals(result.doubts)) == (UNDECIDED, {"accept": risks})
    assert "a refused worker has already inserted a row into" in str(result)
    assert check(buyer(prepare), accept=risks).verdict == HOLDS


def test_a_forbidden_row_fails():
    result = check(buyer(), serializable_outcome.forbidding_leftover("carts"))
    assert "was refused, but has inserted a row into carts" in result.counterexample.reason


def debited(me):
    me.shared.db.execute("UPDATE wallets SET balance = balance - 5 WHERE owner = ?", me.name)
    return own_cart(me)


def deleted(me):
    me.shared.db.execute("DELETE FROM wallets WHERE owner = ?", me.name)
    return own_cart(me)


def charged(me):
    me.event("effect", key=f"charge {me.name}")
    return own_cart(me)


def queued(me):
    me.redis.rpush("queue", f"thank {me.name}")
    return own_cart(me)


def queued_in_a_table(me):
    me.shared.db.execute("INSERT INTO jobs (payload) VALUES (?)", f"thank {me.name}")
    return own_cart(me)


def marker_blocks_the_retry(me):
    return not value(me, "SELECT id FROM carts WHERE owner = ?", me.name) and new_cart(me)


def marker_blocks_the_other(me):
    return not value(me, "SELECT id FROM carts WHERE owner <> ?", me.name) and own_cart(me)


def marker_costs_the_bonus(me):
    cart = value(me, "SELECT id FROM carts WHERE owner = ?", me.name)
    return -cart if cart else new_cart(me)


def marker_costs_a_fee(me):
    return (
        debited(me) if value(me, "SELECT id FROM carts WHERE owner = ?", me.name) else new_cart(me)
    )


def oversold(me):
    return buyer(guard="1 = 1")(me)


def duplicate_in_silence(me):
    if not value(me, "SELECT id FROM carts"):
        new_cart(me, "all")


def duplicate_with_an_id(me):
    return f"cart {value(me, 'SELECT id FROM carts') or new_cart(me, 'all')}"


def line_in_the_latest_cart(me):
    def prepare(me):
        own_cart(me)
        return value(me, "SELECT max(id) FROM carts")

    return buyer(prepare)(me)


def extra_row(usual, ending):
    """Both workers do their work, and one that sees the other's also inserts a row."""

    def restock(me):
        stock = value(me, "SELECT stock FROM products")
        if value(me, "UPDATE products SET stock = stock + 1 RETURNING stock") == stock + 1:
            return usual
        new_cart(me)
        return ending

    return restock


@pytest.mark.parametrize(
    "endings",
    [("done", "done"), ("done", "done, with a gift"), (Response(422), Response(422))],
    ids=["success", "another success", "the usual answer"],
)
def test_the_row_of_a_worker_that_was_not_refused_is_no_leftover(endings):
    assert check(extra_row(*endings), serializable, accept=ANY_ROW).verdict == VIOLATED


@pytest.mark.parametrize("marked, passes", [("nobody", True), ("B", False)])
def test_a_row_that_another_worker_has_written_is_no_leftover(marked, passes):
    def setup(lab):
        lab.shared.db = sqlite(*SCHEMA.strip().splitlines())

    def buy(me):
        run = me.shared.db.execute
        if not value(me, "SELECT stock FROM products"):
            return "sold out"
        cart = new_cart(me)
        if run("UPDATE products SET stock = 0 WHERE stock = 1").rowcount:
            run("UPDATE carts SET owner = 'waiting list' WHERE owner = ?", marked)
            return "bought"
        run("UPDATE carts SET owner = 'abandoned' WHERE id = ?", cart)
        return "sold out"

    # B writes its cart last, so the final row does not show that A's update was lost.
    trace = replay(buy, "A A B B A A B B", setup=setup, check=serializable_outcome)
    assert (trace.broken is None) == passes, trace


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("inserter, passes", [("B", True), ("A", False)])
def test_a_row_does_not_belong_to_the_refused_worker_that_unblocks_its_insert(inserter, passes):
    def setup(lab):
        lab.shared.db = mariadb(
            "CREATE TABLE products (id INT PRIMARY KEY, stock INT)",
            "CREATE TABLE carts (id INT PRIMARY KEY)",
            "INSERT INTO products VALUES (1, 1)",
        )

    def buy(me):
        db = me.shared.db
        if not value(me, "SELECT stock FROM products"):
            return "sold out"
        me.redis.incr("buyers")
        is_sold = db.execute("UPDATE products SET stock = 0 WHERE stock = 1").rowcount
        is_crowded = me.redis.get("buyers") == "2"
        me.redis.decr("buyers")
        if not is_sold:
            db.execute("BEGIN")
            db.execute("SELECT id FROM carts FOR UPDATE")
            db.execute("COMMIT")
        if is_crowded and me.name == inserter:
            db.execute("INSERT INTO carts VALUES (1)")
        return "bought" if is_sold else "sold out"

    # A's INSERT waits for B's gap lock, so its row appears in the step of B's COMMIT.
    schedule = "A B A B A B A B A B B B " + ("B B" if inserter == "B" else "A B")
    trace = replay(buy, schedule, setup=setup, check=serializable_outcome)
    assert (trace.broken is None) == passes, trace


PREPARATIONS = debited, deleted, charged, queued, queued_in_a_table
MARKERS = (
    marker_blocks_the_retry,
    marker_blocks_the_other,
    marker_costs_the_bonus,
    marker_costs_a_fee,
)
RACES = oversold, duplicate_in_silence, duplicate_with_an_id, line_in_the_latest_cart


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bug", "invariant"),
    [
        *((bug, serializable_outcome) for bug in (*PREPARATIONS, *MARKERS, *RACES)),
        *((bug, serializable) for bug in (debited, marker_blocks_the_retry, oversold)),
    ],
)
def test_accepting_hides_no_bug(bug, invariant):
    worker = bug if bug in RACES else buyer(bug)
    assert check(worker, invariant, accept=ANY_ROW).verdict == VIOLATED


@pytest.mark.slow
def test_one_report_has_the_options_for_a_log_and_for_the_rows_behind_it():
    def logged(me):
        me.redis.rpush("audit_log", f"{me.name} begins")
        result = buyer()(me)
        me.redis.rpush("audit_log", f"{me.name} ends")
        return result

    result = check(logged)
    assert [each.reason for each in result.doubts] == [Reason.BOOKKEEPING_DIFFERS, Reason.LEFTOVER]
    assert dismissals(result.doubts) == {"ignore": ("audit_log",), "accept": ("leftover:carts",)}
    invariant = serializable_outcome.ignoring("audit_log")
    assert check(logged, invariant, accept="leftover:carts").verdict == HOLDS
