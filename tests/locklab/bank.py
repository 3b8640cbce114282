"""The bank account that many tests use as their example.

A worker must return a true value if, and only if, it withdrew money.
"""

from locklab.engine.runtime.handles import Lab

START, WITHDRAWAL = 100, 30


def account(lab: Lab) -> None:
    """Set up an account with a balance of 100."""
    lab.redis.set("balance", START)


def money_is_right(lab: Lab) -> str | None:
    """The final balance is 100, minus 30 for each successful withdrawal."""
    withdrawals = sum(bool(result) for result in lab.returned.values())
    expected, balance = START - WITHDRAWAL * withdrawals, int(str(lab.redis.get("balance")))
    if balance == expected:
        return None
    noun, each = ("worker", "") if withdrawals == 1 else ("workers", " each")
    return (
        f"{withdrawals} {noun} took {WITHDRAWAL}{each}, and {balance} is left instead of {expected}"
    )
