"""Two users ask for a team's last seat."""

from dataclasses import replace

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

USERS = {"A": 1, "B": 2}


def setup(lab):
    lab.sql("INSERT INTO teams (id, seats) VALUES (1, 1)")


def join(worker):
    return "added" if worker.call("add_member", worker.db, 1, USERS[worker.name]) else "full"


def count_then_join(worker):
    if worker.sql("SELECT COUNT(*) FROM members WHERE team_id = 1")[0][0] >= 1:
        return "full"
    worker.sql(f"INSERT INTO members (team_id, user_id) VALUES (1, {USERS[worker.name]})")
    return "added"


def check(lab):
    members = lab.value("SELECT COUNT(*) FROM members")
    assert members == 1, f"A team with one seat has {members} members."
    assert sorted(lab.results.values()) == ["added", "full"], "A response is wrong."
    return "One user gets the seat, and the other is told that the team is full."


def columns(model):
    """Laravel and Django pass the locked models to the callback."""
    return model if isinstance(model, dict) else vars(model)


def add_one(worker, model=None):
    before = columns(model)["seats"] if model else worker.sql("SELECT seats FROM teams")[0][0]
    worker.sql(f"UPDATE teams SET seats = {before + 1} WHERE id = 1")


def add_one_under_lock(worker):
    worker.call("with_locked_teams", worker.db, [1], lambda *locked: add_one(worker, *locked))


def check_both_added(lab):
    # Known limitation: a retry after the commit applies the change again.
    expected = (3, 4) if lab.crashed else (3,)
    assert lab.value("SELECT seats FROM teams") in expected, "One of the two changes was lost."
    return "The second change starts from the result of the first."


def setup_transfers(lab):
    lab.sql("INSERT INTO teams (id, seats) VALUES (1, 5), (2, 5)")


def transfer(worker):
    """Move seats in opposite directions. B's transfer is refused after its first write."""
    source, target = (1, 2) if worker.name == "A" else (2, 1)

    def work(*locked):
        ids = [columns(row)["id"] for row in locked]
        assert ids in ([], [source, target]), "The models do not match the IDs."
        [(seats,)] = worker.sql(f"SELECT seats FROM teams WHERE id = {source}")
        worker.sql(f"UPDATE teams SET seats = 0 WHERE id = {source}")
        if worker.name == "B":
            return False
        worker.sql(f"UPDATE teams SET seats = seats + {seats} WHERE id = {target}")
        return True

    return worker.call("with_locked_teams", worker.db, [source, target], work)


def check_transfers(lab):
    assert lab.sql("SELECT seats FROM teams ORDER BY id") == [(0,), (10,)], "Seats were lost."
    assert lab.results == {"A": True, "B": False}, "A response is wrong."
    return "The transfers take turns, and the refused one leaves nothing behind."


TRANSFERS = Case("transfers", transfer, check_transfers, setup_transfers)
LAST_SEAT = Case(
    "last_seat", join, check, setup, naive=count_then_join, symmetric=True, timeline_steps=4
)
ANY_CHANGE = Case(
    "any_change",
    add_one_under_lock,
    check_both_added,
    setup,
    naive=add_one,
    variant="any_change",
    symmetric=True,
    timeline_steps=4,
)
# test_row_locks.py fills in and races change_team() and change_teams().
SEVERAL_ROWS = replace(ANY_CHANGE, name="several_rows", variant="several_rows")
SERVERS = {"databases": ["mysql", "mariadb", "postgresql"], "constants": {"WAIT_SECONDS": 60}}
CASES = [
    replace(case, **options)
    for case in (LAST_SEAT, ANY_CHANGE, SEVERAL_ROWS, TRANSFERS)
    for options in (SERVERS, {"databases": ["sqlite"]})
]
MUTANTS = [
    Mutant("python", " FOR UPDATE", "", "postgresql"),
    Mutant("php", " FOR UPDATE", "", "mysql"),
    Mutant("laravel", "->lockForUpdate()", "", "mysql", case="any_change"),
    Mutant("laravel", "::lockForUpdate()", "::query()", "mysql"),
    Mutant("django", ".select_for_update()", "", "postgresql"),
    Mutant("python", "result is False", "False", case="transfers"),
    Mutant("laravel", "$result === false", "false", case="transfers"),
    Mutant("symfony", ", LockMode::PESSIMISTIC_WRITE", "", "mysql"),
]
