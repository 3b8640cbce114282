"""The graders of released notebook 06 accept correct answers and explain wrong ones."""

import pytest

from labkit.exercises import nb06
from locklab import explore
from locklab.locks import COMPARE_AND_DELETE

pytestmark = [pytest.mark.slow, pytest.mark.sample(1)]

# -- exercise 1 -----------------------------------------------------------------------------------


def test_the_stored_shortest_schedule_matches_the_search():
    found = explore(nb06.moves_money, check=nb06.no_deadlock, pauses=0).counterexample
    assert len(found.schedule) == len(nb06.SHORTEST_MOVES_MONEY.split())


@pytest.mark.parametrize("schedule", [nb06.SHORTEST_MOVES_MONEY, "A B B A", "B A A t A B"])
def test_any_deadlock_solves_the_first_exercise(schedule):
    assert nb06.break_it(schedule).solved


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A A A", "the invariant still holds (No two workers wait for each other)"),
        ("A A B B", 'Step 4, "B", is not possible'),
        ("A B A t", "the invariant still holds"),
        ("A B C", "there is no worker C"),
    ],
)
def test_schedules_without_a_deadlock_get_a_hint(schedule, sentence):
    mark = nb06.break_it(schedule)
    assert not mark.solved
    assert sentence in str(mark)


# -- exercise 2 -----------------------------------------------------------------------------------


def takes(me, token):
    return me.redis.set("lock", token, nx=True, px=100)


def serving(busy):
    """The worker of the exercise, with another way to treat a busy lock; `busy` ends the try."""

    def serve(me):
        while job := me.redis.lpop("jobs"):
            if job == "mail":
                nb06.send_mail(me)
                continue
            token = me.token()
            if not busy(me, job, token):
                nb06.write_invoice(me)
                me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)

    return serve


def back_and_sleep_if_it_is_alone(me, job, token):
    if takes(me, token):
        return False
    me.redis.rpush("jobs", job)
    if me.redis.lindex("jobs", 0) == job:
        me.sleep(0.05)
    return True


def a_second_list(me):
    """First everything that can be done at once, then what was put off."""
    for line in ("jobs", "later"):
        while job := me.redis.lpop(line):
            if job == "mail":
                nb06.send_mail(me)
                continue
            token = me.token()
            while not takes(me, token):
                if line == "jobs":
                    me.redis.rpush("later", job)
                    break
                me.sleep(0.05)
            else:
                nb06.write_invoice(me)
                me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)


@pytest.mark.parametrize("worker", [serving(back_and_sleep_if_it_is_alone), a_second_list])
def test_deferring_the_job_solves_the_second_exercise(worker):
    mark = nb06.keep_working(worker)
    assert mark.solved, mark


def waits_in_its_slot(me, job, token):
    while not takes(me, token):
        me.sleep(0.05)
    return False


def goes_away(me, job, token):
    return not takes(me, token)


def round_and_round(me, job, token):
    if takes(me, token):
        return False
    me.redis.rpush("jobs", job)
    return True


def sleeps_after_putting_back(me, job, token):
    if takes(me, token):
        return False
    me.redis.rpush("jobs", job)
    me.sleep(0.05)
    return True


@pytest.mark.parametrize(
    ("busy", "sentence"),
    [
        (waits_in_its_slot, "The email waits for a lock that it does not need"),
        (sleeps_after_putting_back, "a worker does nothing but wait"),
        (goes_away, "1 of 2 invoices are done"),
        (round_and_round, "An invoice is requeued forever without any delay"),
        (lambda me, job, token: False, "Two invoices are written at once."),
        (lambda me, job, token: me.redis.st("lock"), "raised AttributeError"),
    ],
)
def test_wrong_handling_of_a_busy_lock_gets_specific_feedback(busy, sentence):
    mark = nb06.keep_working(serving(busy))
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 3 -----------------------------------------------------------------------------------


def by_the_numbers(minute):
    if minute.no_answer:
        return "no answer"
    if not minute.acquired:
        return "holder is dead"
    return "held too long" if minute.held_ms > 100 else "too many"


def by_what_is_unusual(minute):
    if not minute.held_ms:
        return "holder is dead" if minute.busy else "no answer"
    return "too many" if minute.arrivals > 15 else "held too long"


@pytest.mark.parametrize("cause_of", [by_the_numbers, by_what_is_unusual])
def test_correct_diagnoses_pass(cause_of):
    mark = nb06.diagnose(cause_of)
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("cause_of", "sentence"),
    [
        (lambda minute: "held too long", 'You say "held too long", and it is "too many".'),
        (
            lambda minute: "too many" if minute.busy > 40 else "held too long",
            'You say "too many", and it is "holder is dead".',
        ),
        (
            lambda minute: "holder is dead" if not minute.acquired else by_the_numbers(minute),
            'You say "holder is dead", and it is "no answer".',
        ),
        (lambda minute: None, 'Your function says None. Possible: "held too long", '),
        (lambda minute: minute.hold, "Your function raised AttributeError"),
    ],
)
def test_wrong_diagnoses_are_shown_the_misjudged_metrics(cause_of, sentence):
    mark = nb06.diagnose(cause_of)
    assert not mark.solved
    assert sentence in mark.sentence and "Minute(arrivals=" in mark.sentence


def test_the_number_of_waiting_workers_does_not_reveal_the_cause():
    waiting = [minute.waiting for minute, _ in nb06.minutes()]
    assert min(waiting) > 6.5 and max(waiting) < 7
    assert {cause for _, cause in nb06.minutes()} == set(nb06.CAUSES)
