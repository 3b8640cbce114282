"""Two requests each make a different address the default."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

ADDRESSES = {"A": 2, "B": 3}


def setup(lab):
    lab.sql("INSERT INTO users (id) VALUES (1)")
    lab.sql(
        "INSERT INTO addresses (id, user_id, is_default)"
        " VALUES (1, 1, TRUE), (2, 1, FALSE), (3, 1, FALSE)"
    )


def switch(worker):
    return "saved" if worker.call("make_default", worker.db, 1, ADDRESSES[worker.name]) else "gone"


def clear_then_set(worker):
    worker.sql("UPDATE addresses SET is_default = FALSE WHERE user_id = 1 AND is_default = TRUE")
    worker.sql(f"UPDATE addresses SET is_default = TRUE WHERE id = {ADDRESSES[worker.name]}")
    return "saved"


def check(lab):
    defaults = [row[0] for row in lab.sql("SELECT id FROM addresses WHERE is_default = TRUE")]
    assert len(defaults) == 1, f"The user has {len(defaults)} default addresses."
    assert defaults[0] in ADDRESSES.values(), "The default did not change."
    assert set(lab.results.values()) == {"saved"}, "A request was refused."
    return "The requests take turns, and only the later choice remains the default."


CASES = [
    Case("two_tabs", switch, check, setup, naive=clear_then_set, symmetric=True, timeline_steps=4)
]
MUTANTS = [
    Mutant("python", " FOR UPDATE", "", "postgresql"),
    Mutant("php", " FOR UPDATE", "", "postgresql"),
    Mutant("laravel", "::lockForUpdate()", "::query()", "postgresql"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
]
