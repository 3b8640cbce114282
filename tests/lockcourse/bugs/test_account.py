from lockcourse.bugs.workers import account, money_is_right, possible_balances
from locklab import explore


def two_lines(me):
    b = int(me.redis.get("balance"))
    me.redis.set("balance", b - 30)
    return True


def one_command(me):
    me.redis.decrby("balance", 30)
    return True


def test_read_then_write_loses_an_update_in_four_of_six_schedules():
    found = explore(two_lines, check=money_is_right, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (6, 4)
    assert found.counterexample.reason == "2 workers took 30 each, and 70 is left instead of 40"


def test_an_atomic_decrement_loses_no_update():
    found = explore(one_command, check=money_is_right, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (2, 0)


def test_possible_balances_cover_every_schedule():
    assert possible_balances(two_lines) == "40 or 70"
    assert possible_balances(one_command) == "40"
