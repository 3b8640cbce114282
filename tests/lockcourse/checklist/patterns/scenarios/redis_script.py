"""Two workers each withdraw 70 from a balance of 100."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

KEY = "balance:{1}"


def withdraw(worker, minimum=0):
    balance = worker.call("change_balance", worker.redis, 1, f"op-{worker.name}", -70, minimum)
    return "rejected" if balance is None else balance


def check_then_withdraw(worker):
    return worker.redis.decrby(KEY, 70) if int(worker.redis.get(KEY)) >= 70 else "rejected"


def check(lab):
    assert lab.redis.get(KEY) == "30", f"The balance is {lab.redis.get(KEY)}."
    assert set(lab.results.values()) == {30, "rejected"}, "A worker got the wrong result."
    return "One withdrawal succeeds, and the other is rejected."


def check_unlimited(lab):
    assert lab.redis.get(KEY) == "-40" and set(lab.results.values()) == {30, -40}
    return "Each withdrawal is applied once."


def next_number(worker):
    return worker.call("change_balance", worker.redis, 1, f"op-{worker.name}", 1)


def check_numbers(lab):
    assert set(lab.results.values()) == {1, 2}, f"The numbers are {lab.results}."
    return "Each worker gets its own number."


case = partial(Case, setup=lambda lab: lab.redis.set(KEY, 100), symmetric=True)
CASES = [
    case("limited", withdraw, check, naive=check_then_withdraw),
    case("unlimited", partial(withdraw, minimum=None), check_unlimited),
    Case("sequence", next_number, check_numbers, symmetric=True),
]
MUTANTS = [
    Mutant("python", "if previous then", "if false then"),
    Mutant("php", "balance + amount < minimum", "false"),
]
