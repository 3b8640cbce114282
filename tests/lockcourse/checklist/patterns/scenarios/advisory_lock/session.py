"""Two requests of one user each add a value to the session, and save all of it."""

from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

VALUES = {"A": "cart", "B": "notice"}


def handle_request(worker):
    state = worker.lab.state
    session = worker.step("Load the session", lambda: state.get("session", []))
    session = sorted({*session, VALUES[worker.name]})
    worker.step(f"Save the session: {', '.join(session)}", lambda: state.update(session=session))


def with_lock(worker):
    worker.call("with_session_lock", worker.db, "abc", partial(handle_request, worker))


def check(lab):
    for value in VALUES.values():
        assert value in lab.state["session"], f"The {value} is missing from the session."
    return "The session holds both values."


CASES = [Case("two requests", with_lock, check, naive=handle_request, symmetric=True)]
MUTANTS = [
    Mutant("python", "pg_try_advisory_lock(", "pg_try_advisory_xact_lock("),
    Mutant("php", "!$acquire->fetchColumn()", "false"),
]
