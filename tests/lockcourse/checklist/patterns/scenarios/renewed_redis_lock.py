"""Two workers process one video, which takes longer than the lock's TTL."""

from functools import partial
from types import SimpleNamespace

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

PARTS = 3
TTL = 600
KEY = "lock:video"
LOCK_LOST = ("LockNotOwnedError", "LockConflictedException")


class Task:
    def __init__(self, worker):
        self.worker = worker
        self.lab = worker.lab

    def is_finished(self):
        return len(set(self.lab.effects)) == PARTS

    def run_next_step(self):
        if not self.is_finished():
            part = len(set(self.lab.effects)) + 1
            self.worker.effect(f"Encode part {part} (6 minutes)")
            self.lab.advance(360)

    def unfinished_steps(self):
        """What the Celery task iterates over."""
        return [SimpleNamespace(run=self.run_next_step)] * (PARTS - len(set(self.lab.effects)))


class Job:
    def __init__(self, worker):
        self.worker = worker
        self.delay = None

    def requeue(self, seconds):
        self.worker.step("Requeue the message", lambda: setattr(self, "delay", seconds))

    def acknowledge(self):
        self.worker.step("Acknowledge the message", lambda: None)

    release = requeue  # Laravel's name


def outcome(worker):
    return "done" if Task(worker).is_finished() else "finished early"


def run(worker):
    try:
        is_finished = worker.call("run_task", worker.redis, "video", Task(worker))
    except CodeError as error:
        if "still locked" in error.message or error.name == "LockTimeoutException":
            return "timed out"
        if "was lost" in error.message or error.name in LOCK_LOST:
            return run(worker)
        raise
    return outcome(worker) if is_finished else "skipped"


def consume(worker):
    while True:
        job = Job(worker)
        try:
            worker.call("handle_job", worker.redis, "video", Task(worker), job)
        except CodeError as error:
            if error.name not in ("RecoverableMessageHandlingException", "LockConflictedException"):
                raise
            job.requeue(60)  # Messenger retries the message.
        if job.delay is None:
            return outcome(worker)
        worker.sleep(job.delay)


def without_renewal(worker):
    if worker.redis.set(KEY, worker.name, nx=True, ex=TTL):
        while not Task(worker).is_finished():
            Task(worker).run_next_step()


def check(lab):
    assert len(set(lab.effects)) == PARTS, "The video was never finished."
    assert "finished early" not in lab.results.values(), "A job ended before the video was ready."
    # Known limitation: a paused holder still finishes its current step.
    assert len(lab.effects) <= PARTS + lab.paused, "The lock expired, and a part was encoded twice."
    return "Renewal keeps the lock, so each part is encoded once."


def report_failure(worker):
    try:
        task = Task(worker)
        task.run_next_step = lambda: Task(worker).run_next_step() or False
        worker.call("run_task", worker.redis, "video", task)
    except CodeError:
        return "failed"


def check_failure(lab):
    assert lab.crashed or lab.results["A"] == "failed", "The task continued after a failed step."
    return "The caller gets an error."


case = partial(
    Case,
    check=check,
    naive=without_renewal,
    symmetric=True,
    timeline_steps=6,
    constants={"TTL_SECONDS": TTL},
    expire=lambda lab: lab.advance(TTL + 1),
)
CASES = [
    case("skip", run, variant="skip"),
    case("wait", run, variant="wait"),
    case("requeue", consume, variant="requeue"),
    Case(
        "failure",
        report_failure,
        check_failure,
        workers="A",
        variant="skip",
        constants={"TTL_SECONDS": TTL},
    ),
]
FALSE_IS_VALID = ["is_finished", "unfinished_steps"]
MUTANTS = [
    Mutant("python", "job.requeue(RETRY_SECONDS)", "job.acknowledge()"),
    Mutant("php", "redis.call('EXPIRE', KEYS[1], ARGV[2])", "1"),
    Mutant("python", "is False", "is ...", case="failure"),
    Mutant("php", "() === false", "() === 0", case="failure"),
    Mutant("laravel", "$isOurs = method_exists", "$isOurs = true; fn () => method_exists"),
    Mutant("laravel", "$job->release(RETRY_SECONDS);", ""),
    Mutant("django", "lock.reacquire()", ""),
    Mutant("symfony", "$lock->refresh();", ""),
    Mutant("python", "lock.reacquire()", ""),
]
