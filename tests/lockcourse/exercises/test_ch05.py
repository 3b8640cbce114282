"""The graders of chapter 05 accept alternative solutions and reject unsafe ones."""

import pytest

from lockcourse.exercises import ch05
from lockcourse.questions.ch05 import QUESTIONS


def test_predictions_agree_with_the_text():
    assert [question.answer() for question in QUESTIONS.values()] == [70, "100"]


@pytest.mark.parametrize(
    ("constraint", "solved"),
    [
        ("PRIMARY KEY (customer_id, code)", True),
        ("UNIQUE (customer_id)", False),
        ("UNIQUE (code), UNIQUE (customer_id)", False),
        ("UNIQUE (code, customer_id, order_id)", False),
        ("CHECK (order_id = 42)", False),
        ("UNIQUE (", False),
    ],
)
def test_once_per_customer(constraint, solved):
    sql = f"CREATE TABLE redemptions (code TEXT, customer_id INT, order_id INT, {constraint})"
    assert ch05.once_per_customer(sql).solved is solved


@pytest.mark.parametrize(
    ("condition", "solved"),
    [
        ("id = :id AND stock - reserved >= :quantity; -- enough?", True),
        ("id = :id AND stock - reserved > :quantity", False),
        ("id = :id AND stock >= :quantity", False),
        ("id = :id AND stock > reserved", False),
        ("id = :id AND stock - reserved >= 2", False),
        ("id = :id AND (SELECT stock - reserved FROM products WHERE id = :id) >= :quantity", False),
        ("stock - reserved >= :quantity", False),
        ("id = :product", False),
        ("FALSE", False),
    ],
)
def test_reserve_stock(condition, solved):
    sql = f"UPDATE products SET reserved = reserved + :quantity WHERE {condition}"
    assert ch05.reserve_stock(sql).solved is solved


@pytest.mark.parametrize(
    ("revision", "condition", "solved"),
    [
        (":revision + 1", "id = :id AND revision = :revision", True),
        (":revision", "id = :id AND revision = :revision", False),
        ("revision + 1", "id = :id", False),
        ("revision + 1", "revision = :revision", False),
        ("revision + 1", "id = :id AND revision >= :revision", False),
        ("revision + 1", "id = :id AND revision <= :revision", False),
    ],
)
def test_save_price(revision, condition, solved):
    sql = f"UPDATE products SET price = :price, revision = {revision} WHERE {condition}"
    assert ch05.save_price(sql).solved is solved


STEPS = {
    "start": "START TRANSACTION",
    "read": "SELECT balance FROM gift_cards WHERE id = {card}",
    "lock": "SELECT balance FROM gift_cards WHERE id = {card} FOR UPDATE",
    "lock-customer": "SELECT 0 FROM customers WHERE id = {customer} FOR UPDATE",
    "lock-all": "SELECT 0 FROM gift_cards FOR UPDATE",
    "clear": "UPDATE gift_cards SET balance = 0 WHERE id = {card}",
    "add": "UPDATE customers SET credit = credit + {amount} WHERE id = {customer}",
}


@pytest.mark.parametrize(
    ("steps", "feedback"),
    [
        ("BEGIN lock read add clear COMMIT", "Each card is cashed in once"),
        ("BEGIN lock-all read add clear COMMIT", "locks the whole table"),
        ("read", "same card"),
        ("lock BEGIN clear add COMMIT", "same card"),
        ("BEGIN lock-customer read clear add COMMIT", "same card"),
        ("BEGIN lock clear add COMMIT BEGIN", "transaction open"),
        ("BEGIN lock clear add COMMIT start", "transaction open"),
        ("BEGIN lock clear COMMIT add", "half moved"),
        ("BEGIN read lock read clear add COMMIT", "on MySQL"),
    ],
)
def test_cash_in_gift_card(steps, feedback):
    def cash_in(db, card, customer):
        amount = 0
        for step in steps.split():
            sql = STEPS.get(step, step).format(card=card, customer=customer, amount=amount)
            result = db.execute(sql)
            amount = result.value if result.rows else amount
        return amount

    mark = ch05.cash_in_gift_card(cash_in)
    assert feedback in mark.sentence
    assert mark.solved is feedback.startswith(("Each", "locks"))
