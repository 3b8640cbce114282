"""Graders for chapter 05b: write skew and deadlocks."""

from dataclasses import replace

from lockcourse.exercises.marking import Mark
from lockcourse.exercises.sql_answers import Answer
from lockcourse.exercises.tracking import tracked
from lockcourse.exercises.transactions import Scenario, State, Task

_CUSTOMERS = (
    "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
    "INSERT INTO customers VALUES (1, 100), (2, 100), (3, 100)",
)


@tracked("keep-one-card")
def keep_one_card(remove_card: Answer, *, database: str | None = None) -> Mark:
    """Check that `remove_card(db, customer, card)` never removes a customer's last card."""

    def model(state: State, customer: int, card: int) -> bool:
        if list(state.values()).count(f"customer {customer}") < 2:
            return False
        del state[f"owner of card {card}"]
        return True

    task = Task(
        [
            *_CUSTOMERS,
            "CREATE TABLE cards (id INT PRIMARY KEY, customer_id INT)",
            "INSERT INTO cards VALUES (5, 1), (6, 1), (7, 2), (8, 2), (9, 2)",
        ],
        "SELECT CONCAT('owner of card ', id), CONCAT('customer ', customer_id) FROM cards",
        model,
        [
            Scenario(
                "A customer with two cards removes both at once. Exactly one call must succeed.",
                [(1, 5), (1, 6)],
            ),
            Scenario("A customer with three cards must be able to remove two.", [(2, 7), (2, 8)]),
        ],
        php_function="removeCard",
    )
    # Shift the IDs, to catch solutions that use a hard-coded row as a global lock.
    other_ids = replace(
        task,
        schema=[
            *task.schema,
            "UPDATE customers SET id = id + 10",
            "UPDATE cards SET id = id + 10, customer_id = customer_id + 10",
        ],
        scenarios=[
            Scenario(
                "The lock must work for every customer. Do not hard-code an ID.",
                [(11, 15), (11, 16)],
            )
        ],
    )
    praise = "The customer keeps a card in every schedule."
    mark = task.grade(remove_card, praise, database=database)
    return other_ids.grade(remove_card, praise, database=database) if mark.solved else mark


@tracked("transfer-credit")
def transfer_credit(transfer: Answer, *, database: str | None = None) -> Mark:
    """Check `transfer(db, sender, recipient, amount)` for deadlocks and lost credit."""

    def model(state: State, sender: int, recipient: int, amount: int) -> bool:
        if state[f"credit of customer {sender}"] < amount:
            return False
        state[f"credit of customer {sender}"] -= amount
        state[f"credit of customer {recipient}"] += amount
        return True

    task = Task(
        _CUSTOMERS,
        "SELECT CONCAT('credit of customer ', id), credit FROM customers",
        model,
        [
            Scenario(
                "Customer 1 sends 30 to customer 2, who sends 100 to customer 1. "
                "Both transfers must succeed.",
                [(1, 2, 30), (2, 1, 100)],
            ),
            Scenario(
                "Customer 3 has 100 and sends 70 twice. Exactly one transfer must succeed.",
                [(3, 1, 70), (3, 2, 70)],
            ),
            Scenario(
                "Customer 1 has 100 and sends 70 twice. Exactly one transfer must succeed.",
                [(1, 2, 70), (1, 3, 70)],
            ),
            Scenario("Two transfers to one customer must both arrive.", [(1, 3, 10), (2, 3, 20)]),
            Scenario(
                "As in the original function, sending credit to yourself must return True and "
                "neither create nor destroy credit.",
                [(1, 1, 30), (1, 2, 10)],
            ),
            Scenario("A crash must not leave the credit half moved.", [(1, 2, 30)], faults="!"),
        ],
        php_function="transferCredit",
    )
    praise = "No transfer fails with a deadlock, and no credit is lost."
    return task.grade(transfer, praise, database=database)
