"""Answers get the same mark on PGlite as on a real server, or none.

The answers here use features that are hard to reproduce on one connection. The graders' own tests
supply the others, through `sql_plugin`.
"""

from functools import partial

import pytest

from lockcourse.exercises import ch01, ch05, ch05b, ch08, ch10
from locklab import replay
from locklab.stores import postgres
from tests.lockcourse.exercises import return_designs
from tests.lockcourse.publish.browser.sql_on_node import compare, on_pglite

pytestmark = pytest.mark.needs("node", "postgresql")

RIGHT, WRONG, UNDECIDED, REFUSED = "Solved", "Not solved yet", "Undecided", "cannot be checked"
REPEATABLE_READ = "BEGIN ISOLATION LEVEL REPEATABLE READ"


def test_now_follows_virtual_time():
    def setup(lab):
        lab.shared.db = postgres("CREATE TABLE t (id INT PRIMARY KEY)")

    def worker(me):
        me.sleep(5)
        return me.shared.db.execute("SELECT now()").value

    with on_pglite():
        trace = replay(worker, "t A", workers="A", setup=setup)
    assert trace.pending["A"].value == "2026-01-01 00:00:05+00"


def retrying(function, attempts=3):
    def retry(db, *arguments):
        for _ in range(attempts):
            try:
                return function(db, *arguments)
            except db.OperationalError:
                db.execute("ROLLBACK")
        return False

    return retry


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


def subtract_and_undo(*opening, undo):
    def answer(db, customer, price):
        for sql in opening:
            db.execute(sql)
        sql = "UPDATE customers SET credit = credit - ? WHERE id = ? RETURNING credit"
        allowed = db.execute(sql, price, customer).value >= 0
        if not allowed:
            db.execute(undo)
        db.execute("COMMIT")
        return allowed

    return spend(answer)


def compare_and_swap(db, customer, price):
    while (
        credit := db.execute("SELECT credit FROM customers WHERE id = ?", customer).value
    ) >= price:
        sql = "UPDATE customers SET credit = ? WHERE id = ? AND credit = ?"
        if db.execute(sql, credit - price, customer, credit).rowcount:
            return True
    return False


def swallows_an_error(*recovery):
    def answer(db, customer, price):
        db.execute("BEGIN")
        sql = "UPDATE customers SET credit = credit - ? WHERE id = ? AND credit >= ?"
        paid = db.execute(sql, price, customer, price).rowcount == 1
        db.execute("SAVEPOINT audit")
        try:
            db.execute("INSERT INTO customers VALUES (?, 0)", customer)
        except db.IntegrityError:
            for sql in recovery:
                db.execute(sql)
        db.execute("COMMIT")
        return paid

    return spend(answer)


def catches_everything(db, customer, price):
    try:
        return read_then_write("BEGIN ISOLATION LEVEL SERIALIZABLE")(db, customer, price)
    except BaseException:
        return False


def transfer(*locks, retry=False):
    def answer(db, sender, recipient, amount):
        db.execute("BEGIN")
        for sql in locks:
            db.execute(sql.format(sender, recipient))
        sql = "UPDATE customers SET credit = credit - ? WHERE id = ? AND credit >= ?"
        if allowed := db.execute(sql, amount, sender, amount).rowcount == 1:
            db.execute("UPDATE customers SET credit = credit + ? WHERE id = ?", amount, recipient)
        db.execute("COMMIT")
        return allowed

    return partial(ch05b.transfer_credit, retrying(answer, 2) if retry else answer)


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


def wrong_return(name):
    handler, migration, _ = return_designs.WRONG[name]
    return partial(ch10.returns_webhook, handler, migration=migration)


SUBTRACT = "UPDATE customers SET credit = credit - {price}"
BOTH = "SELECT id FROM customers WHERE id IN ({}, {}) "
DELETE = (
    "DELETE FROM cards WHERE id = {card} "
    "AND (SELECT count(*) FROM cards WHERE customer_id = {customer}) > 1"
)
LOCK_CUSTOMER = "SELECT 1 FROM customers WHERE id = {customer} "
BALANCE = "SELECT balance FROM gift_cards WHERE id = {} "
UNIQUE = "UNIQUE (code, customer_id)"
ADVISORY = "SELECT pg_advisory_xact_lock({})"

#: Answers, and what the page shows for them.
ANSWERS = {
    "no WHERE": (one_statement(SUBTRACT), WRONG),
    "check in a subquery": (
        one_statement(
            SUBTRACT
            + " WHERE id IN (SELECT id FROM customers WHERE id = {id} AND credit >= {price})"
        ),
        WRONG,
    ),
    "aborted transaction": (swallows_an_error(), WRONG),
    "deadlock": (transfer(), WRONG),
    "SKIP LOCKED": (spend(read_then_write("BEGIN", lock="FOR UPDATE SKIP LOCKED")), WRONG),
    "REPEATABLE READ": (spend(read_then_write(REPEATABLE_READ)), WRONG),
    "sequence": (table(f", id BIGSERIAL PRIMARY KEY, {UNIQUE})"), RIGHT),
    "MySQL's dialect": (table(f", id INT AUTO_INCREMENT, {UNIQUE})"), WRONG),
    "race inside a statement": (
        reserve("id + 0 = :id AND stock - reserved >= :quantity"),
        UNDECIDED,
    ),
    "caught refusal": (spend(catches_everything), REFUSED),
    "REPEATABLE READ, retried": (spend(retrying(read_then_write(REPEATABLE_READ))), RIGHT),
    "SET TRANSACTION": (
        spend(read_then_write("BEGIN", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")),
        WRONG,
    ),
    "READ UNCOMMITTED": (spend(read_then_write("BEGIN ISOLATION LEVEL READ UNCOMMITTED")), WRONG),
    "READ ONLY": (spend(read_then_write("BEGIN READ ONLY")), WRONG),
    "lock without BEGIN": (spend(read_then_write(lock="FOR UPDATE")), WRONG),
    "NO KEY UPDATE": (spend(read_then_write("BEGIN", lock="FOR NO KEY UPDATE")), RIGHT),
    "FOR SHARE": (spend(read_then_write("BEGIN", lock="FOR SHARE")), WRONG),
    "FOR KEY SHARE": (spend(read_then_write("BEGIN", lock="FOR KEY SHARE")), WRONG),
    "LOCK IN SHARE MODE": (spend(read_then_write("BEGIN", lock="LOCK IN SHARE MODE")), WRONG),
    "NOWAIT": (spend(read_then_write("BEGIN", lock="FOR UPDATE NOWAIT")), WRONG),
    "NOWAIT, retried": (spend(retrying(read_then_write("BEGIN", lock="FOR UPDATE NOWAIT"))), WRONG),
    "lock timeout": (
        spend(read_then_write("BEGIN", "SET LOCAL lock_timeout = '1s'", lock="FOR UPDATE")),
        RIGHT,
    ),
    "table lock": (spend(read_then_write("BEGIN", "LOCK TABLE customers")), RIGHT),
    "shared table lock": (spend(read_then_write("BEGIN", "LOCK customers IN SHARE MODE")), WRONG),
    "advisory lock": (spend(read_then_write("BEGIN", ADVISORY)), RIGHT),
    "advisory lock before BEGIN": (spend(read_then_write(ADVISORY, "BEGIN")), WRONG),
    "ignored try-lock": (
        spend(read_then_write("BEGIN", "SELECT pg_try_advisory_xact_lock({})")),
        WRONG,
    ),
    "session lock": (spend(read_then_write("SELECT pg_advisory_lock({})", "BEGIN")), REFUSED),
    "GET_LOCK": (spend(read_then_write("SELECT GET_LOCK('c{}', 5)", "BEGIN")), WRONG),
    "compare and swap": (spend(compare_and_swap), RIGHT),
    "subtract, then roll back": (subtract_and_undo("BEGIN", undo="ROLLBACK"), RIGHT),
    "roll back to a savepoint": (
        subtract_and_undo("BEGIN", "SAVEPOINT s", undo="ROLLBACK TO SAVEPOINT s"),
        RIGHT,
    ),
    "release a savepoint": (subtract_and_undo("BEGIN", "SAVEPOINT s", undo="RELEASE s"), WRONG),
    "roll back without BEGIN": (subtract_and_undo(undo="ROLLBACK"), WRONG),
    "error in a savepoint": (swallows_an_error("ROLLBACK TO audit"), RIGHT),
    "upsert": (
        one_statement(
            "INSERT INTO customers VALUES ({id}, 0) ON CONFLICT (id) DO UPDATE "
            "SET credit = customers.credit - {price} WHERE customers.credit >= {price}"
        ),
        RIGHT,
    ),
    "new value from a subquery": (
        one_statement(
            "UPDATE customers SET credit = (SELECT credit FROM customers WHERE id = {id}) "
            "- {price} WHERE id = {id} AND credit >= {price}"
        ),
        WRONG,
    ),
    "locking subquery": (
        reserve(
            "id = :id AND (SELECT stock - reserved FROM products WHERE id = :id FOR UPDATE) "
            ">= :quantity"
        ),
        RIGHT,
    ),
    "both rows in order": (transfer(BOTH + "ORDER BY id FOR UPDATE"), RIGHT),
    "both rows, richest first": (transfer(BOTH + "ORDER BY credit DESC, id FOR UPDATE"), RIGHT),
    "both rows, shared": (transfer(BOTH + "ORDER BY id FOR SHARE"), REFUSED),
    "all rows": (transfer("SELECT id FROM customers ORDER BY id FOR UPDATE"), RIGHT),
    "deadlock, retried": (transfer(retry=True), RIGHT),
    "write skew in one DELETE": (remove_card(DELETE), WRONG),
    "parent lock": (remove_card("BEGIN", LOCK_CUSTOMER + "FOR UPDATE", DELETE, "COMMIT"), RIGHT),
    "shared parent lock": (
        remove_card("BEGIN", LOCK_CUSTOMER + "FOR SHARE", DELETE, "COMMIT"),
        WRONG,
    ),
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
    "claim with SKIP LOCKED": (cash_in(BALANCE + "FOR UPDATE SKIP LOCKED"), RIGHT),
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
    "return with only a unique key": (wrong_return("only a unique key"), WRONG),
    "return without a transaction": (wrong_return("no transaction"), WRONG),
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
