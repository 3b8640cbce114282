"""Two requests count a view of one post."""

from contextlib import suppress
from functools import partial

from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError, Mutant


def setup(lab):
    lab.sql("INSERT INTO posts (id, views) VALUES (1, 0)")


def count(worker):
    worker.call("add_views", worker.db, 1, 1)


def count_event(worker):
    worker.call("process_once", worker.db, "event_1", partial(count, worker))


def deliver_before_and_after_the_post_exists(worker):
    with suppress(CodeError):
        count_event(worker)
    if not worker.sql("SELECT id FROM posts"):
        worker.step("create the post", partial(setup, worker.lab))
    count_event(worker)
    count_event(worker)


def check_event(lab):
    views = lab.value("SELECT views FROM posts")
    assert views == 1, f"One event was counted {views} times."
    return "The event is counted once."


def read_then_write(worker):
    views = worker.sql("SELECT views FROM posts WHERE id = 1")[0][0]
    worker.sql(f"UPDATE posts SET views = {views + 1} WHERE id = 1")


def check(lab):
    views = lab.value("SELECT views FROM posts")
    # Known limitation: a retry after the commit counts again.
    assert views in ((2, 3) if lab.crashed else (2,)), f"Two views were counted as {views}."
    return "Both views are counted."


CASES = [
    Case("two views", count, check, setup, naive=read_then_write, symmetric=True),
    Case(
        "redelivery",
        deliver_before_and_after_the_post_exists,
        check_event,
        workers="A",
        companions=["idempotent_consumer"],
        wrap_in_transaction=False,
    ),
]
MUTANTS = [
    Mutant("python", "and delta != 0", "and False", case="redelivery"),
    Mutant("php", "$delta !== 0", "false", case="redelivery"),
    Mutant("laravel", "$delta !== 0", "false", case="redelivery"),
    Mutant("python", "COALESCE(views, 0) + ", ""),
    Mutant("php", "COALESCE(views, 0) + ", ""),
    Mutant("laravel", "COALESCE(views, 0) + ", "", "sqlite"),
    Mutant("django", 'F("views") + ', ""),
]
