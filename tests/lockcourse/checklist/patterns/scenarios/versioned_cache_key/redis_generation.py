"""A fills the cache while B lowers a price. Z reads it afterwards."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant


def load(worker):
    return worker.step("Load the price", lambda: worker.lab.state.get("price", "$39"))


def lower_price(worker):
    worker.step("Commit the price $29", lambda: worker.lab.state.update(price="$29"))


def with_generation(worker):
    if worker.name == "B":
        lower_price(worker)
        return worker.call("invalidate", worker.redis, "shop:7")
    return worker.call("cached", worker.redis, "shop:7", "prices", partial(load, worker))


def with_deletion(worker):
    worker.lab.state["reader"] = with_deletion
    if worker.name == "B":
        lower_price(worker)
        worker.redis.delete("prices")
        return None
    if (prices := worker.redis.get("prices")) is None:
        prices = load(worker)
        worker.redis.set("prices", prices, ex=3600)
    return prices


def read_later(worker):
    return worker.lab.state.get("reader", with_generation)(worker)


def check(lab):
    assert lab.results["Z"] == "$29", "A later request still gets the old price."
    return "A later request gets the new price."


def report_failure(worker):
    try:
        worker.call("cached", worker.redis, "shop:7", "prices", lambda: False)
    except CodeError:
        return "failed"


def check_failure(lab):
    assert not lab.redis.keys("*:prices"), "A failure was cached as an empty value."
    return "The caller gets an error."


CASES = [
    Case(
        "slow reader",
        with_generation,
        check,
        naive=with_deletion,
        finish=read_later,
        timeline_steps=4,
    ),
    Case("failure", report_failure, check_failure, workers="A", languages=["python", "php"]),
]
FALSE_IS_VALID = ["cached"]  # Laravel can cache false. The other listings store strings.
MUTANTS = [
    Mutant("python", "secrets.token_hex(16)", "'1'"),
    Mutant("php", ":$generation:", ":"),
    Mutant("laravel", ":$generation:", ":"),
    Mutant("php", "!is_string($value)", "false", case="failure"),
]
