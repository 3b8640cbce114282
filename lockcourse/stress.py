"""A conventional stress test in virtual time, to compare with the exhaustive search."""

import random

from locklab.engine.invariants.checks import Check
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.schedule import RUN, Move
from locklab.engine.program import Program, Setup
from locklab.engine.replay import Execution, executing
from locklab.engine.search.reply_tree import Worker
from locklab.engine.search.state_space import PASS_TIME, State, StateSpace

MAX_STEPS = 200


def stress_test(
    worker: Worker, *, setup: Setup, check: Check, runs: int, mean_delay_ms: float, seed: int = 1
) -> int:
    """Run two workers with a random delay before each command, and count the failed runs.

    Delays are exponentially distributed. They decide the sequence of commands and expiries; a
    worker that reads its clock sees it advance only from one deadline to the next.
    """
    if runs < 1 or not mean_delay_ms > 0:
        raise LabkitError("stress_test: runs and mean_delay_ms must both be greater than 0.")
    rng = random.Random(seed)
    program = Program(worker, None, setup, check)
    with executing(program, ()) as start:
        failed: dict[tuple[Move, ...], bool] = {}
        failures = 0
        for _ in range(runs):
            schedule = _random_schedule(start.space, rng, mean_delay_ms)
            if schedule not in failed:  # the same schedule always has the same result
                execution = Execution(program, start.space)
                for move in schedule:
                    execution.make(move)
                failed[schedule] = execution.trace().broken is not None
            failures += failed[schedule]
    return failures


def _random_schedule(space: StateSpace, rng: random.Random, mean_ms: float) -> tuple[Move, ...]:
    """Simulate one run, always taking the command or deadline that is due first."""
    state: State = space.start
    schedule: list[Move] = []
    due: dict[tuple[Move, int | None], float] = {}
    now_ms, virtual_ms = 0.0, 0
    while len(schedule) < MAX_STEPS:
        successors = dict(space.successors(state))
        delays: dict[tuple[Move, int | None], float] = {
            (move, None): rng.expovariate(1 / mean_ms) for move in successors if move.kind == RUN
        }
        if PASS_TIME in successors and (deadline := space.deadline(state)) is not None:
            delays[PASS_TIME, deadline] = deadline - virtual_ms
        due = {event: due.get(event, now_ms + delay) for event, delay in delays.items()}
        if not due:
            return tuple(schedule)
        move, deadline = min(due, key=due.__getitem__)
        now_ms, virtual_ms = due.pop((move, deadline)), deadline or virtual_ms
        schedule.append(move)
        state = successors[move]
    raise LabkitError(f"stress_test: a run did not end in {MAX_STEPS} steps. Limit the retries.")
