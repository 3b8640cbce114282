"""Answers get the same mark on PGlite as on a real server, or none.

The answers here use features that are hard to reproduce on one connection. The graders' own tests
supply the others, through `sql_plugin`. test_sql_store.py compares each kind of lock, savepoints
and REPEATABLE READ, one statement at a time.
"""

from contextlib import suppress
from functools import partial

import pytest

from lockcourse.exercises import ch01, ch05, ch05b, ch08
from locklab import replay
from locklab.stores import postgres
from tests.lockcourse.publish.browser.sql_on_node import compare, on_pglite

pytestmark = pytest.mark.needs("node", "postgresql")

RIGHT, WRONG, UNDECIDED, REFUSED = "Solved", "Not solved yet", "Undecided", "cannot be checked"


def test_now_follows_virtual_time():
    def setup(lab):
        lab.shared.db = postgres("CREATE TABLE t (id INT PRIMARY KEY)")

    def worker(me):
        me.sleep(5)
        return me.shared.db.execute("SELECT now()").value

    with on_pglite():
        trace = replay(worker, "t A", workers="A", setup=setup)
    assert trace.pending["A"].value == "2026-01-01 00:00:05+00"


def spend(function):
    return partial(ch01.spend_credit, lambda me, *arguments: function(me.shared.db, *arguments))


def read_then_write(*opening, lock=""):
    def answer(db, customer, price):
        for sql in opening:
            db.execute(sql.format(customer))
        credit = db.execute(f"SELECT credit FROM customers WHERE id = ? {lock}", customer).value
        allowed = credit is not None and credit >= price
        if allowed:
            db.execute("UPDATE customers SET credit = ? WHERE id = ?", credit - price, customer)
        db.execute("COMMIT")
        return allowed

    return answer


def one_statement(sql):
    return spend(lambda db, c, p: db.execute(sql.format(id=c, price=p)).rowcount == 1)


def swallows_an_error():
    def answer(db, customer, price):
        db.execute("BEGIN")
        sql = "UPDATE customers SET credit = credit - ? WHERE id = ? AND credit >= ?"
        paid = db.execute(sql, price, customer, price).rowcount == 1
        with suppress(db.IntegrityError):
            db.execute("INSERT INTO customers VALUES (?, 0)", customer)
        db.execute("COMMIT")
        return paid

    return spend(answer)


def catches_everything(db, customer, price):
    try:
        return read_then_write("BEGIN ISOLATION LEVEL SERIALIZABLE")(db, customer, price)
    except BaseException:
        return False


def transfer(*locks):
    def answer(db, sender, recipient, amount):
        db.execute("BEGIN")
        for sql in locks:
            db.execute(sql.format(sender, recipient))
        sql = "UPDATE customers SET credit = credit - ? WHERE id = ? AND credit >= ?"
        if allowed := db.execute(sql, amount, sender, amount).rowcount == 1:
            db.execute("UPDATE customers SET credit = credit + ? WHERE id = ?", amount, recipient)
        db.execute("COMMIT")
        return allowed

    return partial(ch05b.transfer_credit, answer)


def remove_card(*statements):
    def answer(db, customer, card):
        results = [db.execute(sql.format(customer=customer, card=card)) for sql in statements]
        return (
            next(r for sql, r in zip(statements, results, strict=True) if "DELETE" in sql).rowcount
            == 1
        )

    return partial(ch05b.keep_one_card, answer)


def cash_in(claim, *, begin="BEGIN"):
    def answer(db, card, customer):
        db.execute(begin)
        amount = db.execute(claim.format(card)).value or 0
        db.execute("UPDATE gift_cards SET balance = 0 WHERE id = ?", card)
        db.execute("UPDATE customers SET credit = credit + ? WHERE id = ?", amount, customer)
        db.execute("COMMIT")
        return amount

    return partial(ch05.cash_in_gift_card, answer)


def cancel(sql):
    return partial(ch08.cancel_once, lambda me: me.shared.db.execute(sql).rowcount == 1)


def table(columns):
    sql = f"CREATE TABLE redemptions (code TEXT, customer_id INT, order_id INT{columns}"
    return partial(ch05.once_per_customer, sql)


def reserve(condition):
    sql = f"UPDATE products SET reserved = reserved + :quantity WHERE {condition}"
    return partial(ch05.reserve_stock, sql)


SUBTRACT = "UPDATE customers SET credit = credit - {price}"
BOTH = "SELECT id FROM customers WHERE id IN ({}, {}) "
DELETE = (
    "DELETE FROM cards WHERE id = {card} "
    "AND (SELECT count(*) FROM cards WHERE customer_id = {customer}) > 1"
)
UNIQUE = "UNIQUE (code, customer_id)"

#: Answers, and what the page shows for them.
ANSWERS = {
    "check in a subquery": (
        one_statement(
            SUBTRACT
            + " WHERE id IN (SELECT id FROM customers WHERE id = {id} AND credit >= {price})"
        ),
        WRONG,
    ),
    "aborted transaction": (swallows_an_error(), WRONG),
    "deadlock": (transfer(), WRONG),
    "sequence": (table(f", id BIGSERIAL PRIMARY KEY, {UNIQUE})"), RIGHT),
    "MySQL's dialect": (table(f", id INT AUTO_INCREMENT, {UNIQUE})"), WRONG),
    "race inside a statement": (
        reserve("id + 0 = :id AND stock - reserved >= :quantity"),
        UNDECIDED,
    ),
    "caught refusal": (spend(catches_everything), REFUSED),
    "SET TRANSACTION": (
        spend(read_then_write("BEGIN", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")),
        WRONG,
    ),
    "READ UNCOMMITTED": (spend(read_then_write("BEGIN ISOLATION LEVEL READ UNCOMMITTED")), WRONG),
    "READ ONLY": (spend(read_then_write("BEGIN READ ONLY")), WRONG),
    "LOCK IN SHARE MODE": (spend(read_then_write("BEGIN", lock="LOCK IN SHARE MODE")), WRONG),
    "session lock": (spend(read_then_write("SELECT pg_advisory_lock({})", "BEGIN")), REFUSED),
    "GET_LOCK": (spend(read_then_write("SELECT GET_LOCK('c{}', 5)", "BEGIN")), WRONG),
    "both rows, shared": (transfer(BOTH + "ORDER BY id FOR SHARE"), REFUSED),
    "write skew in one DELETE": (remove_card(DELETE), WRONG),
    "count with FOR UPDATE": (
        remove_card("BEGIN", "SELECT count(*) FROM cards FOR UPDATE", DELETE, "COMMIT"),
        WRONG,
    ),
    "crash without a transaction": (
        cash_in(
            "UPDATE gift_cards SET balance = 0 WHERE id = {} RETURNING old.balance",
            begin="SELECT 1",
        ),
        WRONG,
    ),
    "writes in a WITH clause": (
        cancel(
            "WITH canceled AS (UPDATE orders SET status = 'canceled' WHERE id = 42 "
            "AND status = 'paid' RETURNING id) "
            "UPDATE products SET stock = stock + 1 WHERE id = 1 AND EXISTS (SELECT FROM canceled)"
        ),
        RIGHT,
    ),
    "unique index": (
        table("); CREATE UNIQUE INDEX ON redemptions (lower(code), customer_id)"),
        RIGHT,
    ),
    "only a surrogate key": (table(", id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY)"), WRONG),
    "UUID key": (table(f", id UUID PRIMARY KEY DEFAULT gen_random_uuid(), {UNIQUE})"), RIGHT),
    "extension": (table(f", {UNIQUE}); CREATE EXTENSION citext"), REFUSED),
    "deferred constraint": (table(f", {UNIQUE} DEFERRABLE INITIALLY DEFERRED)"), REFUSED),
}


@pytest.mark.parametrize("name", ANSWERS)
def test_an_answer_gets_the_feedback_of_the_real_server(name):
    grade, expected = ANSWERS[name]
    comparison = compare(grade)
    if expected == REFUSED:
        assert "real PostgreSQL server" in comparison.refusal
    else:
        assert not comparison.refusal
        assert comparison.result != "contradiction"
        assert comparison.pglite.sentence == comparison.server.sentence
        assert repr(comparison.pglite).startswith(expected)
