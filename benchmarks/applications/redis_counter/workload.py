"""Checks one way to increment a counter. Usage: python workload.py TOOL VARIANT PORT"""

import json
import sys
import time

import redis

TOOL, VARIANT, PORT = sys.argv[1:]
INCREMENTS, TIME_LIMIT_S = 2, 30


def get_then_set(client):
    client.set("n", int(client.get("n") or 0) + 1)


def incr(client):
    client.incr("n")


def watch(client):
    def attempt(pipeline):
        value = int(pipeline.get("n") or 0)
        pipeline.multi()
        pipeline.set("n", value + 1)

    client.transaction(attempt, "n")


INCREMENT = {"get_then_set": get_then_set, "incr": incr, "watch": watch}[VARIANT]


def work(client):
    for _ in range(INCREMENTS):
        INCREMENT(client)


def is_correct(client):
    return int(client.get("n")) == 2 * INCREMENTS


def on_server(function):
    with redis.Redis("127.0.0.1", int(PORT)) as client:
        return function(client)


def with_locklab():
    from locklab import explore

    def check(lab):
        return None if is_correct(lab.redis) else "an increment was lost"

    started = time.process_time()
    result = explore(lambda me: work(me.redis), check=check, first=True, seconds_max=TIME_LIMIT_S)
    return {
        "search_s": time.process_time() - started,
        "holds": {"holds within bounds": True, "violated": False}.get(result.verdict),
        "schedules": result.schedules,
        "timed_out": result.verdict == "gave up",
    }


def with_frontrun():
    from frontrun import explore

    started, deadline = time.process_time(), time.monotonic() + TIME_LIMIT_S
    result = explore(
        setup=lambda: on_server(lambda client: client.delete("n")),
        workers=[lambda _: on_server(work)] * 2,
        invariant=lambda _: on_server(is_correct),
        preemption_bound=None,
        reproduce_on_failure=1,  # as many confirmations as Lock Lab
        total_timeout=TIME_LIMIT_S,
    )
    return {
        "search_s": time.process_time() - started,
        "holds": result.property_holds,
        "executions": result.num_explored,
        "timed_out": time.monotonic() >= deadline,
    }


print(json.dumps({"locklab": with_locklab, "frontrun": with_frontrun}[TOOL]()))
