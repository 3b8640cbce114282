"""The graders of released notebook 01 accept correct answers and explain wrong ones."""

import pytest

from labkit.exercises import nb01
from locklab import explore, mutual_exclusion

pytestmark = [pytest.mark.slow, pytest.mark.sample(1)]

# -- one statement --------------------------------------------------------------------------------


def refuses_the_last_30(me):
    return bool(
        me.shared.db.execute(
            "UPDATE account SET balance = balance - 30 WHERE id = 1 AND balance > 30"
        ).rowcount
    )


def always_says_yes(me):
    me.shared.db.execute("UPDATE account SET balance = balance - 30 WHERE id = 1 AND balance >= 30")
    return True


@pytest.mark.parametrize(
    ("worker", "reason"),
    [
        (refuses_the_last_30, "no withdrawal succeeded despite sufficient funds"),
        (always_says_yes, "the account held 30, 2 workers took 30 each, and 0 is left"),
    ],
)
def test_mishandling_the_last_30_gets_specific_feedback(worker, reason):
    mark = str(nb01.one_statement(worker))
    assert "there is only enough money for one of them." in mark
    assert reason in mark


# -- exercise 1 -----------------------------------------------------------------------------------


def test_the_stored_shortest_schedule_matches_the_search():
    found = explore(nb01.looks_twice, check=mutual_exclusion, pauses=0).counterexample
    assert str(found.schedule) == nb01.SHORTEST_LOOKS_TWICE


@pytest.mark.parametrize("schedule", ["AABBBA", "A B A B A B", "B B A A A B"])
def test_any_counterexample_solves_the_first_exercise(schedule):
    mark = nb01.break_it(schedule)
    assert mark.solved
    assert "Your schedule has 6 steps, and none is shorter." in mark.sentence


def test_feedback_on_a_longer_counterexample_gives_the_shortest_length(monkeypatch):
    monkeypatch.setattr(nb01, "SHORTEST_LOOKS_TWICE", "A B A B")
    assert "has 6 steps, and the shortest has 4." in nb01.break_it("A B A B A B").sentence


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A B", 'After "A B" the invariant still holds (At most one'),
        ("A A A A A B B B B B", "All workers have finished"),
        ("A A A B B", 'Step 5, "B", is not possible'),
        ("A x", '"x" is not a valid step'),
    ],
)
def test_schedules_without_a_violation_get_a_hint(schedule, sentence):
    mark = nb01.break_it(schedule)
    assert not mark.solved
    assert sentence in str(mark)


# -- exercise 2 -----------------------------------------------------------------------------------


def take_then_expire(me):
    if me.redis.setnx("lock", me.name):
        me.redis.expire("lock", 10)
        with me.critical_section():
            me.redis.incr("done")
        me.redis.delete("lock")


def one_command(me):
    if me.redis.set("lock", me.name, nx=True, ex=10):
        with me.critical_section():
            me.redis.incr("done")
        me.redis.delete("lock")


def one_transaction(me):
    pipe = me.redis.pipeline()
    pipe.set("lock", me.name, nx=True)
    pipe.expire("lock", 10, nx=True)
    if pipe.execute()[0]:
        with me.critical_section():
            me.redis.incr("done")
        me.redis.delete("lock")


def one_script(me):
    script = (
        "if redis.call('SETNX', KEYS[1], ARGV[1]) == 1 then "
        "redis.call('EXPIRE', KEYS[1], 10) return 1 end return 0"
    )
    if me.redis.eval(script, 1, "lock", me.name):
        with me.critical_section():
            me.redis.incr("done")
        me.redis.delete("lock")


def locking(take, release=lambda me: me.redis.delete("lock")):
    def worker(me):
        if take(me):
            with me.critical_section():
                me.redis.incr("done")
            release(me)

    return worker


def without_a_section(me):
    if me.redis.set("lock", me.name, nx=True, ex=10):
        me.redis.incr("done")
        me.redis.delete("lock")


@pytest.mark.parametrize("worker", [one_command, one_transaction, one_script])
def test_atomic_acquires_solve_the_second_exercise(worker):
    mark = nb01.repair_it(worker)
    assert mark.solved, mark
    assert "The invariant holds in all" in mark.sentence


def expire_first(me):
    me.redis.expire("lock", 10)
    if me.redis.setnx("lock", me.name):
        with me.critical_section():
            me.redis.incr("done")
        me.redis.delete("lock")


def without_nx(me):
    me.redis.set("lock", me.name, ex=10)
    with me.critical_section():
        me.redis.incr("done")
    me.redis.delete("lock")


def never(me):
    return None


def slip_of_the_pen(me):
    if me.redis.set("lock", me.nmae, nx=True, ex=10):
        me.redis.delete("lock")


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (take_then_expire, 'After a crash, the lock still never expires.\nFailing schedule "A A!"'),
        (expire_first, 'After a crash, the lock still never expires.\nFailing schedule "A A A!"'),
        (without_nx, "Mutual exclusion is violated.\nFailing schedule"),
        (never, "Your function never reaches the block"),
        (slip_of_the_pen, "Your function raised AttributeError"),
        (without_a_section, "Do the work inside that block."),
        (locking(lambda me: me.redis.set("other", 1, nx=True, ex=10)), 'not the key "lock" in Re'),
        (
            locking(lambda me: me.redis.set("lock", 1, nx=True, ex=10), lambda me: None),
            "The lock is never released, so other workers must wait for it to expire",
        ),
    ],
)
def test_wrong_fixes_get_specific_feedback(worker, sentence):
    mark = nb01.repair_it(worker)
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 3 -----------------------------------------------------------------------------------


def patient(take, ttl_ms=100):
    def worker(me):
        for _ in range(3):
            if take(me, ttl_ms):
                with me.critical_section():
                    me.redis.incr("done")
                me.redis.delete("lock")
                return "done"
            me.sleep(0.06)
        return "gave up"

    return worker


def refreshed_by_losers(me, ttl_ms):
    won = me.redis.set("lock", me.name, nx=True)
    me.redis.pexpire("lock", ttl_ms)
    return won


def refreshed_at_every_try(me, ttl_ms):
    won = me.redis.set("lock", me.name, nx=True, px=ttl_ms)
    me.redis.pexpire("lock", ttl_ms)
    return won


def in_one_command(me, ttl_ms):
    return me.redis.set("lock", me.name, nx=True, px=ttl_ms)


def by_a_transaction(me, ttl_ms):
    pipe = me.redis.pipeline()
    pipe.set("lock", me.name, nx=True)
    pipe.pexpire("lock", ttl_ms, nx=True)
    return pipe.execute()[0]


def expired_by_the_winner(me, ttl_ms):
    won = me.redis.set("lock", me.name, nx=True)
    if won:
        me.redis.pexpire("lock", ttl_ms)
    return won


def without_an_end(me, ttl_ms):
    return me.redis.set("lock", me.name, nx=True)


def while_not_set(me):
    while not me.redis.set("lock", me.name, nx=True, px=100):
        pass
    with me.critical_section():
        me.redis.incr("done")
    me.redis.delete("lock")
    return "done"


def test_a_python_variable_is_not_accepted_as_a_lock():
    taken = []

    def worker(me):
        if taken:
            return
        taken.append(me.name)
        with me.critical_section():
            me.redis.incr("done")
        taken.clear()

    mark = nb01.repair_it(worker)
    assert not mark.solved and "Workers model separate processes" in mark.sentence


@pytest.mark.parametrize("take", [in_one_command, by_a_transaction])
def test_correct_retries_solve_the_third_exercise(take):
    mark = nb01.be_patient(patient(take))
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (patient(refreshed_at_every_try), "B tried for 120 ms after a crash and gave up"),
        (
            patient(refreshed_by_losers),
            'After a crash, the lock may never expire.\nFailing schedule "A A!"',
        ),
        (
            patient(expired_by_the_winner),
            'After a crash, the lock may never expire.\nFailing schedule "A A!"',
        ),
        (patient(without_an_end), "After a crash, the lock may never expire"),
        (while_not_set, "retries in a loop, limit the number of attempts."),
        (
            patient(in_one_command, ttl_ms=200),
            "After a crash, the waiting worker gives up before the lock expires",
        ),
        (patient(lambda me, ttl_ms: False), "Your function never reaches the block"),
        (
            patient(lambda me, ttl_ms: me.redis.set("lock", "x", px=ttl_ms)),
            "Mutual exclusion is violated",
        ),
    ],
)
def test_wrong_retries_get_specific_feedback(worker, sentence):
    mark = nb01.be_patient(worker)
    assert not mark.solved
    assert sentence in mark.sentence
