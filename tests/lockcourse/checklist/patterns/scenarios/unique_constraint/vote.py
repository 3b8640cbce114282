"""One user clicks "like" twice, or "unlike" twice, or changes a vote while withdrawing it."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def without_likes(lab):
    lab.sql("INSERT INTO posts (id, like_count) VALUES (1, 0)")
    lab.state["expected"] = 1


def with_like(lab):
    lab.sql("INSERT INTO posts (id, like_count) VALUES (1, 1)")
    lab.sql("INSERT INTO likes (post_id, user_id) VALUES (1, 7)")
    lab.state["expected"] = 0


def like(worker):
    return "counted" if worker.call("set_like", worker.db, 1, 7, True) else "unchanged"


def unlike(worker):
    return "removed" if worker.call("set_like", worker.db, 1, 7, False) else "unchanged"


def check_then_like(worker):
    if worker.sql("SELECT 1 FROM likes WHERE post_id = 1 AND user_id = 7"):
        return "unchanged"
    worker.sql("INSERT INTO likes (post_id, user_id) VALUES (1, 7)")
    worker.sql("UPDATE posts SET like_count = like_count + 1 WHERE id = 1")
    return "counted"


def check(lab):
    rows, total = lab.value("SELECT COUNT(*) FROM likes"), lab.value("SELECT like_count FROM posts")
    assert rows == lab.state["expected"], f"One user has {rows} likes on the post."
    assert total == rows, f"The total is {total}, but there are {rows} likes."
    return "The click counts once, and the total matches the rows."


def vote_down_or_withdraw(worker):
    worker.call("set_vote", worker.db, 1, 7, -1 if worker.name == "A" else 0)


def check_score(lab):
    votes, total = lab.sql("SELECT value FROM likes"), lab.value("SELECT like_count FROM posts")
    assert (votes, total) in [([], 0), ([(-1,)], -1)], f"The total of {votes} is {total}."
    return "The up vote is gone, and the total matches the rows."


CASES = [
    Case(
        "like",
        like,
        check,
        without_likes,
        naive=check_then_like,
        naive_schema_omits=" UNIQUE",
        symmetric=True,
        timeline_steps=3,
    ),
    Case("unlike", unlike, check, with_like, symmetric=True),
    Case("changed_vote", vote_down_or_withdraw, check_score, with_like),
]
MUTANTS = [
    Mutant("python", "change = -cursor.rowcount", "change = -1", case="unlike"),
    Mutant("php", "return $insert->rowCount();", "return 1;"),
    Mutant("laravel", "->unique(", "->index("),
    Mutant("laravel", "forceDelete() > 0", "forceDelete() >= 0", case="unlike"),
    Mutant("django", "if changed:", "if True:"),
]
