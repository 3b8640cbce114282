"""Answers to the final review, in Python. The SQL is valid on PostgreSQL and MySQL."""

from contextlib import suppress
from functools import partial

RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"
UNIQUE = "ALTER TABLE refunds ADD UNIQUE (return_id)"
COUNTER = f"{UNIQUE}; ALTER TABLE orders ADD returned INT NOT NULL DEFAULT 0;"
ORDER = "SELECT product_id, quantity FROM orders WHERE id = ?"
SUM = "SELECT COALESCE(SUM(quantity), 0) FROM refunds WHERE order_id = ?"
INSERT = "INSERT INTO refunds VALUES (?, ?, ?)"

# -- Ways to restock. Each returns whether it succeeded.


def save(db, product, quantity):
    stock = db.execute("SELECT stock FROM products WHERE id = ?", product).value
    return db.execute("UPDATE products SET stock = ? WHERE id = ?", stock + quantity, product)


def increment(db, product, quantity):
    return db.execute("UPDATE products SET stock = stock + ? WHERE id = ?", quantity, product)


def optimistic(db, product, quantity):
    stock, version = db.execute("SELECT stock, version FROM products WHERE id = ?", product).rows[0]
    update = "UPDATE products SET stock = ?, version = ? WHERE id = ? AND version = ?"
    return db.execute(update, stock + quantity, version + 1, product, version).rowcount


def ignores_conflicts(db, product, quantity):
    return any(optimistic(db, product, quantity) for _ in range(3)) or True


# -- The work inside the transaction.


def is_known(db, return_id):
    return bool(db.execute("SELECT 1 FROM refunds WHERE return_id = ?", return_id).rows)


def accept(me, return_id, order_id, quantity, *, lock="FOR UPDATE", seen=is_known, add=increment):
    db = me.shared.db
    product, bought = db.execute(f"{ORDER} {lock}", order_id).rows[0]
    if seen and seen(db, return_id):
        return 200
    if db.execute(SUM, order_id).value + quantity > bought:
        return 422
    db.execute(INSERT, return_id, order_id, quantity)
    return 200 if add(db, product, quantity) else 503


def counts_on_the_order(me, return_id, order_id, quantity):
    db = me.shared.db
    count = "UPDATE orders SET returned = returned + ? WHERE id = ? AND returned + ? <= quantity"
    if not db.execute(count, quantity, order_id, quantity).rowcount:
        return 200 if is_known(db, return_id) else 422
    try:
        db.execute(INSERT, return_id, order_id, quantity)
    except db.IntegrityError:
        return "duplicate"
    increment(db, db.execute(ORDER, order_id).rows[0][0], quantity)
    return 200


def inserts_first(me, return_id, order_id, quantity, *, lock="FOR UPDATE"):
    db = me.shared.db
    product, bought = db.execute(f"{ORDER} {lock}", order_id).rows[0]
    try:
        db.execute(INSERT, return_id, order_id, quantity)
    except db.IntegrityError:
        return "duplicate"
    if db.execute(SUM, order_id).value > bought:
        return 422
    increment(db, product, quantity)
    return 200


def reads_before_locking(me, return_id, order_id, quantity):
    me.shared.db.execute(ORDER, order_id)
    return accept(me, return_id, order_id, quantity)


def checks_the_limit_first(me, return_id, order_id, quantity):
    bought = me.shared.db.execute(f"{ORDER} FOR UPDATE", order_id).rows[0][1]
    if me.shared.db.execute(SUM, order_id).value + quantity > bought:
        return 422
    return accept(me, return_id, order_id, quantity)


def keeps_rejected_ids(me, return_id, order_id, quantity):
    db = me.shared.db
    try:
        db.execute("INSERT INTO inbox VALUES (?)", return_id)
    except db.IntegrityError:
        return 200
    return transaction(accept)(me, return_id, order_id, quantity)


# -- Wrappers.


def transaction(work, begin="BEGIN"):
    def handler(me, *arguments):
        me.shared.db.execute(begin)
        status = work(me, *arguments)
        me.shared.db.execute("COMMIT" if status == 200 else "ROLLBACK")
        return 200 if status == "duplicate" else status

    return handler


def locked(work, *, ttl=10, busy=503):
    def handler(me, return_id, order_id, quantity):
        key, token = f"lock:{order_id}", me.token()
        if not me.redis.set(key, token, nx=True, ex=ttl):
            return busy
        try:
            return work(me, return_id, order_id, quantity)
        finally:
            me.redis.eval(RELEASE, 1, key, token)

    return handler


def on_error(work, status):
    def handler(me, *arguments):
        with suppress(me.shared.db.OperationalError):
            return work(me, *arguments)
        return status

    return handler


def never_rolls_back(me, *arguments):
    me.shared.db.execute("BEGIN")
    status = accept(me, *arguments)
    if status == 200:
        me.shared.db.execute("COMMIT")
    return status


def commits_a_conflict(me, *arguments):
    me.shared.db.execute("BEGIN")
    status = accept(me, *arguments, add=optimistic)
    me.shared.db.execute("COMMIT")
    return status


def pull_request(*, save_fixed=False, lock_fixed=False, redelivery_fixed=False):
    """The starter, with some of its three bugs fixed."""
    work = partial(
        accept,
        lock="FOR UPDATE" if lock_fixed else "",
        seen=is_known if redelivery_fixed else None,
        add=increment if save_fixed else save,
    )
    return locked(transaction(work)) if lock_fixed else transaction(locked(work))


def variant(**changes):
    return transaction(partial(accept, **changes))


SOLUTION = variant()
COUNTS_ON_THE_ORDER = transaction(counts_on_the_order)
FIRST, PIECES, RACE = "Several returns", "piece by piece", "same order"
INBOX = "CREATE TABLE inbox (id INT PRIMARY KEY)"
#: Name: the handler, its migration, the scenario that exposes it and a part of the feedback.
WRONG = {
    "long lease": (locked(variant(lock=""), ttl=1800), UNIQUE, RACE, "was refunded for 4"),
    "busy is rejection": (locked(SOLUTION, busy=422), "", RACE, "answered 422"),
    "no transaction": (locked(accept), UNIQUE, RACE, "was refunded for 4"),
    "only a unique key": (transaction(partial(inserts_first, lock="")), UNIQUE, RACE, "for 4"),
    "limit before duplicate": (transaction(checks_the_limit_first), "", PIECES, "were refunded"),
    "separate inbox": (keeps_rejected_ids, INBOX, PIECES, "no refund"),
    "conflict ignored": (variant(add=ignores_conflicts), "", "An hour later", "shop now counts"),
    "error is success": (on_error(SOLUTION, 200), "", "interrupted", "got no refund"),
    "left open": (never_rolls_back, "", FIRST, "leaves its transaction open"),
    "snapshot before lock": (transaction(reads_before_locking), "", FIRST, "MySQL"),
    "always busy": (lambda *_: 503, "", FIRST, "instead of 200"),
    "returns nothing": (lambda *_: None, "", FIRST, "returned None instead"),
}
