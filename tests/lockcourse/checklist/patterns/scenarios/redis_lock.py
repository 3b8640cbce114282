"""Two workers build the same expensive report."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

KEY = "lock:report:7"


class Reports:
    def __init__(self, worker):
        self.worker = worker
        self.lab = worker.lab

    def is_stale(self, report_id=None):
        return self.worker.step("Is the report stale?", lambda: not self.lab.effects)

    def build(self, report_id=None):
        token, started = self.lab.redis.dump(KEY), self.lab.now
        self.worker.effect("Build the report")
        if self.lab.now - started < 60 and self.lab.redis.dump(KEY) != token:
            self.lab.state["lock deleted"] = True


class Job:
    """A message that is gone when its handler returns, unless the handler requeues it."""

    def __init__(self, worker):
        self.worker = worker
        self.delay = None

    def requeue(self, seconds):
        self.worker.step("Requeue the message", lambda: setattr(self, "delay", seconds))

    release = requeue

    def acknowledge(self):
        self.worker.step("Acknowledge the message", lambda: finished(self.worker))


def finished(worker):
    if not worker.lab.effects:
        worker.lab.state["finished early"] = True
    return "done"


def skip(worker):
    is_current = worker.call("build_report", worker.redis, Reports(worker), 7)
    return finished(worker) if is_current else "skipped"


def wait(worker):
    try:
        worker.call("build_report", worker.redis, Reports(worker), 7)
    except CodeError as error:
        timed_out = "still locked" in error.message or error.name == "LockTimeoutException"
        if timed_out and (worker.lab.crashed or worker.lab.paused):
            return "timed out"
        raise
    return finished(worker)


def handle(worker, reports, job):
    function = "handle_job" if worker.lab.language == "symfony" else "build_report"
    worker.call(function, worker.redis, reports, 7, job)


def consume(worker):
    while True:
        job = Job(worker)
        try:
            handle(worker, Reports(worker), job)
        except CodeError as error:
            if error.name != "RecoverableMessageHandlingException":
                raise
            job.requeue(15)
        if job.delay is None:
            return finished(worker)
        worker.sleep(job.delay)


def fail_to_build(worker):
    reports = Reports(worker)

    def fail(*_):
        if worker.lab.language == "django":  # The task makes the real call, which raises.
            raise RuntimeError("The build failed.")
        return False

    reports.build = fail
    try:
        handle(worker, reports, Job(worker))
    except CodeError as error:
        return error.message


def check_failure(lab):
    assert lab.crashed or "failed" in str(lab.results["A"]), "A failed build counted as a success."
    return "The job fails, so its queue can retry it."


def without_lock(worker):
    if Reports(worker).is_stale(7):
        Reports(worker).build(7)
    return "done"


def check(lab):
    builds = len(lab.effects)
    assert not lab.state.get("finished early"), "A job finished although there was no report."
    assert not lab.state.get("lock deleted"), "A worker deleted another worker's lock."
    # Known limitation: a pause that outlasts the TTL allows a second build.
    assert builds in ((1, 2) if lab.paused else (1,)), f"The report was built {builds} times."
    assert not lab.redis.exists(KEY), "The lock was never released."
    return "The report is built once."


case = partial(
    Case, check=check, naive=without_lock, symmetric=True, expire=lambda lab: lab.advance(61)
)
CASES = [
    case("skip", skip, variant="skip"),
    case("wait", wait, variant="wait"),
    case("requeue", consume, variant="requeue"),
    Case("failed build", fail_to_build, check_failure, workers="A", variant="requeue"),
]
FALSE_IS_VALID = ["is_stale"]
MUTANTS = [
    Mutant("python", ", timeout=TTL_SECONDS", ""),
    Mutant("python", "reports.is_stale(report_id)", "True"),
    Mutant("python", "job.requeue(RETRY_SECONDS)", "job.acknowledge()"),
    Mutant("php", "redis.call('GET', KEYS[1]) == ARGV[1]", "true"),
    Mutant("laravel", "$job->release(RETRY_SECONDS);", ""),
    Mutant("python", "is False", "is ...", case="failed build"),
    Mutant("php", ") === false", ") === 0", case="failed build"),
    Mutant("laravel", ") === false", ") === 0", case="failed build"),
    Mutant("django", "job.apply_async", "lambda: None"),
    Mutant("symfony", "throw new Recoverable", "return; new Recoverable"),
]
