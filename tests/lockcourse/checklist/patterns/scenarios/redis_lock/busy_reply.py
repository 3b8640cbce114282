"""Two messages arrive for one conversation, which can answer only one at a time."""

from types import SimpleNamespace

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

KEY = "lock:conversation:42"


def reply(worker):
    lab = worker.lab
    token, started = lab.redis.dump(KEY), lab.now
    worker.effect("Start the reply")
    worker.effect("Finish the reply")
    if lab.now - started < 120 and lab.redis.dump(KEY) != token:
        lab.state["lock deleted"] = True
    return "answered"


def request(worker, work):
    """Laravel and Symfony answer "busy" with an exception."""
    try:
        return worker.call("reply", worker.redis, SimpleNamespace(reply=work), 42)
    except CodeError as error:
        if "is busy" not in error.message:
            raise


def answer(worker):
    return request(worker, lambda _: reply(worker)) or "busy"


def check_then_set(worker):
    state = worker.lab.state
    if worker.step("Is the conversation busy?", lambda: state.get("busy", False)):
        return "busy"
    worker.step("Mark it as busy", lambda: state.update(busy=True))
    reply(worker)
    worker.step("Mark it as free", lambda: state.update(busy=False))
    return "answered"


def check(lab):
    assert not lab.state.get("lock deleted"), "A request deleted another request's lock."
    assert "answered" in lab.results.values(), "Both requests were told that it is busy."
    # Known limitation: a pause that outlasts the TTL allows an overlap.
    if not (lab.paused or lab.crashed):
        assert "Start the reply" not in lab.effects[1::2], "Two replies ran concurrently."
    assert not lab.redis.exists(KEY), "The conversation stays busy."
    return "One reply runs at a time."


def report_failure(worker):
    return request(worker, lambda _: False)


def check_failure(lab):
    assert lab.crashed or lab.results["A"] is False, "Failed work counted as a success."
    return "The caller gets the work's own result."


CASES = [
    Case(
        "second_message",
        answer,
        check,
        naive=check_then_set,
        symmetric=True,
        expire=lambda lab: lab.advance(121),
        timeline_steps=2,
    ),
    Case("failure", report_failure, check_failure, workers="A"),
]
FALSE_IS_VALID = ["reply"]  # It is returned to the caller.
MUTANTS = [
    Mutant("python", ", timeout=TTL_SECONDS", ""),
    Mutant("php", "'nx', ", ""),
    Mutant("laravel", "$lock->release()", "null"),
    Mutant("laravel", "abort_unless($lock->get(),", "abort_unless($lock->get() || true,"),
    Mutant("php", "return $assistant", "return true; $assistant"),
    Mutant("symfony", "$lock->release();", ""),
]
