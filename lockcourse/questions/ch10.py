"""Predictions for chapter 10."""

from lockcourse.questions import Choice, Question
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import sqlite

RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"


def _setup(lab: Lab) -> None:
    lab.shared.db = sqlite(
        "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
        "INSERT INTO customers VALUES (1, 100)",
    )


def _webhook(me: Me) -> None:
    token = me.token()
    if me.redis.set("lock:credit", token, nx=True, ex=10):
        credit = me.shared.db.execute("SELECT credit FROM customers WHERE id = 1").value
        me.shared.db.execute("UPDATE customers SET credit = ? WHERE id = 1", credit + 50)
        me.redis.eval(RELEASE, 1, "lock:credit", token)


def _credit_after_redelivery() -> int:
    balances: list[int] = []

    def record(lab: Lab) -> None:
        balances.append(lab.shared.db.execute("SELECT credit FROM customers").value)

    replay(_webhook, "A A A A B B B B", setup=_setup, check=record)
    return balances[-1]


QUESTIONS = {
    "10-webhook": Question(
        "The customer has 100 and pays for 50 more. Worker A finishes, but its response is lost. "
        "The provider immediately resends the webhook to worker B. What is the final credit?",
        [
            Choice(
                100, "100", "A's update is already committed. A lost response does not undo it."
            ),
            Choice(
                150,
                "150",
                "That is what the customer should have, but the lock cannot stop B. "
                "A deleted the key when it finished, without waiting for the TTL.",
            ),
            Choice(
                200,
                "200",
                "A has released the lock, so B acquires it, reads 150 and adds another 50.",
            ),
        ],
        _credit_after_redelivery,
    ),
}
