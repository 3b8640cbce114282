"""Two users claim the same item."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant

USERS = {"A": 1, "B": 2}


def setup(lab):
    lab.sql("INSERT INTO items (id) VALUES (1)")


def claim(worker):
    return "claimed" if worker.call("claim_item", worker.db, 1, USERS[worker.name]) else "taken"


def check_then_claim(worker):
    if worker.sql("SELECT claimed_by FROM items WHERE id = 1")[0][0] is not None:
        return "taken"
    worker.sql(f"UPDATE items SET claimed_by = {USERS[worker.name]} WHERE id = 1")
    return "claimed"


def check(lab):
    owner = lab.value("SELECT claimed_by FROM items")
    winners = [USERS[name] for name in lab.results if lab.results[name] == "claimed"]
    assert owner is not None, "Nobody got the item."
    # Known limitation: a retry cannot tell that its first attempt claimed the item.
    allowed = ([], [owner]) if lab.crashed else ([owner],)
    assert winners in allowed, f"{len(winners)} users were told that the item is theirs."
    return "One user gets the item, and the other is told that it is taken."


def gets_item(worker, user):
    arguments = worker.db, 1, user
    return worker.call("claim_item", *arguments) or worker.call("item_is_theirs", *arguments)


def claim_or_confirm(worker):
    return "claimed" if gets_item(worker, USERS[worker.name]) else "taken"


def check_winner_knows(lab):
    outcome = check(lab)
    assert "claimed" in lab.results.values(), "The winner was told that the item is taken."
    return outcome


def claim_as_one_user(worker):
    return gets_item(worker, 1)


def check_both_know(lab):
    assert all(lab.results.values()), "The winner was told that the item is taken."
    return "Both of the user's requests are told that the item is theirs."


def setup_seats(lab):
    lab.sql("INSERT INTO items (id) VALUES (1), (2), (3)")


def claim_two(worker):
    user = USERS[worker.name]

    def claim_all():
        for seat in (user, 3):
            if not worker.call("claim_item", worker.db, seat, user):
                raise CodeError("Taken")

    try:
        worker.transaction(claim_all)
    except CodeError as error:
        if error.name != "Taken":
            raise


def check_seats(lab):
    owners = [owner for (owner,) in lab.sql("SELECT claimed_by FROM items ORDER BY id")]
    assert owners in ([1, None, 1], [None, 2, 2]), f"The seats belong to {owners}."
    return "One user gets both seats, and the other gets none."


CASES = [
    Case("one_item", claim, check, setup, naive=check_then_claim, symmetric=True),
    Case(
        "two_seats", claim_two, check_seats, setup_seats, symmetric=True, wrap_in_transaction=False
    ),
    Case(
        "two_users",
        claim_or_confirm,
        check_winner_knows,
        setup,
        naive=check_then_claim,
        symmetric=True,
        variant="confirm",
    ),
    Case("own_retry", claim_as_one_user, check_both_know, setup, symmetric=True, variant="confirm"),
]
MUTANTS = [
    Mutant("python", "cursor.rowcount == 1", "True"),
    Mutant("php", " AND claimed_by IS NULL", ""),
    Mutant("laravel", "->whereNull('claimed_by')", ""),
    Mutant("django", ", claimed_by=None", ""),
    Mutant("symfony", " AND claimed_by IS NULL", ""),
    Mutant("laravel", "->where('claimed_by', $userId)", ""),
    Mutant("laravel", "->lockForUpdate()", "", "mysql", case="own_retry"),
    Mutant("php", "? FOR UPDATE", "?", "mysql", case="own_retry"),
    Mutant("symfony", "? FOR UPDATE", "?", "mysql", case="own_retry"),
    Mutant("python", "%s FOR UPDATE", "%s", "mysql", case="own_retry"),
]
