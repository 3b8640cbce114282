"""Compares the speed of `explore` with a special-purpose model and with a stress test.

    python benchmarks/exploration.py
    python benchmarks/exploration.py explore ABCD 1   # one measurement: program, workers, pauses

The workload is a bank account protected by a check-then-set lock. `explore` runs the real worker
through redis-py and a simulated Redis. The baseline models the same program with tuples and counts
its schedules by memoized recursion. Both must give the same counts. `explore` also merges
equivalent states, finds the shortest counterexample and replays it; the model only counts.

A second workload has three workers that poll for the lock. Finally, a stress test runs three
threads against a real Redis until an update is lost or 20 s have passed.

Each measurement runs in a new process, and the programs alternate, so none benefits from another's
caches. Only the ratios are comparable between machines.
"""

import itertools
import json
import math
import resource
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TTL_MS, START, WITHDRAWAL = 100, 100, 30
RUNS = 5
#: (workers, pauses) -> schedules, as both programs count them.
EXPECTED_SCHEDULES = {
    ("ABC", 1): 42_491_574,
    ("ABCD", 1): 3_422_351_591_712,
}
LIMIT_S, STRESS_S = 120, 20  # for each run of `explore`, and of the stress test


# -- the program, for `explore` --------------------------------------------------------------------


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


def withdraw_with_lease(me):
    """Withdraw under SET NX PX, which fails only if a pause outlasts the lease."""
    if not me.redis.set("lock", me.name, nx=True, px=TTL_MS):
        return False
    balance = int(me.redis.get("balance"))
    me.redis.set("balance", balance - WITHDRAWAL)
    me.redis.delete("lock")
    return True


def poll(me):
    """Retry the lock for up to 2 s. It is never released, but expires after one second."""
    end = time.monotonic() + 2
    while not me.redis.set("lock", me.name, nx=True, px=1000):
        if time.monotonic() > end:
            return False
        me.sleep(0.05)
    balance = int(me.redis.get("balance"))
    me.work(0.3)
    me.redis.set("balance", balance - WITHDRAWAL)
    return True


def account(lab):
    lab.redis.set("balance", START)


def balance_is_correct(lab):
    expected = START - WITHDRAWAL * sum(lab.returned.values())
    balance = int(lab.redis.get("balance"))
    return None if balance == expected else f"{balance} is left instead of {expected}"


def explore_with_locklab(
    workers: str, pauses: int, worker=withdraw, counting_s: float = math.inf
) -> dict[str, int | str]:
    from locklab import explore

    result = explore(
        worker,
        check=balance_is_correct,
        workers=workers,
        pauses=pauses,
        setup=account,
        seconds_max=LIMIT_S,
        counting_s=counting_s,
        progress=lambda _: None,
    )
    return {
        "verdict": result.verdict,
        "schedules": result.schedules,
        "violating": result.violating,
        "states": result.states,
        "stopped": result.stopped,
    }


# -- the program, as a special-purpose model -------------------------------------------------------

Replies = tuple  # a worker's replies so far; their number is its program counter
Key = tuple  # (value, last ms before expiry or None)


def command(name: str, replies: Replies) -> tuple | None:
    """Return a worker's next command, or None if it has finished."""
    if replies and replies[0] is not None:
        return None  # it found the lock taken
    match len(replies):
        case 0:
            return "GET", "lock"
        case 1:
            return "SET", "lock", name
        case 2:
            return "PEXPIRE", "lock", TTL_MS
        case 3:
            return "GET", "balance"
        case 4:
            return "SET", "balance", replies[3] - WITHDRAWAL
        case 5:
            return "DEL", "lock"
    return None


def execute(store: dict[str, Key], now_ms: int, argv: tuple) -> object:
    """Apply a command to `store` and return the reply."""
    verb, key = argv[:2]
    match verb:
        case "GET":
            return store[key][0] if key in store else None
        case "SET":
            store[key] = (argv[2], None)
            return "OK"
        case "PEXPIRE":
            if key not in store:
                return 0
            store[key] = (store[key][0], now_ms + argv[2])
            return 1
        case "DEL":
            return 0 if store.pop(key, None) is None else 1


class Model:
    """Counts schedules: `count(state)` returns (total, violating) from that state.

    A state consists of the time, the store, the remaining pauses and each worker's replies.
    """

    def __init__(self, names: str, pauses: int) -> None:
        self.names = names
        store = {"balance": (START, None)}
        self.start = (0, frozenset(store.items()), pauses, ((),) * len(names))
        self.counts: dict[tuple, tuple[int, int]] = {}

    def count(self, state: tuple) -> tuple[int, int]:
        counts = self.counts.get(state)
        if counts is None:
            schedules = violating = 0
            for after in self.successors(state):
                sub_schedules, sub_violating = self.count(after)
                schedules += sub_schedules
                violating += sub_violating
            counts = (schedules, violating) if schedules else (1, self.is_violation(state))
            self.counts[state] = counts
        return counts

    def successors(self, state: tuple) -> Iterator[tuple]:
        now_ms, contents, pauses, workers = state
        can_run = False
        for index, replies in enumerate(workers):
            argv = command(self.names[index], replies)
            if argv is not None:
                can_run = True
                store = dict(contents)
                received = (*replies, execute(store, now_ms, argv))
                after = (*workers[:index], received, *workers[index + 1 :])
                yield now_ms, frozenset(store.items()), pauses, after
        ends = [last for _, (_, last) in contents if last is not None]
        if can_run and pauses and ends:
            now_ms = min(ends) + 1
            unexpired = frozenset(
                item for item in contents if item[1][1] is None or item[1][1] >= now_ms
            )
            yield now_ms, unexpired, pauses - 1, workers

    def is_violation(self, state: tuple) -> bool:
        _, contents, _, workers = state
        withdrawals = sum(len(replies) == 6 for replies in workers)
        return dict(contents)["balance"][0] != START - WITHDRAWAL * withdrawals


def explore_with_model(workers: str, pauses: int) -> dict[str, int]:
    model = Model(workers, pauses)
    schedules, violating = model.count(model.start)
    return {
        "schedules": schedules,
        "violating": violating,
        "states": len(model.counts),
        "stopped": "",
    }


# -- the program, on a real server -----------------------------------------------------------------


def stress(workers: str, worker) -> dict[str, int]:
    """Race the workers repeatedly; report the first run that lost an update, or 0 if none did."""
    from locklab.servers import running
    from tests.locklab.servers.stress import race

    end = time.monotonic() + STRESS_S
    with running() as server, server.client() as client:
        for run in itertools.count(1):
            ended = race(server, worker, workers, setup=account).ended.values()
            expected = START - WITHDRAWAL * sum(outcome.value is True for outcome in ended)
            if int(client.get("balance")) != expected:
                return {"violating": run}
            if time.monotonic() > end:
                return {"violating": 0}


# -- measuring -------------------------------------------------------------------------------------

PROGRAMS = {
    "explore": explore_with_locklab,
    "model": explore_with_model,
    "polling": lambda workers, pauses: explore_with_locklab(workers, pauses, poll),
}
#: The locks on which the search is compared with a stress test.
LOCKS = {"check, then set": withdraw, "expiring lease": withdraw_with_lease}
for lock, function in LOCKS.items():
    PROGRAMS |= {
        f"first: {lock}": partial(explore_with_locklab, worker=function, counting_s=0),
        f"all: {lock}": partial(explore_with_locklab, worker=function),
        f"stress: {lock}": lambda workers, _, function=function: stress(workers, function),
    }


def measure(program: str, workers: str, pauses: int) -> dict:
    """Run one program in a subprocess, and return its counts, timings and peak memory in MB."""
    command = [sys.executable, __file__, program, workers, str(pauses)]
    process = subprocess.run(command, stdout=subprocess.PIPE, check=True, text=True)
    return json.loads(process.stdout)


def measure_in_process(program: str, workers: str, pauses: int) -> dict:
    if program != "model":
        explore_with_locklab("A", 0)  # loads redis-py and fakeredis; a notebook does so once
    started, began = time.process_time(), time.perf_counter()
    result = PROGRAMS[program](workers, pauses)
    cpu_s, seconds = time.process_time() - started, time.perf_counter() - began
    peak_mb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    return result | {"cpu_s": cpu_s, "seconds": seconds, "peak_mb": peak_mb}


def compare(workers: str, pauses: int, programs: Sequence[str], runs: int = RUNS) -> None:
    """Run the programs alternately; print their medians and CPU time relative to the last one."""
    rounds = [[measure(program, workers, pauses) for program in programs] for _ in range(runs)]
    print(f"{workers}, {pauses} pause, {runs} alternating runs")
    for index, program in enumerate(programs):
        samples = [results[index] for results in rounds]
        if program in ("explore", "model"):
            assert {sample["schedules"] for sample in samples} == {
                EXPECTED_SCHEDULES[workers, pauses]
            }
            assert {sample["violating"] for sample in samples} == {rounds[0][-1]["violating"]}
        assert not any(sample["stopped"] for sample in samples)
        ratios = [results[index]["cpu_s"] / results[-1]["cpu_s"] for results in rounds]
        print(
            f"  {program:8} {samples[0]['schedules']:>17,} schedules"
            f" {samples[0]['states']:>8,} states"
            f" {statistics.median(sample['cpu_s'] for sample in samples):6.2f} s of CPU"
            f" {statistics.median(sample['peak_mb'] for sample in samples):5.0f} MB"
            f"  ratio {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})",
            flush=True,
        )


def compare_with_stress_test() -> None:
    """Print the wall-clock time to the first violation, and to the end of the search."""
    print("ABC, 1 pause: seconds until the first lost update")
    for lock in LOCKS:
        first, complete, stressed = (
            measure(f"{how}: {lock}", "ABC", 1) for how in ("first", "all", "stress")
        )
        assert first["violating"] or complete["violating"]
        detected = f"in run {stressed['violating']:,}" if stressed["violating"] else "never"
        print(
            f"  {lock:17}  explore {first['seconds']:5.2f} (all counted: {complete['seconds']:.2f})"
            f"   stress test {stressed['seconds']:5.2f}, {detected}",
            flush=True,
        )


def main() -> None:
    compare("ABC", 1, ["explore", "polling", "model"])
    compare("ABCD", 1, ["explore", "model"], runs=3)
    compare_with_stress_test()


if __name__ == "__main__":
    if len(sys.argv) > 1:
        sys.path.insert(0, str(ROOT))
        print(json.dumps(measure_in_process(sys.argv[1], sys.argv[2], int(sys.argv[3]))))
    else:
        main()
