"""The graders of released notebook 08 accept correct answers and explain wrong ones."""

import pytest

from labkit.exercises import nb08
from locklab import explore, mutual_exclusion
from locklab.locks import COMPARE_AND_DELETE, COMPARE_AND_RENEW, TAKE_AND_COUNT

pytestmark = pytest.mark.slow

# -- the opening question -------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A C f B", "What is lost has nothing to do with the lock."),
        ("A A f B  # right after the work", "A had done its work by then."),
        ("A A A C f B", "A had released the lock by then."),
    ],
)
def test_a_harmless_failover_is_attributed_to_luck(schedule, sentence):
    mark = nb08.place_the_failover(schedule)
    assert mark.solved
    assert mark.sentence == f"{sentence} That was luck."


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        (
            "A f B",
            "A and B are both in the critical section: the replica had not seen that A took the "
            "lock.",
        ),
        ("A A A f B", "B is refused, and nobody has the lock"),
        ("C f B", 'Write steps of A and C, and then f B, such as "A f B".'),
        ("A t f B", "Write steps of A and C"),
        ("A f C B", "Write steps of A and C"),
        ("A A A A f B", 'Step 4, "A", is not possible'),
    ],
)
def test_a_harmful_or_invalid_failover_gets_specific_feedback(schedule, sentence):
    mark = nb08.place_the_failover(schedule)
    assert not mark.solved
    assert sentence in mark.sentence


def test_more_replica_lag_makes_the_same_failover_harmful():
    assert not nb08.place_the_failover("A C f B", behind=2).solved


# -- exercise 1 -----------------------------------------------------------------------------------


def test_the_stored_shortest_schedule_matches_the_search():
    found = explore(
        nb08.waits_for_a_replica,
        setup=nb08.with_a_replica,
        check=mutual_exclusion,
        faults="f",
        pauses=0,
    )
    assert str(found.counterexample.schedule) == nb08.SHORTEST_CONFIRMED


@pytest.mark.parametrize("schedule", [nb08.SHORTEST_CONFIRMED, "B B f A A"])
def test_any_counterexample_solves_the_first_exercise(schedule):
    assert nb08.break_it(schedule).solved


@pytest.mark.parametrize(
    ("schedule", "sentence"),
    [
        ("A A A", "the invariant still holds"),
        ("A A t B B", "A pause (t) breaks any lease. Use a failover (f) instead"),
        ("A A A f B B", "the invariant still holds"),
        ("f A A", 'Step 1, "f", is not possible'),
    ],
)
def test_schedules_without_a_violation_get_a_hint(schedule, sentence):
    mark = nb08.break_it(schedule)
    assert not mark.solved
    assert sentence in str(mark)


# -- exercise 2 -----------------------------------------------------------------------------------


def test_the_dashboard_shows_a_flush_and_not_a_restart():
    """The keys are gone, but uptime and the connection counter have not been reset."""
    assert (
        nb08.dashboard()
        == """\
                            03:11   03:12   03:13
uptime_in_seconds           912340  912400  912460
keys                        48112   31      95
evicted_keys                0       0       0
role                        master  master  master
total_connections_received  81604   81611   81615
calls of FLUSHDB            0       1       1"""
    )


def test_only_one_cause_fits_the_dashboard():
    fits = [
        cause
        for cause in nb08.SIGNS["keys"]
        if all(signs[cause] == signs[nb08.CAUSE] for signs in nb08.SIGNS.values())
    ]
    assert fits == ["a FLUSHDB"]


@pytest.mark.parametrize(
    "signals",
    [
        ("uptime_in_seconds", "calls of FLUSHDB"),
        ("total_connections_received", "uptime_in_seconds"),
    ],
)
def test_two_signals_that_rule_out_a_restart_solve_the_second_exercise(signals):
    assert nb08.diagnose("a FLUSHDB", *signals).solved


@pytest.mark.parametrize(
    ("answer", "sentence"),
    [
        (("an eviction", "evicted_keys", "keys"), "keys: after an eviction it goes on as before."),
        (("a restart", "keys"), "uptime_in_seconds: after a restart it begins at 0. Here it goes"),
        (("a FLUSHDB", "keys", "uptime_in_seconds"), "But keys looks the same after a restart."),
        (("a FLUSHDB",), "The cause is right. Name two signals"),
        (("a FLUSHDB", "role", "role"), "The cause is right. Name two signals"),
        (("the moon",), '"the moon" is not in the list: a FLUSHDB, a restart,'),
        (("a FLUSHDB", "up"), '"up" is not in the list: uptime_in_seconds, keys,'),
    ],
)
def test_wrong_diagnoses_get_specific_feedback(answer, sentence):
    mark = nb08.diagnose(*answer)
    assert not mark.solved
    assert sentence in mark.sentence


# -- exercise 3 -----------------------------------------------------------------------------------

NEXT = "UPDATE number SET last = last + 1 RETURNING last"


def numbered(number, still_mine=lambda me, token: True):
    def worker(me):
        token = me.token()
        got = number(me, token)
        if got is None:
            return "busy"
        if not still_mine(me, token):
            return "lost"
        accepted = me.shared.row.write(me.name, got)
        me.redis.eval(COMPARE_AND_DELETE, 1, "lock", token)
        return "done" if accepted else "too late"

    return worker


def taken(me, token):
    return me.redis.set("lock", token, nx=True, px=100)


def from_redis(me, token):
    return me.redis.eval(TAKE_AND_COUNT, 2, "lock", "fence", token, 100)


def from_the_database(me, token):
    return me.shared.numbers.execute(NEXT).value if taken(me, token) else None


def before_the_lock(me, token):
    number = me.shared.numbers.execute(NEXT).value
    return number if taken(me, token) else None


def looks(me, token):
    return me.redis.get("lock") == token


def renews(me, token):
    return me.redis.eval(COMPARE_AND_RENEW, 1, "lock", token, 100)


@pytest.mark.parametrize("still_mine", [looks, renews])
def test_a_database_token_and_an_owner_check_solve_the_third_exercise(still_mine):
    mark = nb08.number_it(numbered(from_the_database, still_mine))
    assert mark.solved, mark


@pytest.mark.parametrize(
    ("number", "still_mine", "sentence"),
    [
        (from_redis, looks, 'the holder\'s write is rejected.\nFailing schedule "A A A f B B B"'),
        (from_the_database, lambda me, token: True, "After a failover, a stale write is accepted"),
        (before_the_lock, looks, "Without any fault, the holder's write is rejected"),
        (lambda me, token: None, looks, "No worker writes"),
        (
            lambda me, token: taken(me, token) and 1,
            looks,
            "Without any fault, the holder's write is rejected",
        ),
    ],
)
def test_wrong_fencing_tokens_get_specific_feedback(number, still_mine, sentence):
    mark = nb08.number_it(numbered(number, still_mine))
    assert not mark.solved
    assert sentence in mark.sentence
