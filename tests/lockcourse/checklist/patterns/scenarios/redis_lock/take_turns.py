"""Two requests each add an item to one cart, which is stored as a single value."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

KEY = "lock:cart:42"


def add_item(worker):
    state = worker.lab.state
    items = worker.step("Load the cart", lambda: state.get("cart", ""))
    worker.step("Save the cart", lambda: state.update(cart=items + worker.name))
    return "added"


def add_in_turn(worker):
    return call_or_time_out(worker, "run_in_turn", "cart:42", lambda: add_item(worker))


def call_or_time_out(worker, function, *arguments):
    try:
        return worker.call(function, worker.redis, *arguments)
    except CodeError as error:
        timed_out = "still locked" in error.message or error.name == "LockTimeoutException"
        if timed_out and (worker.lab.crashed or worker.lab.paused):
            return "timed out"
        raise


def check(lab):
    added = {name for name, result in lab.results.items() if result == "added"}
    # Known limitation: a pause that outlasts the TTL can lose the other request's item.
    if not lab.paused:
        assert added <= set(lab.state.get("cart", "")), "An item is missing from the cart."
    if not (lab.paused or lab.crashed):
        assert len(added) == 2, "A request was dropped."
        assert not lab.redis.exists(KEY), "The lock was never released."
    assert lab.redis.ttl(KEY) != -1, "The lock never expires."
    return "Both items are in the cart."


def store_expired_tokens(lab):
    serialized = 'a:2:{s:13:"refresh_token";s:3:"old";s:10:"expires_at";i:0;}'
    as_json = '{"refresh_token": "old", "expires_at": 0}'
    lab.redis.set("tokens:42", serialized if lab.language == "laravel" else as_json)


def use_login(worker):
    def refresh(token):
        worker.effect(f"Send the {token} refresh token")
        return {"access_token": "fresh", "refresh_token": "next", "expires_in": 3600}

    return call_or_time_out(worker, "login_token", "42", refresh)


def refresh_without_lock(worker):
    if "old" in worker.redis.get("tokens:42"):
        worker.effect("Send the old refresh token")
        worker.redis.set("tokens:42", '{"refresh_token": "next"}')
    return "fresh"


def check_login(lab):
    # Known limitation: a crash or a pause before the save lets the old token be sent again.
    assert len(lab.effects) == 1 or lab.crashed or lab.paused, "The refresh token was reused."
    assert set(lab.results.values()) - {"timed out"} == {"fresh"}, "A request got no token."
    assert "next" in lab.redis.get("tokens:42"), "The new refresh token was lost."
    return "One request refreshes the tokens, and both use the result."


CASES = [
    Case(
        "two_items",
        add_in_turn,
        check,
        naive=add_item,
        symmetric=True,
        expire=lambda lab: lab.advance(31),
        timeline_steps=2,
    ),
    Case(
        "refresh",
        use_login,
        check_login,
        store_expired_tokens,
        naive=refresh_without_lock,
        variant="refresh",
        timeline_steps=2,
        symmetric=True,
        expire=lambda lab: lab.advance(31),
    ),
]
MUTANTS = [
    Mutant("python", "lock:{resource}", "lock:{id(work)}"),
    Mutant("php", "'nx', ", ""),
    Mutant("laravel", "->block(WAIT_SECONDS)", "->get()"),
    Mutant("python", "run_in_turn(redis, key, renew)", "renew()"),
    Mutant("laravel", "            if ($isExpired($tokens))", "if (true)"),
    Mutant("symfony", "!$lock->acquire()", "false"),
    Mutant("symfony", "            if ($isExpired($tokens))", "if (true)"),
]
