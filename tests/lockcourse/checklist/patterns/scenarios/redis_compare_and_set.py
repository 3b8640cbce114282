"""Two requests add different items to one cart."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

KEY = "cart:{1}"
ITEMS = {"A": "apples", "B": "bread"}


def add_item(worker, only_if_empty=False):
    def change(cart):
        return None if cart and only_if_empty else f"{cart or ''} {ITEMS[worker.name]}".strip()

    return worker.call("update_cart", worker.redis, 1, f"op-{worker.name}", change)


def read_then_write(worker):
    cart = worker.redis.hget(KEY, "value") or ""
    worker.redis.hset(KEY, "value", f"{cart} {ITEMS[worker.name]}".strip())


def check(lab):
    cart = lab.redis.hget(KEY, "value")
    assert sorted(cart.split()) == ["apples", "bread"], f"The cart contains only {cart}."
    return "The cart contains both items."


def check_declined(lab):
    applied = [ITEMS[name] for name, is_applied in lab.results.items() if is_applied]
    assert applied == [lab.redis.hget(KEY, "value")]
    return "Only the worker whose change was stored reports success."


def apply_event(worker):
    number = {"A": 1, "B": 2}[worker.name]

    def change(stored):
        return str(number) if number > int(stored or 0) else None

    return worker.call("update_cart", worker.redis, 1, f"event-{number}", change)


def check_newest(lab):
    assert lab.redis.hget(KEY, "value") == "2", "The older event replaced the newer one."
    return "The newer event is stored."


CASES = [
    Case("add", add_item, check, naive=read_then_write, symmetric=True),
    Case("decline", partial(add_item, only_if_empty=True), check_declined, symmetric=True),
    Case("out of order", apply_event, check_newest),
]
MUTANTS = [
    Mutant("python", "redis.call('EXISTS', KEYS[2]) == 1", "false"),
    Mutant("python", "bool(redis.exists(done_key))", "False", case="decline"),
    Mutant("php", "~= ARGV[1]", "== nil"),
]
