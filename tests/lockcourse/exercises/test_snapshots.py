"""A read of MySQL's old snapshot is explained on every database, and only if there is one."""

import pytest

from lockcourse.exercises import ch01, ch05b
from lockcourse.exercises.snapshots import STALE_SNAPSHOT

pytestmark = pytest.mark.slow

COUNT = "SELECT COUNT(*) FROM cards WHERE customer_id = ?"
LOCK = "SELECT 1 FROM customers WHERE id = ? FOR UPDATE"
COUNT_IN_LOCK = f"SELECT ({COUNT}) FROM customers WHERE id = ? FOR UPDATE"
LOCK_IN_COUNT = "SELECT COUNT(*) FROM (SELECT id FROM cards WHERE customer_id = ? {}) t"


def remove_after(*queries):
    def remove(db, customer, card):
        db.execute("BEGIN")
        values = [db.execute(sql, *[customer] * sql.count("?")).value for sql in queries]
        if has_another := values[-1] > 1:
            db.execute("DELETE FROM cards WHERE id = ?", card)
        db.execute("COMMIT")
        return has_another

    return remove


@pytest.mark.parametrize(
    "database", ["postgresql", pytest.param("mariadb", marks=pytest.mark.needs("mariadb"))]
)
@pytest.mark.parametrize(
    ("queries", "is_stale"),
    [
        ((COUNT, LOCK, COUNT), True),
        ((COUNT, LOCK, COUNT_IN_LOCK), True),
        ((COUNT, COUNT), False),
    ],
)
def test_the_snapshot_is_blamed_only_if_it_defeats_a_lock(
    database, queries, is_stale, only_scenario
):
    only_scenario("two cards")
    mark = ch05b.keep_one_card(remove_after(*queries), database=database)
    assert not mark.solved
    assert mark.sentence.count(STALE_SNAPSHOT) == is_stale


def test_a_locking_subquery_takes_no_snapshot():
    lock = LOCK_IN_COUNT.format("ORDER BY id FOR UPDATE")
    assert ch05b.keep_one_card(remove_after(lock, COUNT)).solved


@pytest.mark.needs("mariadb")
@pytest.mark.parametrize("reads_again", [True, False])
def test_an_old_variable_is_not_taken_for_an_old_snapshot(reads_again):
    def spend(me, customer, price):
        db, read = me.shared.db, "SELECT credit FROM customers WHERE id = ?"
        db.execute("BEGIN")
        credit = db.execute(read, customer).value
        db.execute(LOCK, customer)
        if reads_again:
            credit = db.execute(read, customer).value
        if credit >= price:
            db.execute("UPDATE customers SET credit = ? WHERE id = ?", credit - price, customer)
        db.execute("COMMIT")
        return credit >= price

    mark = ch01.spend_credit(spend, database="mariadb")
    assert not mark.solved
    assert ("still reads its snapshot" in mark.sentence) == reads_again
