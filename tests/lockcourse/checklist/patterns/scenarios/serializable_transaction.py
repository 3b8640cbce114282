"""The last two administrators of a team both give up the role."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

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


def demote_then_decline(worker):
    def work():
        worker.sql("UPDATE members SET is_admin = FALSE")
        return False

    return worker.call("run_serializable", worker.db, work)


def check_rolled_back(lab):
    assert not lab.sql("SELECT * FROM members WHERE NOT is_admin"), "A rejected change was saved."
    assert lab.results["A"] is False, "The caller is not told about the rejection."
    return "Nothing is committed."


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
    ),
    Case("declines", demote_then_decline, check_rolled_back, setup, workers="A"),
]
MUTANTS = [
    Mutant("python", "result is False", "False", case="declines"),
    Mutant("php", "$result === false", "false", case="declines"),
    Mutant("laravel", "$result === false", "false", case="declines"),
    Mutant("python", "SERIALIZABLE", "REPEATABLE READ", "postgresql"),
    Mutant("php", "SERIALIZABLE", "REPEATABLE READ", "mysql"),
    Mutant("laravel", "SERIALIZABLE", "REPEATABLE READ", "mysql"),
]
