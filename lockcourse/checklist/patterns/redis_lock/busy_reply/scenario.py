"""Two messages arrive for one conversation, which can answer only one at a time."""

from lockcourse.checklist.code.scenario import Case, CodeError, Mutant

KEY = "lock:conversation:42"


def reply(worker):
    lab = worker.lab
    token, started = lab.redis.dump(KEY), lab.now
    worker.effect("Start the reply")
    worker.effect("Finish the reply")
    if lab.now - started < 120 and lab.redis.dump(KEY) != token:
        lab.state["lock deleted"] = True


def answer(worker):
    ran = worker.call("run_unless_busy", worker.redis, "conversation:42", lambda: reply(worker))
    return "answered" if ran else "busy"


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
    try:
        worker.call("run_unless_busy", worker.redis, "conversation:42", lambda: False)
    except CodeError:
        return "failed"


def check_failure(lab):
    assert lab.crashed or lab.results["A"] == "failed", "Failed work counted as a success."
    return "The caller gets an error."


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
MUTANTS = [
    Mutant("python", ", timeout=TTL_SECONDS", ""),
    Mutant("php", "'nx', ", ""),
    Mutant("laravel", "$lock->release()", "null"),
    Mutant("python", "is False", "is ..."),
    Mutant("php", "() === false", "() === 0"),
    Mutant("laravel", "() === false", "() === 0"),
    Mutant("symfony", "$lock->release();", ""),
]
