"""The API has rejected two workers' token. Each new token revokes the previous one."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.redis.set("api-token", 's:8:"access-0";' if lab.language == "laravel" else "access-0")


def fetch(worker):
    def issue():
        worker.lab.effects.append(f"access-{len(worker.lab.effects) + 1}")
        return worker.lab.effects[-1]

    return {"access_token": worker.step("Fetch a token", issue), "expires_in": 7200}


def replace_token(worker):
    return worker.call(
        "access_token", worker.redis, "api-token", partial(fetch, worker), "access-0"
    )


def always_fetch(worker):
    token = fetch(worker)["access_token"]
    worker.redis.set("api-token", token, ex=7200)
    return token


def check(lab):
    count = len(lab.effects)
    assert count in ((1, 2) if lab.crashed else (1,)), f"The provider issued {count} tokens."
    assert set(lab.results.values()) == {lab.effects[-1]}, "A worker uses a revoked token."
    return "One token is fetched, and both workers use it."


CASES = [
    Case(
        "rejected",
        replace_token,
        check,
        setup,
        naive=always_fetch,
        symmetric=True,
        timeline_steps=3,
    )
]
MUTANTS = [
    Mutant("python", "if token in (None, rejected):", "if True:"),
    Mutant("php", " || $token === $rejected", ""),
    Mutant("laravel", "$usableToken() ?? $fetchToken()", "$fetchToken()"),
    Mutant("symfony", "$usableToken() ?? ", ""),
]
