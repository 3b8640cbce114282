"""A shipment's events are handled out of order."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

EVENTS = {"A": ("shipped", 1), "B": ("delivered", 2)}


def setup(lab):
    lab.sql("INSERT INTO shipments (id, state, version) VALUES ('parcel-1', 'packed', 0)")


def handle(worker):
    applied = worker.call("apply_if_newer", worker.db, "parcel-1", *EVENTS[worker.name])
    return "applied" if applied else "outdated"


def receive_then_apply(worker):
    worker.step(f"receive version {EVENTS[worker.name][1]}", lambda: None)
    return handle(worker)


def check_then_update(worker):
    state, version = EVENTS[worker.name]
    if worker.sql("SELECT version FROM shipments WHERE id = 'parcel-1'")[0][0] < version:
        worker.sql(
            f"UPDATE shipments SET state = '{state}', version = {version} WHERE id = 'parcel-1'"
        )


def check(lab):
    [(state, version)] = lab.sql("SELECT state, version FROM shipments")
    assert (state, version) == EVENTS["B"], f"The delivered parcel is shown as {state}."
    assert lab.crashed or lab.results["B"] == "applied", "The newest event is called outdated."
    return "The older event changes nothing, and the parcel stays delivered."


CASES = [
    Case("first_events", handle, check, model_check=True),
    Case(
        "late_event",
        receive_then_apply,
        check,
        setup,
        naive=check_then_update,
    ),
]
MUTANTS = [
    Mutant("python", "AND version <", "AND version <>"),
    Mutant("php", "AND version <", "AND version <>", "mysql"),
    Mutant("laravel", "'version', '<'", "'version', '<>'"),
    Mutant("django", ">= version", "== version"),
    Mutant("symfony", "AND version <", "AND version <>"),
]
