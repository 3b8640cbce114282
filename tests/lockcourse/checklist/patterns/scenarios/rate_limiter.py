"""Two workers call an API that allows one call per hour."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

KEY = "rate:api"
WINDOW = 3600


def call_api(worker, delay):
    if delay:
        return "requeued" if WINDOW / 2 < delay <= WINDOW else "wrong delay"
    worker.effect("Call the API")
    return "done"


def with_redis(worker):
    delay = worker.call("throttle", worker.redis, "api")
    worker.reply("seconds to wait" if delay else 0)
    return call_api(worker, delay)


def with_counter(worker):
    delay = worker.call("count_call", worker.redis, "api")
    worker.reply("seconds to wait" if delay else 0)
    return call_api(worker, delay)


def with_sql(worker):
    return call_api(worker, worker.call("throttle_in_database", worker.db, "api"))


def naive_redis(worker):
    if worker.redis.get("calls"):
        return "requeued"
    worker.redis.incr("calls")
    return call_api(worker, 0)


def naive_sql(worker):
    if worker.sql("SELECT calls FROM rate_limits") != [("[]",)]:
        return "requeued"
    worker.sql(f"UPDATE rate_limits SET calls = '[{worker.lab.now}]'")
    return call_api(worker, 0)


def stored_calls(calls):
    return lambda lab: lab.sql(f"INSERT INTO rate_limits VALUES ('api', '{calls}')")


def check(lab, resent=False):
    calls = len(lab.effects)
    # Known limitation: an admitted call counts even if its worker crashes.
    assert calls in ((0, 1) if lab.crashed or resent else (1,)), (
        f"{calls} calls were made, but the limit is 1."
    )
    assert "wrong delay" not in lab.results.values(), "The delay does not match the window."
    return "One call is made, and the other is requeued."


def check_counter(lab):
    # Known limitation: a script that the client resends after a timeout counts twice.
    sent = sum(step[1] == "redis" for step in lab.trace)
    return check(lab, resent=int(lab.redis.get("calls:api") or 0) > sent)


case = partial(
    Case, check=check, symmetric=True, constants={"MAX_CALLS": 1, "WINDOW_SECONDS": WINDOW}
)
CASES = [
    case("sql", with_sql, variant="sql", naive=naive_sql, setup=stored_calls([]), timeline_steps=3),
    case("first call", with_sql, variant="sql"),
    case("old call", with_sql, variant="sql", setup=stored_calls([1]), databases=["sqlite"]),
    case(
        "redis",
        with_redis,
        variant="redis",
        naive=naive_redis,
        setup=lambda lab: lab.redis.zadd(KEY, {"old call": 1}),
    ),
    case("counter", with_counter, variant="counter", check=check_counter, naive=naive_redis),
]
MUTANTS = [
    Mutant("python", " if at > now - WINDOW_SECONDS", "", case="old call"),
    Mutant("php", ">= tonumber(ARGV[1])", "> tonumber(ARGV[1])"),
    Mutant("python", "KEYS[1]) < 0", "KEYS[1]) > 0"),
]
