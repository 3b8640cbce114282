"""Graders for chapter 05: one exercise for each database pattern."""

import re
from dataclasses import replace
from typing import Any

from lockcourse.exercises.databases import resolve
from lockcourse.exercises.marking import Mark
from lockcourse.exercises.sql_answers import Answer
from lockcourse.exercises.tracking import tracked
from lockcourse.exercises.transactions import Scenario, State, Task
from locklab.sql import parse

_PLACEHOLDER = re.compile(r"(?<!:):([a-z_]+)")
#: The start of an error about the schema, which names a function that the learner never called.
_SCHEMA_ERROR = re.compile(r"^(postgres|mysql|mariadb)\(\): ")
_ER_DUP_ENTRY, _UNIQUE_VIOLATION = 1062, "23505"  # in MySQL and in PostgreSQL
_TIMESTAMP_COLUMN = re.compile(r"([`\"]?\w+[`\"]?) (?:timestamp(?:tz)?|datetime)\b", re.IGNORECASE)
_AUTOMATIC_TIMESTAMP = re.compile(
    r"\b(DEFAULT|ON\s+UPDATE)\s+(CURRENT_TIMESTAMP|LOCALTIMESTAMP|NOW)\b(\s*\(\d*\))?",
    re.IGNORECASE,
)
#: A MySQL index on the first characters of the code, as in UNIQUE (code(10), customer_id).
_PREFIX_INDEX = re.compile(r"\bcode`?\s*\(\s*\d", re.IGNORECASE)
_REVISION_STEP = re.compile(r"\brevision[`\"]?\s*\+\s*([1-9]\d*)", re.IGNORECASE)
_PLAIN_UPDATE = (
    "In this exercise, try one plain UPDATE without a join or a subquery. Start its condition "
    "with WHERE id = :id, and add the rest with AND."
)


@tracked("once-per-customer")
def once_per_customer(create_table: str, *, database: str | None = None) -> Mark:
    """Check that the table lets each customer redeem each code exactly once."""
    server = resolve(database, "postgresql")
    statements = parse(create_table, server.dialect).parts if isinstance(create_table, str) else ()
    if not statements:
        return Mark(False, "Pass a CREATE TABLE statement as a string.")
    # Python workers cannot use the server's clock, so the INSERT fills in any timestamps itself.
    sql = " ".join(statement.display(comments=False) for statement in statements)
    timestamps = _TIMESTAMP_COLUMN.findall(sql)
    columns = ", ".join(["code", "customer_id", "order_id", *timestamps])
    # Only a prefix index needs long codes, which a narrower column could not store.
    stem = "SPRING-SALE-2025-00" if _PREFIX_INDEX.search(sql) else "SALE"

    def redeem(db: Any, code: str, customer: int, order: int) -> bool:
        times = f", '{1980 + order}-01-01 12:00:{order}'" * len(timestamps)
        insert = f"INSERT INTO redemptions ({columns}) VALUES (?, ?, ?{times})"
        try:
            db.execute(insert, code, customer, order)
        except db.IntegrityError as error:
            if (
                error.args[0] != _ER_DUP_ENTRY
                and getattr(error, "sqlstate", "") != _UNIQUE_VIOLATION
            ):
                raise
            return False
        return True

    def model(state: State, code: str, customer: int, order: int) -> bool:
        label = f"uses of {code} by customer {customer}"
        is_first = label not in state
        state[label] = 1
        return is_first

    task = Task(
        [_AUTOMATIC_TIMESTAMP.sub("", statement.text) for statement in statements],
        "SELECT CONCAT('uses of ', code, ' by customer ', customer_id), COUNT(*) "
        "FROM redemptions GROUP BY code, customer_id",
        model,
        [
            Scenario(
                "When a customer uses the same code for two orders, one INSERT must fail.",
                [("SPRING", 1, 42), ("SPRING", 1, 43)],
            ),
            Scenario(
                "Two different customers must both be able to use the same code.",
                [("SPRING", 1, 42), ("SPRING", 2, 43)],
            ),
            Scenario(
                "One customer must be able to use two different codes.",
                [(f"{stem}1", 1, 42), (f"{stem}2", 1, 43)],
            ),
            Scenario(
                "Different customers must be able to use different codes, even if the code and "
                "the ID look the same when they are joined.",
                [("11", 1, 42), ("1", 11, 43)],
            ),
        ],
        alternative="Try the table's three columns with only a UNIQUE constraint added.",
    )
    praise = "Each customer can use each code once, and only once."
    mark = task.grade(redeem, praise, database=database)
    sentence = _SCHEMA_ERROR.sub(f"{server.name} could not create your table: ", mark.sentence)
    return replace(mark, sentence=sentence.replace("your function raised", "the INSERT raised"))


@tracked("reserve-stock")
def reserve_stock(update: str, *, database: str | None = None) -> Mark:
    """Check an UPDATE that reserves `:quantity` items of product `:id` if they are available."""

    def model(state: State, product: int, quantity: int) -> int:
        reserved = f"reserved count of product {product}"
        if state[reserved] + quantity > state[f"stock of product {product}"]:
            return 0
        state[reserved] += quantity
        return 1

    task = Task(
        [
            "CREATE TABLE products (id INT PRIMARY KEY, stock INT, reserved INT)",
            "INSERT INTO products VALUES (1, 5, 2), (2, 9, 0)",
        ],
        "SELECT CONCAT('stock of product ', id), stock FROM products UNION ALL "
        "SELECT CONCAT('reserved count of product ', id), reserved FROM products",
        model,
        [
            Scenario(
                "Product 1 has 5 in stock, of which 2 are reserved. When two workers each ask "
                "for 2 more, exactly one must succeed, and only that product may change.",
                [(1, 2), (1, 2)],
            ),
            Scenario(
                "Product 2 has 9 available, so requests for 4 and 5 must both succeed.",
                [(2, 4), (2, 5)],
            ),
            Scenario(
                "Product 2 has 9 available, so a request for 10 must fail and one for 1 succeed.",
                [(2, 10), (2, 1)],
            ),
        ],
    )
    praise = "Every available item can be reserved, and none is reserved twice."
    return _grade_update(task, update, ("id", "quantity"), praise, database)


@tracked("save-price")
def save_price(update: str, *, database: str | None = None) -> Mark:
    """Check an UPDATE that saves `:price` only if product `:id` is still at `:revision`."""
    increment = _REVISION_STEP.search(update) if isinstance(update, str) else None
    step = int(increment[1]) if increment else 1  # any increase makes the other forms outdated

    def model(state: State, product: int, price: int, revision: int) -> int:
        if state[f"revision of product {product}"] != revision:
            return 0
        state[f"price of product {product}"] = price
        state[f"revision of product {product}"] += step
        return 1

    task = Task(
        [
            "CREATE TABLE products (id INT PRIMARY KEY, price INT, revision INT)",
            "INSERT INTO products VALUES (1, 30, 7), (2, 50, 7), (3, 20, 2)",
        ],
        "SELECT CONCAT('price of product ', id), price FROM products UNION ALL "
        "SELECT CONCAT('revision of product ', id), revision FROM products",
        model,
        [
            Scenario(
                "Two employees save product 1 from forms at revision 7. Exactly one must "
                f"succeed and move that product, and no other, to revision {7 + step}.",
                [(1, 25, 7), (1, 35, 7)],
            ),
            Scenario(
                "Product 3 is at revision 2. A form at revision 2 must be saved, and a form at "
                "revision 1 must be rejected.",
                [(3, 20, 2), (3, 15, 1)],
            ),
        ],
    )
    praise = "The first save succeeds, and an outdated form cannot overwrite it."
    names = ("id", "price", "revision")
    mark = _grade_update(task, update, names, praise, database)
    # The task says that a form sends back a revision that it has read, so this only warns.
    ahead = replace(task, scenarios=[Scenario("", [(3, 20, 2), (3, 10, 9)])])
    if mark.solved and not _grade_update(ahead, update, names, praise, database).solved:
        warning = (
            "However, a form with a made-up, higher revision would be saved. "
            "Compare the revisions with = to reject that too."
        )
        return replace(mark, sentence=f"{mark.sentence}\n{warning}")
    return mark


@tracked("gift-card")
def cash_in_gift_card(cash_in: Answer, *, database: str | None = None) -> Mark:
    """Check that `cash_in(db, card, customer)` moves a card's balance once, atomically."""

    def model(state: State, card: int, customer: int) -> int:
        balance: int = state[f"balance of card {card}"]
        state[f"balance of card {card}"] = 0
        state[f"credit of customer {customer}"] += balance
        return balance

    task = Task(
        [
            "CREATE TABLE customers (id INT PRIMARY KEY, credit INT)",
            "INSERT INTO customers VALUES (1, 100), (2, 100)",
            "CREATE TABLE gift_cards (id INT PRIMARY KEY, balance INT)",
            "INSERT INTO gift_cards VALUES (7, 50), (8, 15)",
        ],
        "SELECT CONCAT('credit of customer ', id), credit FROM customers UNION ALL "
        "SELECT CONCAT('balance of card ', id), balance FROM gift_cards",
        model,
        [
            Scenario(
                "Two customers cash in the same card, worth 50. One must get 50 and the other "
                "0, and neither may leave a transaction open.",
                [(7, 1), (7, 2)],
            ),
            Scenario("A customer who cashes in two cards must get both.", [(7, 1), (8, 1)]),
            Scenario("A crash must not leave the money half moved.", [(8, 2)], faults="!"),
        ],
        php_function="cashIn",
    )
    praise = "Each card is cashed in once, and a crash loses no money."
    return task.grade(cash_in, praise, database=database)


def _grade_update(
    task: Task, update: str, names: tuple[str, ...], praise: str, database: str | None
) -> Mark:
    """Grade a statement with PDO-style placeholders; its result is the affected-row count."""
    server = resolve(database, "postgresql")
    statement = parse(update if isinstance(update, str) else "", server.dialect)
    if len(statement.parts) != 1:
        return Mark(False, "Pass a single UPDATE statement as a string.")
    sql = statement.display(comments=False)
    used = _PLACEHOLDER.findall(sql)
    if re.search(r"\?|%s\b|%\(\w+\)s", sql) or not set(used) <= set(names):
        return Mark(False, f"Use only these placeholders: :{', :'.join(names)}.")

    def execute(db: Any, *arguments: int) -> int:
        values = [arguments[names.index(name)] for name in used]
        return int(db.execute(_PLACEHOLDER.sub("?", sql), *values).rowcount)

    mark = replace(task, alternative=_PLAIN_UPDATE).grade(execute, praise, database=database)
    sentence = mark.sentence.replace("your function raised", "your statement raised")
    return replace(mark, sentence=sentence)
