"""Simulate a conventional stress test, to show which bugs it misses.

Workers start at random times, but there are no pauses or injected faults and no lease expires.
"""

from __future__ import annotations

import random
from typing import Any

from locklab.engine.invariants.checks import Check
from locklab.engine.model import schedule as moves
from locklab.engine.model.lazy import MemoTable
from locklab.engine.program import Program, Setup
from locklab.engine.replay import executing
from locklab.engine.search.state_space import MONITOR_STATE, VIOLATED, State, StateSpace

COMMAND_MS = 1.0  # mean latency of a command
START_WINDOW_MS = 10.0  # every worker starts within this time
COMMANDS_MAX = 20  # per worker; ample for acquiring and releasing a lock once


def stress_test(
    worker: Any,
    *,
    check: Check,
    runs: int = 10_000,
    seed: int = 1,
    workers: str = "AB",
    setup: Setup | None = None,
) -> str:
    """Run random schedules and report how many violate the invariant.

    As on an idle test machine, the only delay between a worker's commands is their latency.
    """
    rng, program = random.Random(seed), Program(worker, workers, setup, check)
    with executing(program, faults=()) as execution:
        space = execution.space
        successors = MemoTable[tuple[State, str], State](lambda key: _advance(space, *key))
        failures = 0
        for _ in range(runs):
            state = space.start
            for worker_name in _random_schedule(rng, workers):
                state = successors[state, worker_name]
            failures += (
                state[MONITOR_STATE] == VIOLATED
                or program.checks.final_violation(space, state) is not None
            )
    return f"{runs:,} random runs: {failures or 'none'} failed."


def _random_schedule(rng: random.Random, workers: str) -> list[str]:
    """Interleave the workers using uniform start times and exponential command latencies."""
    send_times = []
    for worker_name in workers:
        at_ms = rng.uniform(0, START_WINDOW_MS)
        for _ in range(COMMANDS_MAX):
            send_times.append((at_ms, worker_name))
            at_ms += rng.expovariate(1 / COMMAND_MS)
    return [worker_name for _, worker_name in sorted(send_times)]


def _advance(space: StateSpace, state: State, worker_name: str) -> State:
    """Run a worker's next command. Return the state unchanged if it has ended or is blocked."""
    for move, successor in space.successors(state):
        if move.kind == moves.RUN and move.worker == worker_name:
            return successor
    return state
