"""The serializability check notices when a worker ignores a reply."""

import pytest

from locklab import explore, serializable


def test_an_ignored_counter_does_not_make_a_chosen_number_interchangeable():
    def book_a_seat(me):
        me.redis.incr("bookings")  # when workers run one at a time, this equals the seat number
        seat = int(me.redis.get("bookings"))
        if not me.redis.set(f"seat:{seat}", "booked", nx=True):
            me.redis.set("seat:9", "booked")

    assert explore(book_a_seat, check=serializable).verdict == "violated"


def test_numbers_taken_from_a_counter_are_interchangeable():
    def place_two_orders(me):
        for _ in range(2):
            number = me.redis.incr("orders")
            me.redis.set(f"order:{number}", me.name)

    assert explore(place_two_orders, check=serializable).verdict == "holds within bounds"


COMPARE_AND_SET = """
if (redis.call("GET", KEYS[1]) or "0") ~= ARGV[1] then return 0 end
redis.call("SET", KEYS[1], ARGV[2])
return 1
"""


@pytest.mark.parametrize("reductions", ["on", "off"])
def test_an_ignored_compare_and_set_is_reported_with_and_without_merging(reductions):
    def sell(me):
        sold = int(me.redis.get("sold") or 0)
        me.redis.eval(COMPARE_AND_SET, 1, "sold", sold, sold + 1)
        me.redis.get("price")

    result = explore(sell, check=serializable, reductions=reductions)
    assert "continued as if it had succeeded" in result.undecided
