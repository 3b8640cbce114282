"""Two users ask for a team's last seat."""

from dataclasses import replace

from lockcourse.checklist.code.scenario import Case, Mutant

USERS = {"A": 1, "B": 2}


def setup(lab):
    lab.sql("INSERT INTO teams VALUES (1, 1)")


def join(worker):
    return "added" if worker.call("add_member", worker.db, 1, USERS[worker.name]) else "full"


def count_then_join(worker):
    if worker.sql("SELECT COUNT(*) FROM members WHERE team_id = 1")[0][0] >= 1:
        return "full"
    worker.sql(f"INSERT INTO members VALUES (1, {USERS[worker.name]})")
    return "added"


def check(lab):
    members = lab.value("SELECT COUNT(*) FROM members")
    assert members == 1, f"A team with one seat has {members} members."
    assert sorted(lab.results.values()) == ["added", "full"], "A response is wrong."
    return "One user gets the seat, and the other is told that the team is full."


LAST_SEAT = Case(
    "last_seat", join, check, setup, naive=count_then_join, symmetric=True, timeline_steps=4
)
CASES = [
    replace(
        LAST_SEAT, databases=["mysql", "mariadb", "postgresql"], constants={"WAIT_SECONDS": 60}
    ),
    replace(LAST_SEAT, databases=["sqlite"]),
]
MUTANTS = [
    Mutant("python", " FOR UPDATE", "", "postgresql"),
    Mutant("php", " FOR UPDATE", "", "mysql"),
    Mutant("laravel", "->lockForUpdate()", "", "mysql"),
]
