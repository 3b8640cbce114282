"""A notebook's search, which `typical_costs.py` measures: three workers use a check-then-set lock.

It counts every schedule, and prints the verdict as JSON.
"""

import json
import math

from locklab import explore

TTL_MS, START, WITHDRAWAL = 100, 100, 30


def withdraw(me):
    """Withdraw 30 under a check-then-set lock: six commands, or one if the lock is held."""
    if me.redis.get("lock") is not None:
        return False
    me.redis.set("lock", me.name)
    me.redis.pexpire("lock", TTL_MS)
    balance = int(me.redis.get("balance"))
    me.redis.set("balance", balance - WITHDRAWAL)
    me.redis.delete("lock")
    return True


def account(lab):
    lab.redis.set("balance", START)


def balance_is_correct(lab):
    expected = START - WITHDRAWAL * sum(lab.returned.values())
    balance = int(lab.redis.get("balance"))
    return None if balance == expected else f"{balance} is left instead of {expected}"


if __name__ == "__main__":
    result = explore(
        withdraw,
        check=balance_is_correct,
        workers="ABC",
        setup=account,
        pauses=1,
        counting_s=math.inf,
        progress=lambda _: None,
    )
    print(json.dumps({"verdict": result.verdict}))
