"""Replay rejects invalid schedules, and each kind of step follows its specification."""

import pytest
import redis

from locklab import LabkitError, Schedule, ScheduleError, explore, mutual_exclusion, replay
from locklab.engine.model.schedule import Move
from tests.locklab.bank import account, money_is_right
from tests.locklab.engine.programs import anything, lease, look_then_take, without_lock


def steps(trace):
    return [(str(s.move), s.at_ms, s.command, s.reply) for s in trace.steps]


def notes(trace):
    return [note for step in trace.steps for note in step.notes]


# -- Schedule validation ---------------------------------------------------------------------------


def test_a_partial_schedule_shows_the_pending_commands():
    trace = replay(without_lock, "A B", setup=account, partial=True)
    assert trace.about_to == "A will run: SET balance 70 · B will run: SET balance 70"
    assert str(trace).splitlines() == [
        "#  step  time  command      reply",
        '1  A     0 ms  GET balance  "100"',
        '2  B     0 ms  GET balance  "100"',
        "A will run: SET balance 70 · B will run: SET balance 70",
    ]
    assert not trace.complete


def test_a_schedule_that_stops_early_is_an_error_unless_partial():
    with pytest.raises(ScheduleError) as caught:
        replay(without_lock, "A B", setup=account)
    assert str(caught.value) == (
        'The schedule "A B" ends before all workers have finished. A will run: SET balance 70 · B '
        "will run: SET balance 70. Possible next steps: A B (or inject a failure: A- A? A~ A! B- "
        "B? B~ B! d). To stop here, pass partial=True."
    )
    assert caught.value.move_number == 3


def test_a_complete_schedule_is_accepted_with_partial():
    assert replay(without_lock, "A A B B", setup=account, partial=True).complete


def test_the_schedule_may_be_text_or_moves():
    text = "A B A B"
    assert replay(without_lock, text, setup=account) == replay(
        without_lock, Schedule.parse(text), setup=account
    )
    made = [Move("", letter) for letter in "ABAB"]
    assert replay(without_lock, made, setup=account).schedule == Schedule.parse(text)


@pytest.mark.parametrize(
    "schedule, number, reason, enabled",
    [
        (
            "A A A",
            3,
            "A has already finished (returned True)",
            ("B", "B-", "B?", "B~", "B!", "f", "d"),
        ),
        (
            "A t",
            2,
            "no key has a TTL and no worker is sleeping, so time would change nothing",
            ("A", "A-", "A?", "A~", "A!", "B", "B-", "B?", "B~", "B!", "d"),
        ),
        (
            "A C",
            2,
            "there is no worker C, only A, B",
            ("A", "A-", "A?", "A~", "A!", "B", "B-", "B?", "B~", "B!", "d"),
        ),
        ("A A! A", 3, "A has already finished (crashed)", ("B", "B-", "B?", "B~", "B!", "d")),
        ("A A B B A", 5, "A has already finished (returned True)", ()),
    ],
)
def test_an_impossible_step_is_explained_with_alternatives(schedule, number, reason, enabled):
    with pytest.raises(ScheduleError) as caught:
        replay(without_lock, schedule, setup=account)
    error = caught.value
    assert (error.move_number, error.enabled) == (number, enabled)
    assert f'Step {number}, "{Schedule.parse(schedule)[-1]}", is not possible' in str(error)
    assert reason in str(error)
    plain = " ".join(move for move in enabled if move in "AB")
    faults = " ".join(move for move in enabled if move not in "AB")
    possible = f"Possible next steps: {plain} (or inject a failure: {faults})."
    assert str(error).endswith(
        possible if enabled else "No step is possible: all workers have finished."
    )


def test_stepping_a_sleeping_worker_reports_its_wake_time():
    def sleeper(me):
        me.redis.incr("n")
        me.sleep(0.25)
        me.redis.incr("n")

    for move in ("A", "A?", "A~"):
        with pytest.raises(
            ScheduleError, match="A sleeps for 250 ms, until 250 ms\\. Possible next steps: B"
        ):
            replay(sleeper, f"A {move}")


def test_a_schedule_may_end_early_after_a_violation():
    """A counterexample ends at the violation, usually before all workers have finished."""
    trace = replay(look_then_take, "A B A B", check=mutual_exclusion)
    assert trace.broken == "A and B are both in the critical section"
    assert not trace.complete


def test_steps_after_the_end_are_rejected():
    with pytest.raises(ScheduleError, match='Step 3, "t".* all workers have finished. No step is'):
        replay(lease, "A A! t", workers="A")


# -- Lost replies, lost requests and crashes -------------------------------------------------------


def test_a_lost_reply_and_a_lost_request_differ_in_the_store_only():
    def worker(me):
        try:
            me.redis.incr("n")
        except Exception as error:
            return type(error), str(error)

    lost_reply, lost_request = (
        replay(worker, schedule, workers="A", check=reads("n")) for schedule in ("A?", "A~")
    )
    assert lost_reply.pending == lost_request.pending
    assert lost_reply.pending["A"].value[0] is redis.TimeoutError
    assert lost_reply.broken == "n is 1"
    assert lost_request.broken == "n is None"
    assert steps(lost_reply) == [("A?", 0, "INCRBY n 1", "(reply lost)")]
    assert steps(lost_request) == [("A~", 0, "INCRBY n 1", "(request lost)")]
    assert lost_reply.spoken == "A runs INCRBY n 1, and the reply is lost."
    assert lost_request.spoken == "A's INCRBY n 1 does not arrive."


def reads(key):
    return lambda lab: f"{key} is {lab.redis.get(key)}"


def test_me_redis_times_out_immediately():
    trace = replay(without_lock, "A? B B", setup=account)
    assert [step.at_ms for step in trace.steps] == [0, 0, 0]
    assert trace.pending["A"].how == "raised"


def test_a_worker_can_continue_after_a_timeout():
    def stubborn(me):
        try:
            me.redis.incr("n")
        except redis.TimeoutError:
            me.note("no answer")
        return me.redis.incr("n")

    assert replay(stubborn, "A? A", workers="A").pending["A"].value == 2
    assert replay(stubborn, "A~ A", workers="A").pending["A"].value == 1
    assert "no answer" in notes(replay(stubborn, "A~ A", workers="A"))


def test_a_crashed_worker_sends_no_more_commands():
    def worker(me):
        try:
            me.redis.set("lock", me.name)
            me.redis.incr("n")
        finally:
            me.redis.delete("lock")
            me.redis.set("cleaned", "up")

    trace = replay(worker, "A A! B B B B", check=lambda lab: str(lab.redis.keys()))
    assert trace.broken == "['cleaned', 'n']"  # written by B, which also deleted A's lock
    alone = replay(worker, "A A!", workers="A", check=lambda lab: str(lab.redis.keys()))
    assert alone.broken == "['lock']"
    assert (
        alone.spoken == "A runs SET lock A; A crashes before INCRBY n 1, which never reaches Redis."
    )


def test_a_worker_can_crash_while_it_sleeps():
    def worker(me):
        me.redis.set("lock", me.name, px=100)
        try:
            me.sleep(0.05)
        finally:
            me.redis.delete("lock")

    trace = replay(worker, "A A!", workers="A", check=reads("lock"))
    assert trace.broken == "lock is A"
    assert trace.pending["A"].how == "crashed"
    assert trace.spoken.endswith("A crashes while waiting.")


def test_a_worker_can_crash_before_its_first_command_and_after_a_pause():
    assert replay(lease, "A! B!").complete
    trace = replay(lease, "A t A!", workers="A")
    assert notes(trace) == ["A enters the critical section", "lock expires", "A has crashed"]


def test_a_crash_vacates_the_critical_section():
    trace = replay(lease, "A A! t B B B", check=mutual_exclusion)
    assert trace.broken is None


# -- Time ------------------------------------------------------------------------------------------


def test_a_key_with_px_100_exists_at_100_and_is_gone_at_101():
    def setter(me):
        me.redis.set("lock", "x", px=100)

    def at(ms):
        def reader(me):
            me.sleep(ms / 1000)
            return me.redis.get("lock"), me.redis.pttl("lock")

        return replay({"A": setter, "B": reader}, "A t B B").pending["B"].value

    def late(me):
        me.sleep(0.05)
        me.sleep(0.051)
        return me.redis.get("lock")

    assert at(99) == ("x", 1)
    assert at(100) == ("x", 0)
    assert replay({"A": setter, "B": late}, "A t t B").pending["B"].value is None


def test_t_advances_to_one_millisecond_after_the_ttl():
    trace = replay(lease, "A t", workers="A", partial=True)
    assert steps(trace)[1] == ("t", 101, "(time passes to 101 ms)", "")
    assert trace.steps[1].notes == ("lock expires",)
    assert trace.steps[1].spoken == "time passes to 101 ms (lock expires)"


@pytest.mark.parametrize("command", ["psetex", "pexpire", "set", "setex", "expire", "pexpireat"])
def test_all_ttl_commands_expire_at_the_same_millisecond(command):
    def worker(me):
        if command == "psetex":
            me.redis.execute_command("PSETEX", "k", 2000, "v")
        elif command == "setex":
            me.redis.execute_command("SETEX", "k", 2, "v")
        elif command == "set":
            me.redis.set("k", "v", px=2000)
        else:
            me.redis.set("k", "v")
            when = (
                1_767_225_602_000 if command == "pexpireat" else 2 if command == "expire" else 2000
            )
            getattr(me.redis, command)("k", when)
        me.redis.get("k")

    before = "A" if command in ("psetex", "setex", "set") else "A A"
    trace = replay(worker, f"{before} t", workers="A", partial=True)
    assert trace.steps[-1].at_ms == 2001


def test_simultaneous_expiries_and_wakeups_happen_in_one_step():
    def sleeper(me):
        me.redis.set(f"lease of {me.name}", 1, px=99)
        me.sleep(0.1)
        me.note(f"{me.name} is awake")
        me.redis.incr("n")

    trace = replay(sleeper, "C A B t B C A", workers="ABC")
    assert trace.steps[3].at_ms == 100
    assert trace.steps[3].notes == (
        "lease of A expires",
        "lease of B expires",
        "lease of C expires",
        "A wakes",
        "B wakes",
        "C wakes",
        "A is awake",
        "B is awake",
        "C is awake",
    )


def test_each_t_stops_at_the_next_deadline_only():
    def worker(me):
        me.redis.set("a", 1, px=50)
        me.redis.set("b", 1, px=80)
        me.sleep(0.1)

    trace = replay(worker, "A A t t t", workers="A")
    assert [step.at_ms for step in trace.steps] == [0, 0, 51, 81, 100]


def test_waking_up_does_not_take_a_step():
    def worker(me):
        me.sleep(0.1)
        me.note("between")
        me.redis.incr("n")

    trace = replay(worker, "t A", workers="A")
    assert trace.steps[0].notes == ("A wakes", "between")


def test_consecutive_sleeps_add_up():
    def worker(me):
        me.sleep(0.1)
        me.work(0.1)
        return me.now()

    trace = replay(worker, "t t", workers="A")
    assert [step.at_ms for step in trace.steps] == [100, 200]
    assert trace.pending["A"].value == 0.2


def test_t_counts_as_a_pause_only_if_a_worker_could_run():
    def worker(me):
        me.sleep(0.1)
        me.redis.incr("n")
        me.sleep(0.1)

    assert explore(worker, check=anything, workers="A", pauses=0).schedules == 1
    # t wakes both at 100, A and B run in either order, and t wakes both at 200. With a pause,
    # one worker runs and sleeps until 200, and time passes while the other could still run.
    assert explore(worker, check=anything, workers="AB", pauses=0).schedules == 2
    assert explore(worker, check=anything, workers="AB", pauses=1).schedules == 4


def test_a_pause_needs_a_deadline():
    assert explore(without_lock, check=anything, setup=account, pauses=0).schedules == 6
    assert explore(without_lock, check=anything, setup=account, pauses=5).schedules == 6


def test_no_time_passes_after_all_workers_finish():
    def worker(me):
        me.redis.set("k", 1, px=100)

    found = explore(worker, check=lambda lab: None if lab.now_ms == 0 else "late", pauses=0)
    assert (found.schedules, found.violating) == (2, 0)


def test_a_final_check_is_skipped_for_a_partial_schedule():
    trace = replay(without_lock, "A A B", setup=account, check=money_is_right, partial=True)
    assert trace.broken is None
    assert replay(without_lock, "A B A B", setup=account, check=money_is_right).broken


def test_each_worker_can_run_a_different_function():
    trace = replay({"A": without_lock, "Z": lease}, "Z A Z A Z", setup=account)
    assert trace.worker_names == ("A", "Z")
    assert trace.pending["Z"].value == "done"


def test_traces_compare_by_value_and_print_no_addresses():
    first, second = (replay(lease, "A A t B A B B") for _ in range(2))
    assert first == second
    assert str(first) == str(second) == repr(first)
    assert "0x" not in str(first)
    assert str(first).splitlines()[1:2] == [
        "1  A     0 ms    SET lock A-1 NX PX 100              OK     A enters the critical section"
    ]


def test_saving_a_trace_in_an_unknown_format_fails(tmp_path):
    with pytest.raises(LabkitError, match="unknown file extension"):
        replay(lease, "A A A", workers="A").save(tmp_path / "trace.gif")
