"""Two workers announce the same event in a chat channel."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

POST = "Post the message"


def notify(worker, send):
    text = ["Order 42 has arrived."] if worker.lab.language == "laravel" else []
    return worker.call("notify_once", worker.redis, "order-42", *text, send)


def announce(worker):
    def send():
        worker.effect(POST)
        return True

    return "sent" if notify(worker, send) else "skipped"


def check_then_post(worker):
    if worker.redis.get("notified:order-42"):
        return "skipped"
    worker.effect(POST)
    worker.redis.set("notified:order-42", 1, ex=86400)
    return "sent"


def check(lab):
    posts = len(lab.effects)
    # Known limitation: a crash loses the message.
    assert posts in ((0, 1) if lab.crashed else (1,)), f"The message is posted {posts} times."
    assert all(lab.redis.ttl(key) > 0 for key in lab.redis.keys("*")), "A key never expires."
    return "The message is posted once."


def report_failure(worker):
    try:
        notify(worker, lambda: False)
    except CodeError:
        return "failed"


def check_failure(lab):
    assert lab.crashed or lab.results["A"] == "failed", "An HTTP 500 counted as sent."
    return "The caller gets an error."


CASES = [
    Case("one_event", announce, check, naive=check_then_post, symmetric=True),
    Case("failure", report_failure, check_failure, workers="A"),
]
MUTANTS = [
    Mutant("python", "nx=True, ", ""),
    Mutant("php", "'nx', ", ""),
    Mutant("laravel", "    return true;", "$marker->release(); return true;"),
    Mutant("python", "call_or_raise(send", "(lambda f, *values: f(*values))(send", case="failure"),
    Mutant("php", "callOrThrow($send", "call_user_func($send", case="failure"),
    Mutant("laravel", "->throw();", ";", case="failure"),
]
