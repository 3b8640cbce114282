"""Several processes on one server start the same import."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def work(worker):
    running = worker.lab.state.setdefault("running", [])

    def start():
        running.append(worker)
        count = sum(not other.crashed for other in running)
        worker.lab.state["peak"] = max(count, worker.lab.state.get("peak", 0))

    worker.step("Start the import", start)
    worker.step("Finish the import", lambda: running.remove(worker))
    worker.lab.effects.append(worker.name)


class Job:
    def __init__(self, worker):
        self.worker = worker
        self.delay = None

    def requeue(self, seconds):
        self.worker.step("Requeue the message", lambda: setattr(self, "delay", seconds))

    def acknowledge(self):
        self.worker.step("Acknowledge the message", lambda: None)

    release, delete = requeue, acknowledge  # Laravel's names


def call(worker, function, *arguments):
    return worker.call(function, worker.lab.folder / "import", partial(work, worker), *arguments)


def skip(worker, slots=1):
    return "done" if call(worker, "run_if_free", slots) else "skipped"


def consume(worker):
    while True:
        job = Job(worker)
        call(worker, "handle_job", job)
        if job.delay is None:
            return "done"
        worker.sleep(job.delay)


def check(lab, slots=1):
    expected = {name for name, result in lab.results.items() if result != "skipped"}
    assert len(expected) >= slots and expected <= set(lab.effects), "An import never ran."
    assert lab.crashed or len(lab.effects) == len(expected), "An import was repeated."
    assert lab.state["peak"] <= slots, f"{lab.state['peak']} imports ran at once."
    return "The imports do not overlap."


def render(worker):
    worker.effect("Render the thumbnail")
    return "thumbnail"


def serve(worker):
    path = worker.lab.folder / "small.jpg"
    worker.call("build_if_missing", path, partial(render, worker))
    return path.read_text()


def serve_without_lock(worker):
    path = worker.lab.folder / "small.jpg"
    if not worker.step("Look for the thumbnail", path.exists):
        path.write_text(render(worker))
    return path.read_text()


def check_thumbnail(lab):
    assert set(lab.results.values()) == {"thumbnail"}, "A request got an incomplete file."
    assert lab.crashed or len(lab.effects) == 1, "Both requests render the thumbnail."
    return "The thumbnail is rendered once, and both requests get all of it."


case = partial(Case, check=check, naive=work, symmetric=True, timeline_steps=3)
CASES = [
    case("skip", skip, variant="skip"),
    case("wait", lambda worker: call(worker, "run_when_free"), variant="wait"),
    case("requeue", consume, variant="requeue"),
    case(
        "two slots",
        partial(skip, slots=2),
        check=partial(check, slots=2),
        variant="skip",
        workers="ABC",
    ),
    Case(
        "build", serve, check_thumbnail, naive=serve_without_lock, symmetric=True, variant="build"
    ),
]
MUTANTS = [
    Mutant("python", "if not os.path.exists(path):  #", "if True:  #"),
    Mutant("php", "!file_exists($path)", "true"),
    Mutant("python", "job.requeue(RETRY_SECONDS)", "job.acknowledge()"),
    Mutant("python", ".{slot}", "", case="two slots"),
    Mutant("php", "LOCK_EX", "LOCK_SH"),
]
