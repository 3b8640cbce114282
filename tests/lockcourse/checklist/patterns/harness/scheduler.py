"""Run workers one step at a time, in the order that a schedule prescribes."""

import itertools
import time
from dataclasses import dataclass

from tests.lockcourse.checklist.patterns.harness.worker import Worker

MAX_STEPS = 1000
HANG_SECONDS = 30


@dataclass(frozen=True)
class Schedule:
    """The first worker in `order` takes `steps` steps. What happens next depends on `then`.

    switch     the others run until they finish or wait, or for `other_steps` steps each
    alternate  all workers take turns
    pause      leases expire, and then as for `switch`
    crash      it crashes, the others run, leases expire, and it is retried
    late crash the others run until they finish or wait, and then as for `crash`
    """

    order: str = "AB"
    steps: int = MAX_STEPS
    then: str = "switch"
    other_steps: int = MAX_STEPS


class Scheduler:
    def __init__(self, lab):
        self.lab = lab
        self.workers = []
        self.in_progress = {}
        #: Whether the schedule interrupted the first worker, and any of the others.
        self.interrupted = self.interrupted_other = False

    def start(self, name, function):
        worker = Worker(name, self.lab, self.lab.runtime(name), function)
        self.workers.append(worker)
        self._settle(worker)
        return worker

    def _settle(self, worker):
        """Wait until the worker reaches its next step, or the server says that it is blocked."""
        deadline = time.monotonic() + HANG_SECONDS
        while not worker.stopped.wait(0.002 if self._may_be_blocked(worker) else 0.1):
            if self.lab.db and self.lab.db.is_waiting(worker.runtime.session):
                return False
            if time.monotonic() > deadline:
                raise TimeoutError(f"A worker hangs in {worker.current}")
        if worker.busy_at is None and worker in self.in_progress:
            self.lab.trace.append(self.in_progress.pop(worker))
            self.lab.progress += 1
        if worker.error:
            raise worker.error
        return worker.busy_at is None

    def _may_be_blocked(self, worker):
        """This only decides how often to ask the server, which costs more than most steps."""
        has_rival = any(not other.done for other in self.workers if other is not worker)
        return has_rival and worker in self.in_progress and worker.current[1] == "sql"

    def _settle_deadlock(self, worker):
        """If every worker is blocked, let the server choose a victim, and settle this one again.

        MySQL detects deadlocks in a background thread, so the statement that closes the cycle is
        briefly reported as waiting, even if it is about to fail.
        """
        active = [each for each in self.workers if not each.done]
        if len(active) < 2 or any(each not in self.in_progress for each in active):
            return False
        deadline = time.monotonic() + HANG_SECONDS
        while self.lab.db and all(self.lab.db.is_waiting(each.runtime.session) for each in active):
            if time.monotonic() > deadline:
                raise TimeoutError("Every worker is waiting for a lock")
            time.sleep(0.002)
        return self._settle(worker)

    def _settle_waiters(self):
        for worker in list(self.in_progress):
            self._settle(worker)

    def _can_run(self, worker):
        if worker.busy_at is not None:
            return not worker.done and worker.busy_at != self.lab.progress
        return not worker.done and worker not in self.in_progress

    def step(self, worker):
        if len(self.lab.trace) > MAX_STEPS:
            raise TimeoutError(f"The workers did not finish within {MAX_STEPS} steps")
        is_new = worker not in self.in_progress
        step = self.in_progress[worker] = worker.current
        worker.resume()
        if self._settle(worker) or self._settle_deadlock(worker):
            self._settle_waiters()
        elif is_new:
            self.lab.trace.append([worker.name, "wait", step[2], "waits for a lock"])

    def advance(self, worker, steps=MAX_STEPS):
        """Take up to `steps` steps. Return False if the worker finishes, waits or sleeps first."""
        for _ in range(steps):
            if not self._can_run(worker):
                return False
            sleeps = worker.current[1] == "sleep"
            self.step(worker)
            if sleeps and steps == MAX_STEPS:
                return False
        return self._can_run(worker)

    def finish(self, steps=MAX_STEPS):
        deadline = time.monotonic() + HANG_SECONDS
        while active := [worker for worker in self.workers if not worker.done]:
            if any(map(self._can_run, active)):
                for worker in active:
                    self.advance(worker, steps)
            elif busy := [worker for worker in active if worker.busy_at is not None]:
                self.step(busy[0])  # its wait times out
            elif time.monotonic() > deadline:
                raise TimeoutError("Every worker is waiting for a lock")
            else:
                self._settle_waiters()  # the server is about to detect a deadlock
        self._settle_waiters()

    def crash(self, worker):
        worker.crashed = True
        self.in_progress.pop(worker, None)
        worker.resume()
        worker.thread.join(HANG_SECONDS)
        worker.runtime.disconnect()
        while self.lab.db and self.lab.db.is_connected(worker.runtime.session):
            time.sleep(0.001)
        self.lab.progress += 1

    def _expire(self, case):
        if case.expire:
            case.expire(self.lab)
            self.lab.trace.append(["", "time", "Time passes", None])

    def run(self, case, function, schedule):
        first, *others = [self.start(name, function) for name in schedule.order]
        self.interrupted = self.advance(first, schedule.steps)
        then = schedule.then if self.interrupted else "switch"
        if then == "pause" and not first.runtime.in_transaction():
            # `expire` may update rows, so it cannot run while the worker holds row locks.
            self.lab.paused = True
            self._expire(case)
        if then not in ("alternate", "crash"):
            for other in others:
                self.interrupted_other |= self.advance(other, schedule.other_steps)
        if then.endswith("crash"):
            self.lab.crashed = True
            self.lab.trace.append([first.name, "crash", "crashes", None])
            self.crash(first)
            self._settle_waiters()
            self.finish()
            self._expire(case)
            self.lab.trace.append([first.name, "retry", "is retried", None])
            self.start(first.name, function)
        self.finish(1 if then == "alternate" else MAX_STEPS)
        if case.finish:
            self.start("Z", case.finish)
            self.finish()

    def abort(self):
        """End all workers. Ending the ones that hold locks unblocks the rest."""
        remaining = {worker.name: worker for worker in self.workers}
        deadline = time.monotonic() + HANG_SECONDS
        while remaining and time.monotonic() < deadline:
            for worker in list(remaining.values()):
                if worker.stopped.wait(0.01):
                    self.crash(remaining.pop(worker.name))


def sweep(lab, function, kinds, thorough=False):
    """Interrupt each worker at each step. If `thorough`, interrupt the others at each step too."""
    names = lab.case.workers
    orders = [names[index:] + names[:index] for index in range(len(names))]
    # The other orders of a symmetric case mirror the first. One sweep checks that anyway.
    if lab.case.symmetric and not (thorough and lab.language == "python"):
        orders = orders[:1]
    too_late = set()  # An order and a step at which its first worker is no longer interrupted.
    for then, order in itertools.product(kinds, orders):
        twice = then == "pause" or (thorough and then in ("switch", "late crash"))
        for steps in itertools.count(1):
            if (order, steps) in too_late and not twice:
                break  # An earlier kind has already made this run.
            for other_steps in itertools.count(1) if twice else [MAX_STEPS]:
                run = lab.run(function, Schedule(order, steps, then, other_steps))
                prefix = lab.trace[: steps + other_steps]
                slept = any(name != order[0] and kind == "sleep" for name, kind, *_ in prefix)
                if slept or not (run.interrupted and run.interrupted_other):
                    break
            if not run.interrupted:
                too_late.add((order, steps))
                break
