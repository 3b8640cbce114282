"""The SQL exercises in PHP: the starters, the solutions, and variations of a solution."""

import pytest

from lockcourse.exercises import ch01, ch05, ch05b, ch06, ch08
from lockcourse.workbook.files import CHECKOUT

pytestmark = pytest.mark.needs("php")

FOLDER = CHECKOUT / "php"
#: Each file's grader, and what it says about the starter.
EXERCISES = {
    "01-spend.php": (ch01.spend_credit, "worth 50, but deducted 30"),
    "05-gift-card.php": (ch05.cash_in_gift_card, "A returned 50; B returned 50"),
    "05b-keep-one-card.php": (ch05b.keep_one_card, "A returned true; B returned true"),
    "05b-transfer.php": (ch05b.transfer_credit, "leads to a deadlock"),
    "06-credit.php": (ch06.credit_return, "160 instead of 130"),
    "08-cancel.php": (ch08.cancel_once, "failover breaks"),
}
NEEDS = {"mysql": ["mysql"], "postgresql": [], "mariadb": ["mariadb", "mysql"]}
DATABASES = [
    pytest.param(database, marks=[pytest.mark.needs(*needs), pytest.mark.stack(database)])
    for database, needs in NEEDS.items()
]


@pytest.mark.parametrize("database", DATABASES)
@pytest.mark.parametrize("name", EXERCISES)
def test_the_starter_fails_and_the_solution_passes(name, database):
    grader, feedback = EXERCISES[name]
    starter = grader(FOLDER / name, database=database)
    assert not starter.solved
    assert feedback in starter.sentence
    assert "True" not in starter.trace.broken
    assert starter.php == (FOLDER / name).read_text("utf-8").rstrip()
    solution = (FOLDER / "solutions" / name).read_text("utf-8")
    mark = grader(solution.replace("<?php", "<?php namespace Shop;"), database=database)
    assert mark.solved, mark


def cash_in(opening, *, commit="$db->commit();"):
    return f"""<?php
        function cashIn(PDO $db, int $card, int $customer): int {{
            $read = "SELECT balance FROM gift_cards WHERE id = $card";
            {opening}
            $amount = $db->query($read)->fetchColumn();
            $db->exec("UPDATE gift_cards SET balance = 0 WHERE id = $card");
            $db->exec("UPDATE customers SET credit = credit + $amount WHERE id = $customer");
            {commit}
            return $amount;
        }}"""


BEGIN, LOCK = "$db->beginTransaction();", '$db->query("$read FOR UPDATE");'


def test_code_that_is_safe_only_on_postgresql_is_rejected(only_scenario):
    only_scenario("crash")
    mark = ch05.cash_in_gift_card(cash_in(f"{BEGIN} $db->query($read); {LOCK}"))
    assert not mark.solved
    assert "on MySQL a plain SELECT before the lock" in mark.sentence


def test_a_transaction_that_pdo_would_roll_back_at_exit_is_rejected():
    mark = ch05.cash_in_gift_card(cash_in(BEGIN + LOCK, commit="if ($amount) $db->commit();"))
    assert not mark.solved
    assert "transaction still open" in mark.sentence
