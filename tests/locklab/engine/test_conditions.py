"""A pass that rests on the user's judgement is undecided, until the user accepts that risk.

Long waits and missed wake-ups are in `test_lock_waits` and `test_wake_ups`.
"""

import contextlib

import pytest

from locklab import LabkitError, correct_lock, explore, serializable_outcome
from locklab.engine.model.verdict import Reason, Verdict
from locklab.stores import sqlite
from tests.locklab.engine.invariants.locks.workers import acquire, correct, count, fill, release

SEND = "redis.call('RPUSH', 'codes', redis.call('TIME')[1])"


def check(worker, invariant=serializable_outcome, **options):
    return explore(worker, check=invariant, **{"pauses": 0, **options})


def busy(me):
    return "busy"


def spends_a_credit_first(work=count):
    return lambda me: me.redis.incr("credits") and correct(work, busy)(me)


def pay(me):
    me.redis.incrby("paid", {"A": 10, "B": 20}[me.name])


def returns_early(me):
    if acquire(me) and not me.redis.exists("report"):
        fill(me)
        release(me)


def releases_with_another_token(me):
    if acquire(me):
        fill(me)
        if me.redis.get("k") == "another":
            me.redis.delete("k")


def with_user(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE users (id INT PRIMARY KEY, visits INT NOT NULL)",
        "INSERT INTO users VALUES (7, 0)",
    )


def insert_then_update(values="7, 1", user=7):
    def worker(me):
        me.redis.incr("requests")
        with contextlib.suppress(me.shared.db.IntegrityError):
            me.shared.db.execute(f"INSERT INTO users VALUES ({values})")
        me.shared.db.execute("UPDATE users SET visits = visits + 1 WHERE id = ?", user)

    return worker


def send_code(me):
    me.redis.eval(f"if redis.call('SET', 'recent', 1, 'NX', 'EX', 60) then {SEND} end", 0)


def by_the_end_time(lab):
    if lab.redis.llen("codes") > 1 and lab.now_ms < 60_000:
        return "two codes within a minute"


def by_the_writes(lab):
    first, *others = map(int, lab.redis.lrange("codes", 0, -1))
    if lab.now_ms > 10**12 or any(each - first < 60 for each in others):
        return "too slow, or two codes within a minute"


LOCK = {"invariant": correct_lock}
MODEL = {"invariant": lambda lab: None, "setup": with_user}
#: The worker, its options, the reason, the risk, and whether the report has a schedule.
DOUBTFUL = {
    "leftover": (spends_a_credit_first(), {}, Reason.LEFTOVER, "leftover:credits", True),
    "dropped work": (correct(pay), {}, Reason.WORK_DROPPED, "skipped-work:A skipped-work:B", True),
    "skipped release": (returns_early, LOCK, Reason.LOCK_NOT_RELEASED, "kept-lock:k", True),
    "failing release": (
        releases_with_another_token,
        LOCK,
        Reason.LOCK_NOT_RELEASED,
        "kept-lock:k",
        False,
    ),
    "duplicate key, and no write": (
        insert_then_update(user=8),
        MODEL,
        Reason.POSSIBLE_SLIP,
        "model:constraint",
        False,
    ),
    "other constraint": (
        insert_then_update("8, NULL"),
        MODEL,
        Reason.POSSIBLE_SLIP,
        "model:constraint",
        False,
    ),
    "end time": (
        send_code,
        {"invariant": by_the_end_time, "pauses": 1},
        Reason.END_TIME_EXCUSES,
        "model:now_ms",
        True,
    ),
}


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=pytest.mark.slow)
        if name in ("leftover", "skipped release")
        else name
        for name in DOUBTFUL
    ],
)
def test_a_condition_is_undecided_and_the_printed_option_accepts_it(name):
    worker, options, reason, risks, has_schedule = DOUBTFUL[name]
    result = check(worker, **options)
    assert (result.verdict, [each.reason for each in result.doubts]) == (
        Verdict.UNDECIDED,
        [reason],
    )
    assert f"add accept={risks.split()}" in str(result)
    assert ("To see it again" in str(result)) is has_schedule

    result = check(worker, **options, accept=risks.split())
    assert (result.verdict, result.option_warnings) == (Verdict.HOLDS, [])
    lines = [line for line in str(result).splitlines() if line.startswith("Accepted risk: ")]
    assert [line.rpartition(" (")[2] for line in lines] == [f"{', '.join(risks.split())})."]


RIGHT = {
    "the credit is spent under the lock": (correct(lambda me: me.redis.incr("credits"), busy), {}),
    "the refusal is reported": (correct(pay, busy), {}),
    "the other worker has the same work": (correct(count), {}),
    "every path releases": (correct(fill), LOCK),
    "no path releases": (lambda me: fill(me) if acquire(me) else None, LOCK),
    "the end time only demands more": (send_code, {"invariant": by_the_writes, "pauses": 1}),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", RIGHT)
def test_a_right_program_needs_no_option(name):
    worker, options = RIGHT[name]
    result = check(worker, **options)
    assert result.verdict is Verdict.HOLDS and "Accepted risk" not in str(result), result


def test_insert_or_else_update_passes_with_a_warning():
    result = check(insert_then_update(), **MODEL)
    assert result.verdict is Verdict.HOLDS, result
    assert "Warning: Check whether you intend that worker A violates a constraint" in str(result)


@pytest.mark.parametrize("risk", ["leftover:other", "kept-lock:credits"])
def test_a_risk_covers_only_its_own_kind_and_key(risk):
    result = check(spends_a_credit_first(), accept=risk)
    assert result.cause.reason is Reason.LEFTOVER
    assert f'The accepted risk "{risk}" matches nothing' in str(result).splitlines()[1]


def test_a_pass_warns_of_each_risk_that_matches_nothing():
    invariant = correct_lock.accepting("work-after-wait:other", "work-after-wait:k")
    result = check(correct(fill), invariant, accept="leftover:k")
    assert result.verdict is Verdict.HOLDS, result
    risks = [warning.split('"')[1] for warning in result.option_warnings]
    assert risks == ["leftover:k", "work-after-wait:other"]


def test_a_risk_in_the_wrong_place_names_the_right_one():
    with pytest.raises(LabkitError, match=r'Write correct_lock.accepting\("plain-release:k"\)'):
        check(correct(fill), accept="plain-release:k")
    with pytest.raises(LabkitError, match=r'Pass accept=\["leftover:k"\]'):
        correct_lock.accepting("leftover:k")


@pytest.mark.parametrize("accept", [pytest.param((), marks=pytest.mark.slow), "leftover:credits"])
def test_a_violation_wins(accept):
    result = check(spends_a_credit_first(), pauses=1, accept=accept)
    assert (result.verdict, result.doubts, result.option_warnings) == (Verdict.VIOLATED, (), [])


def test_a_forbidden_leftover_fails_even_if_it_is_accepted():
    invariant = serializable_outcome.forbidding_leftover("credits")
    result = check(spends_a_credit_first(), invariant, accept="leftover:credits")
    assert "was refused, but has" in result.counterexample.reason


def books_a_seat(click):
    def book(me):
        if me.redis.get("seat"):
            return "taken"
        click(me)
        return "booked" if me.redis.set("seat", me.name, nx=True) else "taken"

    return book


def test_a_losers_key_against_double_clicks_is_a_leftover():
    book = books_a_seat(lambda me: me.redis.set(f"click:{me.name}", 1, nx=True, ex=3))
    assert check(book).leading_doubt.reason is Reason.LEFTOVER
    assert check(book, accept=["leftover:click:*"]).verdict is Verdict.HOLDS
    forbidden = serializable_outcome.forbidding_leftover("click:*")
    assert check(book, forbidden).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("options", [{"nx": True}, {"ex": 3}])
def test_a_losers_permanent_or_overwritten_key_is_data(options):
    book = books_a_seat(lambda me: me.redis.set(f"click:{me.name}", 1, **options))
    assert check(book).verdict is Verdict.VIOLATED


def test_a_done_marker_of_a_worker_whose_work_is_missing_is_no_leftover():
    def handle(me):
        return me.redis.set(f"seen:{me.name}", 1, nx=True, ex=60) and correct(pay, busy)(me)

    assert check(handle).verdict is Verdict.VIOLATED
