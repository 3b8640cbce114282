"""A timeline shows what each command really did to the data."""

import pytest

from lockcourse.bugs import named
from locklab import replay
from locklab.drawing.story import Story
from locklab.drawing.timeline import timeline
from locklab.stores import postgres, sqlite

SAME_VALUE = "UPDATE accounts SET credit = 70 WHERE id = 1"
SUBSCRIBE = "INSERT INTO subscriptions VALUES (7)"


def run(statements, schedule=None, server=sqlite, check=None):
    def setup(lab):
        lab.shared.db = server(
            "CREATE TABLE accounts (id INT PRIMARY KEY, credit INT, version INT)",
            "CREATE TABLE subscriptions (id INT PRIMARY KEY)",
            "INSERT INTO accounts VALUES (1, 70, 0), (2, 70, 0)",
        )

    def worker(me):
        for statement in statements:
            me.shared.db.execute(statement)

    workers = "AB" if schedule else "A"
    schedule = schedule or "A" * len(statements)
    return replay(worker, schedule, workers=workers, setup=setup, check=check)


@pytest.mark.parametrize(
    ("statements", "expected"),
    [
        ([SAME_VALUE], [(1, "write", "credit 70 again")]),
        (["BEGIN", SAME_VALUE, "COMMIT"], [(3, "write", "credit 70 again")]),
        (["BEGIN", SAME_VALUE, "ROLLBACK"], []),
        (["BEGIN", "SAVEPOINT s", SAME_VALUE, "ROLLBACK TO s", "COMMIT"], []),
        ([f"{SAME_VALUE} AND version = 9"], []),
        (["DELETE FROM accounts WHERE id = 1"], [(1, "removed", "deleted")]),
        ([SUBSCRIBE], [(1, "write", "(none) → (exists)")]),
    ],
)
def test_rows_show_committed_writes(statements, expected):
    lanes = Story(run(statements), "*lock*").writes.values()
    assert [(write.at, write.kind, *write.changes) for lane in lanes for write in lane] == expected


def test_a_long_table_name_is_not_wrapped():
    assert ">subscriptions<" in timeline(run([SUBSCRIBE])).svg


def test_a_violation_at_the_end_does_not_highlight_the_last_step():
    svg = timeline(run([SUBSCRIBE], check=lambda lab: "the total is wrong")).svg
    assert "Invariant violated" in svg and "move start said" not in svg


@pytest.mark.slow
def test_a_blocked_insert_that_fails_is_marked_as_rejected():
    trace = run(["BEGIN", SUBSCRIBE, "COMMIT"], "A A B B A", postgres)
    assert Story(trace, "*lock*").marks["B"][-1].kind == "refused"


def test_a_request_that_arrives_later_is_labeled_as_delayed():
    case = named("looked-up-and-sent-again")
    trace = replay(case.buggy, "A~ A A^ A", workers="A", setup=case.setup)
    assert Story(trace, "*lock*").marks["A"][0].reply == "(request delayed)"


def test_a_deduplicated_request_has_no_effect():
    case = named("retry-charges-again")
    trace = replay(case.fixed, "A? A", workers="A", setup=case.setup)
    assert [mark.kind for mark in Story(trace, "*lock*").marks["A"]] == ["write", "refused"]


def test_sql_replies_are_worded():
    select = "SELECT credit, version FROM accounts WHERE id = "
    trace = run([SAME_VALUE, f"{SAME_VALUE} AND version = 9", f"{select}1", f"{select}9"])
    replies = [mark.reply for mark in Story(trace, "*lock*").marks["A"]]
    assert replies == ["1 row", "0 rows", "credit = 70, version = 0", "0 rows"]


def test_a_redis_reply_of_1_says_what_happened():
    acquire = 'redis.call("SET", "lock", "A", "EX", 10) return redis.call("INCR", "fence")'

    def worker(me):
        me.redis.eval(acquire, 0)
        for call in ('"EXPIRE", "lock", 20', '"DEL", "lock"', '"DEL", "lock"'):
            me.redis.eval(f"return redis.call({call})", 0)
        me.redis.delete("fence")

    marks = Story(replay(worker, "A A A A A", workers="A"), "*lock*").marks["A"]
    assert [mark.reply for mark in marks] == [
        "token 1",
        "renewed",
        "deleted",
        "0 (no effect)",
        "1 key",
    ]
