"""Predictions for chapter 07, Timeouts and idempotency."""

from redis import RedisError

from lockcourse.questions import Choice, Question
from locklab.engine.explore import explore
from locklab.engine.replay import replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.stores import ServiceTimeout, service


def _provider(lab: Lab) -> None:
    lab.shared.provider = service(lookup=True)


def _charged_at_most_once(lab: Lab) -> str | None:
    return "the card was charged twice" if len(lab.shared.provider.done()) > 1 else None


def _charge_with_lookup(me: Me) -> None:
    try:
        me.shared.provider.send("charge 30", key="order-42")
    except ServiceTimeout:
        if me.shared.provider.find("order-42") is None:
            me.shared.provider.send("charge 30", key="order-42")


def _cause_of_double_charge() -> str:
    for cause, faults, pauses in (("expiry", "", 1), ("reply", "?", 0), ("delay", "~^", 0)):
        result = explore(
            _charge_with_lookup,
            workers="A",
            setup=_provider,
            check=_charged_at_most_once,
            faults=faults,
            pauses=pauses,
        )
        if result.counterexample is not None:
            return cause
    return "none"


def _acquire_or_resend(me: Me) -> bool:
    token = me.token()
    try:
        return bool(me.redis.set("lock:order:42", token, nx=True, ex=10))
    except RedisError:
        return bool(me.redis.set("lock:order:42", token, nx=True, ex=10))


def _who_acquires() -> str:
    results: dict[str, object] = {}
    replay(_acquire_or_resend, "A? A B", check=lambda lab: results.update(lab.returned))
    return next((worker for worker in "AB" if results[worker]), "nobody")


QUESTIONS = {
    "07-lookup": Question(
        "A retries only if the provider reports no charge. Can the card still be charged twice?",
        [
            Choice(
                "reply",
                "Yes, if the first reply is lost",
                "In that case the lookup finds the charge, so A does not retry.",
            ),
            Choice(
                "delay",
                "Yes, if the first request is slow",
                "The lookup can overtake the first request. It finds nothing, A retries, "
                "and the provider eventually processes both requests.",
            ),
            Choice(
                "none",
                "No, the provider knows what it has charged",
                "The provider knows what it has charged so far. "
                "It cannot report a request that is still on its way.",
            ),
        ],
        _cause_of_double_charge,
    ),
    "07-acquire": Question(
        "The lock is free. A's reply is lost, and A sends SET NX again. Then B tries. "
        "Who works on the order?",
        [
            Choice(
                "A",
                "A, because the lock contains its token",
                "NX only checks whether the key exists. It does not compare the tokens.",
            ),
            Choice(
                "B",
                "B, because A's attempt failed",
                "Only the reply was lost. Redis created the key, so B finds the lock busy.",
            ),
            Choice(
                "nobody",
                "Neither of them",
                "A's first SET created the key, so both A's retry and B find the lock busy.",
            ),
        ],
        _who_acquires,
    ),
}
