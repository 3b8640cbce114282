"""Predictions for chapter 01."""

from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite


def _lock_with_setnx(me: Me) -> None:
    if me.redis.setnx("lock:stock", "locked"):
        try:
            me.redis.expire("lock:stock", 10)
        finally:
            me.redis.delete("lock:stock")


def _lock_after_crash() -> str:
    trace = replay(_lock_with_setnx, "A A! B")
    lock = trace.steps[-1].transition.after.get("lock:stock")
    if lock is None:
        return "released"
    return "orphaned" if lock.expires_at_ms is None else "expires"


def _products(lab: Lab) -> None:
    lab.shared.db = sqlite(
        "CREATE TABLE products (id INT PRIMARY KEY, stock INT NOT NULL)",
        "INSERT INTO products VALUES (1, 1)",
    )


def _update_stock(me: Me) -> int:
    sql = "UPDATE products SET stock = stock - 1 WHERE id = 1 AND stock > 0"
    return me.shared.db.execute(sql).rowcount


def _second_update() -> object:
    results: dict[str, object] = {}
    replay(_update_stock, "A B", setup=_products, check=lambda lab: results.update(lab.returned))
    return results.get("B", "error")


QUESTIONS = {
    "01-crash": Question(
        "A's process is killed right after its SETNX. When can another customer buy the item?",
        [
            Choice(
                "expires",
                "After ten seconds",
                "The TTL comes from a second command, EXPIRE, and A was killed before sending it.",
            ),
            Choice(
                "released",
                "Immediately",
                "A killed process does not run its finally block, and Redis keeps a key when "
                "the client that set it disconnects.",
            ),
            Choice(
                "orphaned",
                "Not until the key is deleted by hand",
                "A sent neither EXPIRE nor DEL, so the key stays in Redis without a TTL.",
            ),
        ],
        _lock_after_crash,
    ),
    "01-second-update": Question(
        "A has just bought the last item. What happens to B's UPDATE?",
        [
            Choice(
                0,
                "It succeeds and changes nothing",
                "No row matches the WHERE clause, so the database reports 0 affected rows.",
            ),
            Choice(
                "error",
                "It raises an exception",
                "An UPDATE that matches no rows is not an error. It reports 0 affected rows.",
            ),
            Choice(
                1,
                "It succeeds and sets the stock to -1",
                "The stock is already 0, so the condition stock > 0 excludes the row.",
            ),
        ],
        _second_update,
    ),
}
