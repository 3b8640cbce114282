from locklab import explore
from locklab.faults.workers import account, money_is_right, possible_balances


def two_lines(me):
    b = int(me.redis.get("balance"))
    me.redis.set("balance", b - 30)
    return True


def one_command(me):
    me.redis.decrby("balance", 30)
    return True


def test_four_of_six_schedules_of_two_lines_lose_money():
    found = explore(two_lines, check=money_is_right, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (6, 4)
    assert found.counterexample.reason == "2 workers took 30 each, and 70 is left instead of 40"


def test_one_command_loses_none():
    found = explore(one_command, check=money_is_right, setup=account, pauses=0)
    assert (found.schedules, found.violating) == (2, 0)


def test_what_can_be_left_is_collected_from_every_schedule():
    assert possible_balances(two_lines) == "40 or 70"
    assert possible_balances(one_command) == "40"
