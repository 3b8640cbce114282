"""The graders of released notebook 02 accept correct answers and explain wrong ones."""

import pytest
import redis

from labkit.exercises import nb02
from locklab import explore
from locklab.locks import (
    COMPARE_AND_DELETE,
    COMPARE_AND_RENEW,
    Acquired,
    OwnerCheckedRenewal,
    Renewed,
    TokenAwareAcquire,
    Unknown,
)

pytestmark = [pytest.mark.slow, pytest.mark.sample(1)]

# -- exercise 1 -----------------------------------------------------------------------------------


def test_the_stored_shortest_schedule_matches_the_search():
    found = explore(nb02.watches, check=nb02.only_owner, pauses=1).counterexample
    assert str(found.schedule) == nb02.SHORTEST_WATCHES


@pytest.mark.parametrize("schedule", [nb02.SHORTEST_WATCHES, "B B B B t A B", "AAAAtBBA"])
def test_any_counterexample_solves_the_first_exercise(schedule):
    mark = nb02.break_it(schedule)
    assert mark.solved
    assert "deleted a lock held by" in mark.sentence


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A A A A A", "A will run: UNWATCH"),
        ("A A A t B A", "A will run: UNWATCH"),
        ("A t B A A", "A will run: GET lock"),
        ("A A A A t B x", '"x" is not a valid step'),
    ],
)
def test_schedules_without_a_violation_get_a_hint(schedule, sentence):
    mark = nb02.break_it(schedule)
    assert not mark.solved
    assert sentence in str(mark)


# -- exercise 2 -----------------------------------------------------------------------------------


def renewing(renew, *, ttl_ms=100):
    """The worker of the exercise, with another renewal."""

    def worker(me):
        token = me.token()
        if not me.redis.set("lock", token, nx=True, px=ttl_ms):
            return False
        with me.critical_section():
            me.work(0.08)
            if not renew(me.redis, token):
                return False
            me.work(0.08)
        me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
        return True

    return worker


def watch_and_renew(client, token):
    with client.pipeline() as pipe:
        pipe.watch("lock")
        if pipe.get("lock") != token:
            return False
        pipe.multi()
        pipe.pexpire("lock", 100)
        try:
            return pipe.execute()[0]
        except redis.WatchError:
            return False


def of_the_ladder(me):
    lock = OwnerCheckedRenewal(me.redis, "lock", ttl_ms=100, token=me.token)
    got = lock.acquire()
    if not isinstance(got, Acquired):
        return False
    with me.critical_section():
        me.work(0.08)
        renewed = lock.renew(got.grant)
        if not isinstance(renewed, Renewed):
            return False
        me.work(0.08)
    lock.release(renewed.grant)
    return True


by_script = renewing(lambda client, token: client.eval(COMPARE_AND_RENEW, 1, "lock", token, 100))


@pytest.mark.parametrize("worker", [by_script, renewing(watch_and_renew), of_the_ladder])
def test_owner_checked_renewals_solve_the_second_exercise(worker):
    mark = nb02.renew_it(worker)
    assert mark.solved, mark
    assert "The invariant holds in all" in mark.sentence


def entering_only(me):
    token = me.token()
    if not me.redis.set("lock", token, nx=True, px=100):
        return False
    with me.critical_section():
        me.note("nothing to do")
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
    return True


def asking_for_ever(me):
    while not me.redis.set("lock", "taken", nx=True, px=100):
        pass
    with me.critical_section():
        me.work(0.16)
    me.redis.delete("lock")


RELOCK = """\
if redis.call("GET", KEYS[1]) == ARGV[1] or redis.call("EXISTS", KEYS[1]) == 0 then
    redis.call("SET", KEYS[1], ARGV[1], "PX", ARGV[2])
    return 1
end
return 0
"""
NOT_YOURS = "Your renewal, or your release, changes a lock that is not yours."


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (renewing(lambda client, token: client.pexpire("lock", 100)), NOT_YOURS),  # the stub
        (
            renewing(
                lambda client, token: client.get("lock") == token and client.pexpire("lock", 100)
            ),
            NOT_YOURS,
        ),
        (
            renewing(lambda client, token: True),
            "Even without a pause, your lease expires before the work is done",
        ),
        (
            renewing(lambda client, token: True, ttl_ms=200),
            "A long TTL delays recovery from a crash. Renew a short lease instead",
        ),
        (
            renewing(lambda client, token: client.eval(RELOCK, 1, "lock", token, 100)),
            "Your renewal recreates an expired lease",
        ),
        (lambda me: False, "Your function never reaches the block"),
        (
            renewing(lambda client, token: tokne),  # noqa: F821
            "Your function raised NameError",
        ),
        (
            renewing(lambda client, token: client.eval(COMPARE_AND_RENEW, ["lock", token], 1)),
            "no failures injected, your function raised",
        ),
        (
            renewing(lambda client, token: client.pexpire("lock", 0.1)),
            "no failures injected, your function",
        ),
        (
            renewing(
                lambda client, token: (
                    client.eval(COMPARE_AND_RENEW, 1, "lock", token, 100) or "never mind"
                )
            ),
            "Your worker continues after a failed renewal",
        ),
        (
            renewing(
                lambda client, token: client.execute_command(
                    "SET", "lock", token, "IFEQ", token, "PX", 100
                )
            ),
            "your function raised ResponseError",
        ),
        (entering_only, "The work is not done: it takes 160 ms."),
        (asking_for_ever, "retries in a loop, limit the number of attempts."),
    ],
)
def test_wrong_renewals_get_specific_feedback(worker, sentence):
    mark = nb02.renew_it(worker)
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 3 -----------------------------------------------------------------------------------


def asking(attempt, *, tries=2):
    """The worker of the exercise; `attempt` says True, False, or raises when no answer comes."""

    def worker(me):
        token = me.token()
        for number in range(tries):
            try:
                if not attempt(me, token, number):
                    return False
                break
            except redis.TimeoutError:
                me.note("no answer")
        else:
            return "unknown"
        with me.critical_section():
            me.redis.incr("done")
        me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
        return True

    return worker


def before(me, token):
    return me.redis.set("lock", token, nx=True, get=True, px=100)


def read_back(me, token, number):
    taken = me.redis.set("lock", token, nx=True, px=100)
    return taken or (number > 0 and me.redis.get("lock") == token)


def aware(me):
    lock = TokenAwareAcquire(me.redis, "lock", ttl_ms=100, token=me.token)
    got = lock.acquire()
    if isinstance(got, Unknown):
        got = lock.acquire(again=got)
    if not isinstance(got, Acquired):
        return False
    with me.critical_section():
        me.redis.incr("done")
    lock.release(got.grant)
    return True


with_get = asking(lambda me, token, number: before(me, token) in (None, token))


@pytest.mark.parametrize("worker", [with_get, asking(read_back), aware])
def test_a_retry_that_recognizes_its_token_solves_the_third_exercise(worker):
    mark = nb02.ask_again(worker)
    assert mark.solved, mark


def deleting(me):
    token = me.token()
    try:
        taken = me.redis.set("lock", token, nx=True, px=100)
    except redis.TimeoutError:
        me.redis.delete("lock")  # to be on the safe side
        taken = me.redis.set("lock", token, nx=True, px=100)
    if not taken:
        return False
    with me.critical_section():
        me.redis.incr("done")
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
    return True


def presuming(me):
    token = me.token()
    try:
        if not me.redis.set("lock", token, nx=True, px=100):
            return False
    except redis.TimeoutError:
        me.note("it will have worked")
    with me.critical_section():
        me.redis.incr("done")
    me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
    return True


@pytest.mark.parametrize(
    ("worker", "sentence"),
    [
        (
            asking(lambda me, token, number: me.redis.set("lock", token, nx=True, px=100)),
            "After a lost reply, your worker gives up although it holds the lock",
        ),  # the stub
        (deleting, "You delete a lock that is not yours."),
        (presuming, "After a lost request, your worker enters without the lock"),
        (
            asking(lambda me, token, number: before(me, token) == token),
            "Your function never reaches the block",
        ),
        (
            asking(lambda me, token, number: before(me, token)),
            "Your worker acquires the lock but gives up. A nil reply means that it was free",
        ),
        (
            asking(lambda me, token, number: number or before(me, token) is None),
            "After a lost request, your worker enters without the lock",
        ),
        (
            asking(lambda me, token, number: before(me, token) in (None, token), tries=1),
            "After a lost reply, the lock is held but never used",
        ),
        (asking(lambda me, token, number: True), "Mutual exclusion is violated"),
    ],
)
def test_wrong_retries_get_specific_feedback(worker, sentence):
    mark = nb02.ask_again(worker)
    assert not mark.solved
    assert sentence in mark.sentence
