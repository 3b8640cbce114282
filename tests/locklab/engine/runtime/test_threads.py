"""Threads that a worker starts or that are passed as a tuple, and how they are scheduled."""

import queue
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from math import comb, factorial

import pytest

from locklab import LabkitError, NotModelled, ScheduleError, explore, mutual_exclusion, replay
from locklab.engine.model.schedule import Schedule
from tests.locklab.engine.programs import anything, counting

pytestmark = pytest.mark.slow


def in_a_thread(me, work, daemon=None):
    thread = threading.Thread(target=work, daemon=daemon)
    thread.start()
    return thread


def beside(me):
    """One command in a thread, one beside it."""
    thread = in_a_thread(me, lambda: me.redis.incr("thread"))
    me.redis.incr("main")
    thread.join()
    return "done"


# -- Schedule counts -------------------------------------------------------------------------------


@pytest.mark.parametrize("commands", [1, 3])
def test_two_threads_interleave_like_two_workers(commands):
    """There are 2n choose n schedules in both cases."""
    threads = explore({"A": (counting(commands),) * 2}, check=anything, pauses=0)
    workers = explore(counting(commands), check=anything, pauses=0)
    assert threads.schedules == workers.schedules == comb(2 * commands, commands)


def test_the_schedule_count_of_threads_and_workers_is_multinomial():
    found = explore({"A": [counting(2)] * 3, "B": counting(2)}, check=anything, pauses=0)
    assert found.schedules == factorial(8) // 2**4


def test_a_crash_ends_all_threads_at_once():
    """Each incomplete prefix can end in a crash, and 6 schedules have no crash."""
    found = explore({"A": (counting(2),) * 2}, check=anything, pauses=0, faults="!")
    beginnings = sum(comb(a + b, a) for a in range(3) for b in range(3) if (a, b) != (2, 2))
    assert found.schedules == beginnings + comb(4, 2)


@pytest.mark.parametrize("commands", [1, 2, 3])
def test_a_delayed_reply_adds_one_step(commands):
    """At most one of the 2n commands is split into two steps."""
    found = explore(counting(commands), check=anything, pauses=0, faults="-")
    n = commands
    assert found.schedules == comb(2 * n, n) + 2 * n * comb(2 * n + 1, n)


# -- Threading features ----------------------------------------------------------------------------


def test_a_thread_is_scheduled_separately_and_can_be_joined():
    assert explore(beside, check=anything, workers="A", pauses=0).schedules == 2
    trace = replay(beside, "A A2", workers="A")
    assert trace.steps[1].notes == ("A2 has ended", "A returned 'done'")
    assert replay(beside, "A", workers="A", partial=True).about_to == (
        "A waits for a thread forever · A2 will run: INCRBY thread 1"
    )


def test_threading_primitives_and_queues_work():
    def worker(me):
        ready, condition, lock = threading.Event(), threading.Condition(), threading.RLock()
        inbox, gate = queue.Queue(), threading.Semaphore(0)
        seen = []

        def helper():
            ready.wait()
            seen.append(me.redis.incr("n"))
            with condition:
                condition.notify_all()
            seen.append(inbox.get())
            with lock, lock:
                me.redis.incr("n")
            gate.release()

        in_a_thread(me, helper)
        with condition:
            ready.set()
            condition.wait()
        with lock:
            inbox.put("letter")
            seen.append(me.redis.incr("n"))
        gate.acquire()
        return seen

    trace = replay(worker, "A2 A A2", workers="A")
    assert trace.pending["A"].value == [1, "letter", 2]
    assert explore(worker, check=anything, workers="A", pauses=0).schedules == 1


def test_a_timer_fires_in_virtual_time_and_can_be_cancelled():
    def worker(me, cancel=False):
        timer = threading.Timer(0.05, me.redis.incr, ["late"])
        timer.start()
        if cancel:
            timer.cancel()
        me.sleep(0.1)
        return me.redis.get("late")

    assert replay(worker, "t A2 t A", workers="A").pending["A"].value == "1"
    trace = replay(lambda me: worker(me, cancel=True), "t A", workers="A")
    assert [step.at_ms for step in trace.steps] == [100, 100]


def test_an_executor_runs_its_work_in_threads():
    def worker(me):
        with ThreadPoolExecutor(2) as pool:
            return list(pool.map(me.redis.incr, ["a", "a"]))

    assert replay(worker, "A2 A3", workers="A").pending["A"].value == [1, 2]
    assert replay(worker, "A3 A2", workers="A").pending["A"].value == [2, 1]


def test_a_thread_lock_provides_mutual_exclusion():
    def worker(me, lock=True):
        guard = threading.Lock()

        def withdraw():
            with guard if lock else threading.Lock():
                me.redis.set("balance", int(me.redis.get("balance")) - 30)

        other = in_a_thread(me, withdraw)
        withdraw()
        other.join()

    def right(lab):
        return None if lab.redis.get("balance") == "40" else "money is lost"

    def setup(lab):
        lab.redis.set("balance", 100)

    bounds = {"check": right, "workers": "A", "setup": setup, "pauses": 0}
    assert explore(worker, **bounds).violating == 0
    assert explore(lambda me: worker(me, lock=False), **bounds).violating == 4


def test_acquiring_a_thread_lock_can_time_out():
    def worker(me):
        lock = threading.Lock()
        lock.acquire()
        return lock.acquire(timeout=0.05), lock.acquire(blocking=False), me.now()

    assert replay(worker, "t", workers="A").pending["A"].value == (False, False, 0.05)


def test_simultaneous_sleepers_wake_in_name_order():
    def worker(me):
        in_a_thread(me, lambda: (me.sleep(0.05), me.note("second")))
        me.sleep(0.05)
        me.note("first")

    trace = replay({"A": worker, "B": worker}, "t")
    woken = [note for note in trace.steps[0].notes if note.endswith("wakes")]
    assert woken == ["A wakes", "A2 wakes", "B wakes", "B2 wakes"]


def test_the_token_of_a_redis_py_lock_is_thread_local():
    def worker(me):
        lock = me.redis.lock("lock", timeout=10)
        lock.acquire()
        in_a_thread(me, lambda: me.note(f"token {lock.local.__dict__.get('token')}")).join()
        lock.release()

    trace = replay(worker, "A A", workers="A")
    assert "token None" in trace.steps[0].notes


def test_thread_names_and_ids_are_deterministic():
    def worker(me):
        seen = []
        for _ in range(2):
            in_a_thread(
                me, lambda: seen.append((threading.current_thread().name, threading.get_ident()))
            ).join()
        return seen, threading.current_thread() is threading.main_thread()

    names = [("Thread-1 (<lambda>)", 2), ("Thread-2 (<lambda>)", 3)]
    for _ in range(2):
        assert replay(worker, "", workers="A").pending["A"].value == (names, True)


# -- Thread termination ----------------------------------------------------------------------------


def test_an_exception_ends_its_thread_and_not_the_process():
    def worker(me):
        in_a_thread(me, lambda: me.redis.get("n") + 1)
        me.redis.incr("n")
        return "done"

    trace = replay(worker, "A2 A", workers="A")
    assert trace.steps[0].notes[0].startswith("A2 raised TypeError")
    assert (str(trace.pending["A"]), trace.pending["A2"].how) == ("returned 'done'", "raised")


def test_a_process_ends_with_its_last_non_daemon_thread():
    def worker(me, daemon):
        in_a_thread(me, lambda: (me.redis.incr("n"), me.redis.incr("n")), daemon=daemon)
        me.redis.incr("main")

    assert [
        explore(lambda me, d=d: worker(me, d), check=anything, workers="A", pauses=0).schedules
        for d in (False, True)
    ] == [3, 3]
    assert replay(lambda me: worker(me, True), "A", workers="A").complete
    assert not replay(lambda me: worker(me, False), "A", workers="A", partial=True).complete


def test_deadlocked_threads_are_reported_as_stuck():
    def worker(me):
        one, two = threading.Lock(), threading.Lock()

        def other():
            with two:
                me.redis.incr("n")
                with one:
                    pass

        in_a_thread(me, other)
        with one:
            me.redis.incr("n")
            with two:
                pass

    def nobody_is_stuck(lab):
        return lab.outcome["A"].reason if lab.outcome["A"] == "stuck" else None

    found = explore(worker, check=nobody_is_stuck, workers="A", pauses=0)
    assert (found.schedules, found.violating) == (2, 2)
    assert found.counterexample.reason == "waits for a thread forever"


def test_two_threads_of_one_process_can_violate_mutual_exclusion():
    def inside(me):
        with me.critical_section():
            me.redis.incr("n")

    found = explore({"A": (inside, inside)}, check=mutual_exclusion, pauses=0)
    assert found.counterexample.reason == "A and A2 are both in the critical section"


# -- Faults, errors and cleanup --------------------------------------------------------------------


def test_faults_can_be_injected_into_a_thread():
    def worker(me):
        in_a_thread(me, lambda: me.redis.incr("n"))
        me.redis.incr("main")
        return me.redis.get("n")

    for schedule, value in [
        ("A2? A A", "1"),
        ("A2~ A A", None),
        ("A2~ A2^ A A", "1"),
        ("A2- A A A2", "1"),
    ]:
        assert replay(worker, schedule, workers="A").pending["A"].value == value, schedule


@pytest.mark.parametrize(
    ("schedule", "output"),
    [
        (
            "A3",
            '"A3", is not possible at the start: there is no thread A3, only A, A2\\. Possible '
            "next steps: A A2 ",
        ),
        ("A2 A2", r"A2 has already finished\."),
        ("A A", "A waits for a thread forever"),
        ("A2^", r"A2 has no delayed request \(delay one with A2~ first\)"),
        ("C2", "there is no worker C, only A"),
    ],
)
def test_an_impossible_thread_step_is_explained(schedule, output):
    with pytest.raises(ScheduleError, match=output):
        replay(beside, schedule, workers="A")


def test_a_crash_applies_to_the_whole_process():
    assert str(replay(beside, "A!", workers="A").pending["A"]) == "crashed"
    with pytest.raises(ScheduleError, match="all its threads. Write A!"):
        Schedule.parse("A2!")


@pytest.mark.parametrize("threads", [(), (beside, 3), (beside, None)])
def test_the_threads_of_a_worker_must_be_functions(threads):
    with pytest.raises(LabkitError, match="Worker A is"):
        explore({"A": threads}, check=anything)


def test_joining_an_external_thread_is_rejected():
    foreign = threading.Thread(target=time.sleep, args=(0,))
    foreign.start()
    foreign.join()
    with pytest.raises(NotModelled, match="which it did not start"):
        replay(lambda me: foreign.join(), "", workers="A")


def test_threading_is_restored_afterwards():
    names = ("Lock", "RLock", "local", "get_ident", "current_thread", "_allocate_lock", "_counter")
    before = [getattr(threading, name) for name in names] + [queue.SimpleQueue]
    methods = [vars(threading.Thread)[name] for name in ("start", "join", "is_alive")]
    running = threading.enumerate()
    explore(beside, check=anything, faults="?!")
    with pytest.raises(ScheduleError):
        replay(beside, "A9")
    assert [getattr(threading, name) for name in names] + [queue.SimpleQueue] == before
    assert [vars(threading.Thread)[name] for name in ("start", "join", "is_alive")] == methods
    assert [thread for thread in threading.enumerate() if thread not in running] == []
