"""The graders of chapter 05 accept alternative solutions and reject unsafe ones."""

import threading

import pytest

from lockcourse.exercises import ch01, ch05
from lockcourse.questions.ch05 import QUESTIONS


def test_predictions_agree_with_the_text():
    assert [question.answer() for question in QUESTIONS.values()] == ["waits"]


@pytest.mark.slow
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


@pytest.mark.slow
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
        ("revision + 10", "id = :id AND revision = :revision", True),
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


@pytest.mark.slow
@pytest.mark.parametrize(
    ("steps", "scenario", "feedback"),
    [
        ("BEGIN lock read add clear COMMIT", "", "Each card is cashed in once"),
        ("BEGIN lock-all read add clear COMMIT", "", "locks the whole table"),
        ("read", "same card", "same card"),
        ("BEGIN lock-customer read clear add COMMIT", "same card", "same card"),
        ("BEGIN lock clear add COMMIT start", "same card", "transaction open"),
        ("BEGIN lock clear COMMIT add", "crash", "half moved"),
        ("BEGIN read lock read clear add COMMIT", "crash", "on MySQL"),
    ],
)
def test_cash_in_gift_card(steps, scenario, feedback, only_scenario):
    def cash_in(db, card, customer):
        amount = 0
        for step in steps.split():
            sql = STEPS.get(step, step).format(card=card, customer=customer, amount=amount)
            result = db.execute(sql)
            amount = result.value if result.rows else amount
        return amount

    only_scenario(scenario)
    mark = ch05.cash_in_gift_card(cash_in)
    assert feedback in mark.sentence
    assert mark.solved is feedback.startswith(("Each", "locks"))


TABLE = "CREATE TABLE redemptions (code VARCHAR(20), customer_id INT, order_id INT, {})"
CREATED = "created_at TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP"


@pytest.mark.parametrize(
    ("rest", "solved"),
    [
        (f"{CREATED}, UNIQUE (code, customer_id)", True),
        (f"{CREATED}, UNIQUE (code, customer_id, created_at)", False),
        ("k TEXT GENERATED ALWAYS AS (code || customer_id::text) STORED UNIQUE", False),
    ],
)
def test_a_table_with_more_columns_gets_a_verdict(rest, solved):
    mark = ch05.once_per_customer(TABLE.format(rest))
    assert mark.solved is solved
    assert (mark.trace is None) is solved


@pytest.mark.needs("mysql")
@pytest.mark.parametrize(("length", "solved"), [(19, False), (20, True)])
def test_a_prefix_index_must_cover_the_longest_code(length, solved):
    rest = f"{CREATED} ON UPDATE NOW(), UNIQUE KEY (code({length}), customer_id)"
    assert ch05.once_per_customer(TABLE.format(rest), database="mysql").solved is solved


SAVE = "UPDATE products SET price = :price, revision = revision + 1 WHERE "


def test_accepting_a_higher_revision_gives_a_warning():
    mark = ch05.save_price(SAVE + "id = :id AND revision <= :revision")
    assert mark.solved
    assert "made-up" in mark.sentence
    assert "made-up" not in ch05.save_price(SAVE + "id = :id AND revision = :revision").sentence


@pytest.mark.parametrize(
    "condition", ["(id, revision) = (:id, :revision)", "id = :id AND random() < 2"]
)
def test_an_answer_beyond_the_checker_is_undecided_and_gets_an_alternative(condition):
    mark = ch05.save_price(SAVE + condition)
    assert not mark.solved
    assert repr(mark).startswith("Undecided.")
    assert "? Undecided:" in mark._repr_html_()
    assert "WHERE id = :id" in mark.sentence.splitlines()[-1]


def test_a_mutex_is_refused_because_the_search_would_hang():
    mutex = threading.Lock()

    def answer(*_):
        assert not mutex.locked()

    for grader in ch01.spend_credit, ch05.cash_in_gift_card:
        assert "only one process" in grader(answer).sentence


@pytest.mark.slow
@pytest.mark.needs("php", "mysql")
def test_an_undecided_php_answer_does_not_mention_the_driver():
    php = "function cashIn($db) { $db->exec('SELECT 1 INTO @a'); }"
    mark = ch05.cash_in_gift_card(php, database="mysql")
    assert mark.undecided
    assert mark.sentence.splitlines()[1].startswith('"SELECT 1 INTO @a": a session variable')
