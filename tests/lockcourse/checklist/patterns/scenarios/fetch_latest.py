"""A subscription is cancelled while an earlier event is being handled."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def setup(lab):
    lab.sql("INSERT INTO remote_objects (id, state, saved_fetch) VALUES ('sub_1', 'trial', 1)")


def receive_event(worker):
    """Return the provider's API. B's event is caused by a cancellation."""
    state = worker.lab.state
    if worker.name == "B":
        worker.step("the customer cancels", lambda: state.update(sub_1="cancelled"))
    return lambda key: worker.step(f"fetch {key}", lambda: state.get(key, "active"))


def handle(worker):
    saved = worker.call("fetch_latest", worker.db, "sub_1", receive_event(worker))
    return "saved" if saved else "discarded"


def fetch_then_save(worker):
    state = receive_event(worker)("sub_1")
    worker.sql(f"UPDATE remote_objects SET state = '{state}' WHERE id = 'sub_1'")


def check(lab):
    state = lab.value("SELECT state FROM remote_objects")
    assert state == "cancelled", f"The cancelled subscription is stored as {state}."
    return "The delayed reply is discarded, and the subscription stays cancelled."


CASES = [
    Case("first_events", handle, check),
    Case(
        "delayed_reply",
        handle,
        check,
        setup,
        naive=fetch_then_save,
        timeline_steps=5,
    ),
]
MUTANTS = [
    Mutant("python", "saved_fetch <", "saved_fetch <>"),
    Mutant("php", "started_fetch + 1", "started_fetch"),
    Mutant("laravel", "'saved_fetch', '<'", "'saved_fetch', '<>'"),
    Mutant("django", ">= sequence", "== sequence"),
]
