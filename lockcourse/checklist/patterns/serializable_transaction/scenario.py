"""The last two administrators of a team both give up the role."""

from lockcourse.checklist.code.scenario import Case, Mutant

USERS = {"A": 1, "B": 2}


def setup(lab):
    lab.sql("INSERT INTO members VALUES (1, 1, TRUE), (1, 2, TRUE)")


def demote(worker):
    return (
        "demoted" if worker.call("demote_admin", worker.db, 1, USERS[worker.name]) else "rejected"
    )


def count_then_demote(worker):
    if worker.sql("SELECT COUNT(*) FROM members WHERE is_admin")[0][0] < 2:
        return "rejected"
    worker.sql(f"UPDATE members SET is_admin = FALSE WHERE user_id = {USERS[worker.name]}")
    return "demoted"


def check(lab):
    admins = lab.value("SELECT COUNT(*) FROM members WHERE is_admin")
    assert admins == 1, f"The team has {admins} administrators."
    assert sorted(lab.results.values()) == ["demoted", "rejected"], "A response is wrong."
    return "One request succeeds and the other is rejected, so one administrator remains."


CASES = [
    Case(
        "write_skew",
        demote,
        check,
        setup,
        naive=count_then_demote,
        symmetric=True,
        timeline_steps=3,
    )
]
MUTANTS = [
    Mutant("python", "SERIALIZABLE", "REPEATABLE READ", "postgresql"),
    Mutant("php", "SERIALIZABLE", "REPEATABLE READ", "mysql"),
    Mutant("laravel", "SERIALIZABLE", "REPEATABLE READ", "mysql"),
]
