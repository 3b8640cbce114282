"""The graders of released notebook 03 accept correct answers and explain wrong ones."""

import pytest

from labkit.exercises import nb03
from locklab import explore
from locklab.faults.cases.renewal_threads import RenewalThread
from locklab.locks import Acquired, FencedLease, Held, LeaseLost, OwnerCheckedRenewal

pytestmark = [pytest.mark.slow, pytest.mark.sample(1)]

# -- exercise 1 -----------------------------------------------------------------------------------


def test_the_stored_shortest_schedule_matches_the_search():
    found = explore(
        nb03.renews_first, setup=nb03.row, check=nb03.tokens_never_decrease
    ).counterexample
    assert str(found.schedule) == nb03.SHORTEST_RENEWS_FIRST


@pytest.mark.parametrize("schedule", [nb03.SHORTEST_RENEWS_FIRST, "BBtAAAB"])
def test_any_counterexample_solves_the_first_exercise(schedule):
    assert nb03.break_it(schedule).solved


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A A A", "the invariant still holds"),
        ("A t B B B A", "the invariant still holds"),
        ("A A t B A", "the invariant still holds"),
        ("A A A A", 'Step 4, "A", is not possible'),
    ],
)
def test_schedules_without_a_violation_get_a_hint(schedule, sentence):
    mark = nb03.break_it(schedule)
    assert not mark.solved
    assert sentence in str(mark)


# -- exercise 2 -----------------------------------------------------------------------------------


def failing(after):
    """The worker of the exercise; `after` runs when the work has failed."""

    def worker(me):
        lock = OwnerCheckedRenewal(me.redis, "lock", ttl_ms=100, token=me.token)
        got = lock.acquire()
        if not isinstance(got, Acquired):
            return "busy"
        helper = RenewalThread(lock, got.grant, daemon=False)
        try:
            with me.critical_section():
                me.work(0.04)
                raise ValueError("no such account")
        finally:
            after(me, lock, got.grant, helper)

    return worker


def stop_and_release(me, lock, grant, helper):
    helper.stop()
    lock.release(grant)


def only_stop(me, lock, grant, helper):
    helper.stop()


@pytest.mark.parametrize("after", [stop_and_release, only_stop])
def test_stopping_the_renewal_thread_solves_the_second_exercise(after):
    mark = nb03.let_b_in(failing(after))
    assert mark.solved, mark


def stop_and_delete(me, lock, grant, helper):
    helper.stop()
    me.redis.delete("lock")


def free_and_take_again(me, lock, grant, helper):
    helper.stop()
    me.redis.set("lock", grant.token, px=100)


@pytest.mark.parametrize(
    ("after", "sentence"),
    [
        (lambda me, lock, grant, helper: None, "B gives up waiting, although A's job has ended"),
        (lambda me, lock, grant, helper: helper.stopp(), "your function raised AttributeError"),
        (stop_and_delete, "A lease that is not yours is changed."),
        (free_and_take_again, "A lease that is not yours is changed."),
    ],
)
def test_wrong_cleanup_gets_specific_feedback(after, sentence):
    mark = nb03.let_b_in(failing(after))
    assert not mark.solved
    assert sentence in mark.sentence


def swallowing(me):
    try:
        return failing(stop_and_release)(me)
    except ValueError:
        return "done"


def with_a_daemon(me):
    lock = OwnerCheckedRenewal(me.redis, "lock", ttl_ms=100, token=me.token)
    got = lock.acquire()
    if not isinstance(got, Acquired):
        return "busy"
    RenewalThread(lock, got.grant, daemon=True)  # and the process lives on
    with me.critical_section():
        me.work(0.04)
        raise ValueError("no such account")


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (swallowing, "The job's exception does not reach the caller"),
        (with_a_daemon, "B gives up waiting, although A's job has ended"),
        (lambda me: "busy", "A's work never begins."),
    ],
)
def test_shortcuts_are_rejected(worker, sentence):
    mark = nb03.let_b_in(worker)
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 3 -----------------------------------------------------------------------------------


def stepping(write, on_loss):
    """The worker of the exercise."""

    def worker(me):
        lock = FencedLease(me.redis, "lock", counter="fence", ttl_ms=100, token=me.token)
        got = lock.acquire()
        if not isinstance(got, Acquired):
            return "busy"
        held, number, row = Held(lock, got.grant), got.grant.fence, me.shared.steps
        try:
            for step in range(row.read() + 1, 3):
                held.go_on()
                if not write(row, step, number):
                    return "lost"
        except LeaseLost:
            on_loss(row, number)
            return "lost"
        lock.release(held.grant)
        return "done"

    return worker


def looked_at(row, step, number):
    return row.write(step, number)


def ignored(row, step, number):
    row.write(step, number)
    return True


def nothing(row, number):
    pass


def undo(row, number):
    row.write(0, number)


def undo_one(row, number):
    row.write(max(row.read() - 1, 0), number)


def undo_by_force(row, number):
    row.execute("UPDATE data SET value = 0")


@pytest.mark.parametrize("write", [looked_at, ignored])
def test_stopping_after_a_lost_lease_solves_the_third_exercise(write):
    mark = nb03.tidy_up(stepping(write, nothing))
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (stepping(ignored, undo), "After a pause, a step is missing."),
        (stepping(looked_at, undo_one), "After a pause, a step is missing."),
        (stepping(looked_at, undo_by_force), "After a pause, a step is missing."),
        (
            stepping(lambda row, step, number: False, nothing),
            "Even without a pause, no worker finishes",
        ),
        (lambda me: "done", "Your function does not change any data."),
    ],
)
def test_wrong_handling_of_a_lost_lease_gets_specific_feedback(worker, sentence):
    mark = nb03.tidy_up(worker)
    assert not mark.solved
    assert sentence in mark.sentence
