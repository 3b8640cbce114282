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


def save(db, product, quantity, lock=""):
    stock = db.execute(f"SELECT stock FROM products WHERE id = ? {lock}", product).value
    return db.execute("UPDATE products SET stock = ? WHERE id = ?", stock + quantity, product)


def increment(db, product, quantity):
    return db.execute("UPDATE products SET stock = stock + ? WHERE id = ?", quantity, product)


def optimistic(db, product, quantity, bump=1):
    stock, version = db.execute("SELECT stock, version FROM products WHERE id = ?", product).rows[0]
    update = "UPDATE products SET stock = ?, version = ? WHERE id = ? AND version = ?"
    return db.execute(update, stock + quantity, version + bump, product, version).rowcount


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


def locks_both_rows(me, return_id, order_id, quantity):
    product = me.shared.db.execute(f"{ORDER} FOR UPDATE", order_id).rows[0][0]
    me.shared.db.execute("SELECT 1 FROM products WHERE id = ? FOR UPDATE", product)
    return accept(me, return_id, order_id, quantity, lock="", add=save)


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


def locked(work, *, ttl=10, busy=503, by=1, attempts=1):
    """Lock the argument with the index `by`: the return or the order."""

    def handler(me, *arguments):
        key, token = f"lock:{arguments[by]}", me.token()
        for attempt in range(attempts):
            if attempt:
                me.sleep(0.1)
            if me.redis.set(key, token, nx=True, ex=ttl):
                try:
                    return work(me, *arguments)
                finally:
                    me.redis.eval(RELEASE, 1, key, token)
        return busy

    return handler


def remembers_in_redis(work, *, first):
    def handler(me, return_id, *arguments):
        if not me.redis.setnx(return_id, 1) if first else me.redis.exists(return_id):
            return 200
        status = work(me, return_id, *arguments)
        _ = me.redis.set(return_id, 1) if status == 200 else me.redis.delete(return_id)
        return status

    return handler


def checks_before(work):
    return lambda me, *args: 200 if is_known(me.shared.db, args[0]) else work(me, *args)


def on_error(work, status, attempts=1):
    def handler(me, *arguments):
        for _ in range(attempts):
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
#: Name: the handler and its migration.
CORRECT = {
    "row lock": (SOLUTION, ""),
    "all three fixed": (pull_request(save_fixed=True, lock_fixed=True, redelivery_fixed=True), ""),
    "harmless early release": (transaction(locked(accept)), UNIQUE),
    "waits for the lock": (locked(SOLUTION, attempts=5), ""),
    "locks the product": (variant(add=partial(save, lock="FOR UPDATE")), ""),
    "locks both rows": (transaction(locks_both_rows), ""),
    "optimistic": (variant(add=optimistic), ""),
    "counter": (transaction(counts_on_the_order), COUNTER),
    "inserts first": (transaction(inserts_first), UNIQUE),
    "raises on a duplicate": (checks_before(transaction(inserts_first)), UNIQUE),
    "retries after an error": (on_error(SOLUTION, 503, attempts=2), ""),
    "caches in Redis": (remembers_in_redis(SOLUTION, first=False), ""),
}
#: Name: the handler, its migration and a part of the feedback.
WRONG = {
    "release after the commit": (locked(variant(lock="")), UNIQUE, "was refunded for 4"),
    "long lease": (locked(variant(lock=""), ttl=1800), UNIQUE, "was refunded for 4"),
    "no TTL": (locked(variant(lock=""), ttl=None), UNIQUE, "503 to return 9001, instead of 200"),
    "busy is success": (locked(SOLUTION, busy=200), "", "got no refund"),
    "busy duplicate is success": (locked(SOLUTION, busy=200, by=0), "", "got no refund"),
    "busy is rejection": (locked(SOLUTION, busy=422), "", "answered 422"),
    "no transaction": (locked(accept), UNIQUE, "was refunded for 4"),
    "only a unique key": (transaction(partial(inserts_first, lock="")), UNIQUE, "refunded for 4"),
    "limit before duplicate": (transaction(checks_the_limit_first), "", "but they were refunded"),
    "duplicate before lock": (checks_before(variant(seen=None)), "", "they were refunded"),
    "Redis mark first": (remembers_in_redis(variant(seen=None), first=True), "", "no refund"),
    "Redis mark last": (remembers_in_redis(variant(seen=None), first=False), "", "were refunded"),
    "separate inbox": (keeps_rejected_ids, "CREATE TABLE inbox (id INT PRIMARY KEY)", "no refund"),
    "conflict ignored": (variant(add=ignores_conflicts), "", "the shop now counts"),
    "version unchanged": (variant(add=partial(optimistic, bump=0)), "", "the shop now counts"),
    "error is success": (on_error(SOLUTION, 200), "", "got no refund"),
    "error is rejection": (on_error(SOLUTION, 422), "", "answered 422"),
    "left open": (never_rolls_back, "", "leaves its transaction open"),
    "snapshot before lock": (transaction(reads_before_locking), "", "MySQL|refunded for 4"),
    "always busy": (lambda *_: 503, "", "instead of 200"),
    "returns nothing": (lambda *_: None, "", "returned None instead"),
}
