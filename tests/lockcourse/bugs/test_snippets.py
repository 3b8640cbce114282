"""The quiz's labels are true: the checker runs a model of each pull request, command by command."""

from contextlib import suppress
from uuid import uuid4

import pytest

from lockcourse.bugs.snippets import CLOSING, OPENING, RETIRED
from locklab import explore
from locklab.engine.report import HOLDS
from locklab.stores import postgres, service

SNIPPETS = OPENING + CLOSING + RETIRED
RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
#: For each title: the worker, the requirement as a check, and the other arguments of `explore`.
MODELS = {}


def models(*titles, check, **bounds):
    def register(worker):
        MODELS.update(dict.fromkeys(titles, (worker, check, bounds)))
        return worker

    return register


def tables(*statements):
    def setup(lab):
        lab.shared.db = postgres(*statements)

    return setup


def provider(lab):
    lab.shared.provider = service(keys=True)


def under_lock(me, work, *, ttl=10, wait=False):
    token = me.token()
    for _ in range(2 if wait else 1):
        if me.redis.set("lock", token, nx=True, ex=ttl):
            try:
                return work()
            finally:
                me.redis.eval(RELEASE, 1, "lock", token)
        me.sleep(0.25)
    return None


def lock_expires(lab):
    return "the lock has no TTL" if lab.redis.ttl("lock") == -1 else None


@models("Ship an order", check=lock_expires, faults="!")
def lock_without_ttl(me):
    under_lock(me, lambda: me.redis.incr("shipped"), ttl=None)


@models("Build the nightly report", check=lock_expires, faults="!")
def setnx_then_expire(me):
    token = me.token()
    if me.redis.setnx("lock", token):
        me.redis.expire("lock", 600)
        me.redis.eval(RELEASE, 1, "lock", token)


def keeps_the_lock_of_b(lab):
    return "B's lock is gone" if lab.returned["B"] and not lab.redis.exists("lock") else None


def holds_the_lock(me):
    return me.redis.set("lock", me.token(), nx=True)


def get_then_delete(me):
    token = me.token()
    if me.redis.set("lock", token, nx=True, ex=10) and me.redis.get("lock") == token:
        me.redis.delete("lock")


models("Release a lock", check=keeps_the_lock_of_b)({"A": get_then_delete, "B": holds_the_lock})
models("Release the import lock", check=keeps_the_lock_of_b)(
    {"A": lambda me: under_lock(me, lambda: None), "B": holds_the_lock}
)


def keeps_every_change(lab):
    saved = lab.redis.get("file") or ""
    lost = [name for name, done in lab.returned.items() if done and name not in saved]
    return f"the changes of {lost} are lost" if lost else None


@models("Edit a page", "Update the price list", check=keeps_every_change)
def rewrite_under_a_lease(me):
    return under_lock(me, lambda: me.redis.set("file", (me.redis.get("file") or "") + me.name))


def one_winner(lab):
    return "both succeeded" if sum(lab.returned.values()) > 1 else None


STOCK = tables("CREATE TABLE products (id INT, stock INT)", "INSERT INTO products VALUES (1, 1)")
COUPON = tables("CREATE TABLE coupons (code TEXT, used INT)", "INSERT INTO coupons VALUES ('X', 0)")


def sql_of(title):
    return next(snippet.code for snippet in SNIPPETS if snippet.title == title).split("'")[1]


@models("Sell the last item", check=one_winner, setup=STOCK, faults="!?")
def sell(me):
    return me.shared.db.execute(sql_of("Sell the last item")).rowcount == 1


@models("Redeem a coupon", check=one_winner, setup=COUPON, faults="!?")
def redeem(me):
    return me.shared.db.execute(sql_of("Redeem a coupon"), "X").rowcount == 1


def one_row(lab):
    return "two rows" if len(lab.shared.db.execute("SELECT id FROM rows").rows) > 1 else None


@models("Book a seat", check=one_row, setup=tables("CREATE TABLE rows (id INT UNIQUE)"), faults="!")
def book(me):
    def check_then_insert():
        if not me.shared.db.execute("SELECT id FROM rows WHERE id = 42").rows:
            me.shared.db.execute("INSERT INTO rows VALUES (42)")

    under_lock(me, check_then_insert, ttl=2, wait=True)


CHARGES = tables("CREATE TABLE rows (id INT)")


@models("Charge an order", check=one_row, setup=CHARGES, faults="?", workers="A")
def insert_again(me):
    db = me.shared.db
    for _ in range(2):
        with suppress(db.OperationalError):  # the next statement reconnects
            return db.execute("INSERT INTO rows VALUES (42)").rowcount
    return None


CUSTOMER = tables(
    "CREATE TABLE customers (id INT PRIMARY KEY, credit INT, welcomed INT)",
    "INSERT INTO customers VALUES (1, 100, 0)",
)


def credit_is(*allowed):
    def check(lab):
        credit = lab.shared.db.execute("SELECT credit FROM customers").value
        return None if credit in allowed else f"the credit is {credit}"

    return check


@models("Spend store credit", check=credit_is(40), setup=CUSTOMER)
def find_then_save(me):
    db = me.shared.db
    db.execute("BEGIN")
    credit = db.execute("SELECT credit FROM customers WHERE id = 1").value
    if credit >= 30:
        db.execute("UPDATE customers SET credit = ? WHERE id = 1", credit - 30)
    db.execute("COMMIT")


@models("Grant a welcome credit", check=credit_is(110), setup=CUSTOMER, faults="A! A?")
def lock_then_save(me):
    db = me.shared.db
    db.execute("BEGIN")
    row = db.execute("SELECT credit, welcomed FROM customers WHERE id = 1 FOR UPDATE").rows[0]
    if not row[1]:
        db.execute("UPDATE customers SET credit = ?, welcomed = 1 WHERE id = 1", row[0] + 10)
    db.execute("COMMIT")


def paid_once(lab):
    return "paid twice" if len(lab.shared.provider.done()) > 1 else None


def pay_with_retries(me, new_key):
    for _ in range(3):
        with suppress(TimeoutError):
            return me.shared.provider.send("pay", key=new_key())
    return None


TIMEOUTS = {"check": paid_once, "setup": provider, "faults": {"?": 2, "~": 1}, "workers": "A"}
models("Retry a card payment", **TIMEOUTS)(lambda me: pay_with_retries(me, lambda: "order-42"))
models("Pay a supplier", **TIMEOUTS)(lambda me: pay_with_retries(me, lambda: str(uuid4())))


@models("Charge an order, with a lock", check=paid_once, setup=provider, pauses=0)
def charge_under_a_lock(me):
    under_lock(me, lambda: me.shared.provider.send("pay"), ttl=60)


@pytest.mark.slow
@pytest.mark.parametrize("snippet", SNIPPETS, ids=lambda snippet: snippet.title)
def test_the_checker_agrees_with_the_label(snippet):
    worker, check, bounds = MODELS[snippet.title]
    result = explore(worker, check=check, counting_s=0, **bounds)
    assert (result.verdict == HOLDS) if snippet.safe else result.counterexample, result
    assert not result.raised or bounds.get("faults"), result
    assert snippet.case.name == snippet.related_case


@pytest.mark.parametrize("snippets", [OPENING, CLOSING])
def test_a_round_is_balanced_and_each_bug_has_lines_to_tell_apart(snippets):
    assert sorted(snippet.safe for snippet in snippets) == [False] * 3 + [True] * 3
    for snippet in snippets:
        assert bool(snippet.faulty_lines) != snippet.safe
        assert set(snippet.faulty_lines) < snippet.statements.keys()
