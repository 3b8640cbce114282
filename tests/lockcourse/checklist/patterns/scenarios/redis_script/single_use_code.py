"""Two requests log in with the same single-use token or code."""

from functools import partial
from hashlib import sha256

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

TOKEN_KEY, CODE_KEY = f"token:{sha256(b'secret').hexdigest()}", "code:7"


def use_token(worker):
    return "accepted" if worker.call("consume_token", worker.redis, "secret") else "refused"


def use_code(worker, code="123456"):
    return "accepted" if worker.call("consume_code", worker.redis, "7", code) else "refused"


def store_and_use_token(worker):
    worker.call("store_token", worker.redis, "secret", "7")
    return use_token(worker)


def store_mistype_and_use_code(worker):
    worker.call("store_code", worker.redis, "7", "123456")
    return "accepted a wrong code" if use_code(worker, "654321") == "accepted" else use_code(worker)


def read_then_delete(worker, key):
    if worker.redis.get(key) is None:
        return "refused"
    worker.redis.delete(key)
    return "accepted"


def check(lab):
    logins = list(lab.results.values()).count("accepted")
    assert logins <= 1, f"The code was accepted {logins} times."
    # Known limitation: the code is spent even if the reply is lost. redis-py hides that loss by
    # resending the command, so for Python only the round trips show that a code is accepted.
    assert logins == 1 or lab.crashed or lab.language == "python", "Nobody was let in."
    assert not lab.redis.keys("*"), "The code can still be used."
    return "One request is accepted, and the other is refused."


def check_round_trip(lab):
    assert lab.results == {"A": "accepted"}, f"A new code was {lab.results['A']}."
    return "A stored code is accepted."


def race(variant, worker, key, value):
    naive = partial(read_then_delete, key=key)

    def setup(lab):
        lab.redis.set(key, value)

    return Case(variant, worker, check, setup, naive=naive, symmetric=True, variant=variant)


round_trip = partial(Case, check=check_round_trip, workers="A")
CASES = [
    race("token", use_token, TOKEN_KEY, "7"),
    race("typed", use_code, CODE_KEY, "123456"),
    round_trip("new_token", store_and_use_token, variant="token"),
    round_trip("new_code", store_mistype_and_use_code, variant="typed"),
]
MUTANTS = [
    Mutant("python", "redis.getdel(", "redis.get("),
    Mutant("php", "'GETDEL'", "'GET'"),
    Mutant("php", "~= ARGV[1]", "== false", case="new_code"),
]
