"""Invalid input produces an error or a verdict that explains the problem and how to fix it.

No test here may hang: the watchdog or a search bound must stop every endless worker.
"""

import inspect
import itertools
import re
import signal
import subprocess
import sys
import threading
import time
from types import SimpleNamespace

import pytest
import redis

from locklab import (
    LabkitError,
    NotModelled,
    assert_holds,
    explore,
    mutual_exclusion,
    replay,
    simulate,
)
from locklab.engine.model.errors import CheckError, NondeterminismError, WorkerStuckInPython
from locklab.engine.program import ProgramOptions
from locklab.engine.runtime import process
from tests.locklab.engine.programs import anything, counting, lease, look_then_take
from tests.project.source import ROOT

pytestmark = pytest.mark.slow


def one(me):
    me.redis.incr("n")


@pytest.fixture
def impatient(monkeypatch):
    monkeypatch.setattr(process, "BUSY_LOOP_LIMIT_S", 0.1)


def refused(kind, pattern, worker=one, **arguments):
    """Exploring raises this kind of error, and its message fits; what is not simulated, it says."""
    arguments.setdefault("check", anything)
    if kind is NotModelled:
        found = explore(worker, **arguments)
        assert found.verdict == "undecided" and not found.exact
        assert re.search(pattern, found.undecided), found.undecided
        return found
    with pytest.raises(kind) as caught:
        explore(worker, **arguments)
    assert re.search(pattern, str(caught.value)), str(caught.value)
    return caught.value


# -- Workers that never terminate ------------------------------------------------------------------


def test_a_busy_loop_is_stopped_and_reported(impatient):
    def spins(me):
        while True:
            pass

    refused(
        WorkerStuckInPython, r"Worker A ran for 0\.1 s without sending a command.*me\.sleep", spins
    )
    with pytest.raises(WorkerStuckInPython):
        replay(spins, "A")


def test_a_busy_loop_that_catches_exceptions_is_stopped(impatient):
    def spins(me):
        me.redis.get("k")
        while True:
            try:
                sum(range(1_000))
            except Exception:
                pass

    refused(WorkerStuckInPython, "Worker A ran for", spins)


def test_a_busy_loop_in_a_finally_block_is_stopped_after_a_crash(impatient):
    def spins(me):
        try:
            me.redis.get("k")
        finally:
            while True:
                pass

    refused(WorkerStuckInPython, "Worker A ran for", spins, workers="A", faults="!")


def test_busy_waiting_on_the_clock_suggests_sleeping():
    def waits(me):
        while time.monotonic() < 5:
            pass

    refused(
        WorkerStuckInPython, r"Worker A read the clock 10,000 times.*me\.sleep\(seconds\)", waits
    )


def test_busy_waiting_with_zero_sleeps_is_stopped():
    def naps(me):
        while not me.now():
            time.sleep(0)

    refused(WorkerStuckInPython, "read the clock", naps)


def test_a_busy_machine_is_not_mistaken_for_a_spinning_worker(monkeypatch):
    """Only CPU time counts, so a worker that waits for the operating system is not stuck."""
    monkeypatch.setattr(process, "BUSY_LOOP_LIMIT_S", 0.2)

    real_lock = threading.Lock()
    real_lock.acquire()

    def waits(me):
        real_lock.acquire(timeout=0.5)
        return me.redis.incr("n")

    assert replay(waits, "A", workers="A").pending["A"].value == 1


@pytest.mark.parametrize("pause_s", [0, 0.1])
def test_endless_polling_stops_the_search_at_moves_max(pause_s):
    def polls(me):
        while me.redis.get("never") is None:
            me.sleep(pause_s)

    found = explore(polls, check=anything, pauses=0, moves_max=12)
    assert (found.verdict, found.schedules, found.exact) == ("gave up", 0, False)
    assert found.stopped == "moves_max=12"
    assert found.cut == {0: 2**12, 0.1: 2**4}[pause_s]  # two interleavings per round of A, B, t
    assert "The search is not complete: moves_max=12" in str(found)
    assert "0 schedules" not in str(found)


def test_a_simulation_that_does_not_end_stops_at_moves_max():
    def polls(me):
        while me.redis.get("never") is None:
            me.sleep(0.1)

    trace = simulate(polls, moves_max=9)
    assert len(trace.steps) == 9
    assert not trace.complete


def test_a_violation_before_the_bound_is_still_a_violation():
    def polls(me):
        me.redis.set("lock", me.name)
        with me.critical_section():
            while me.redis.get("never") is None:
                pass

    found = explore(polls, check=mutual_exclusion, moves_max=5)
    assert (found.verdict, found.exact) == ("violated", False)
    assert str(found.counterexample.schedule) == "A B"
    assert "violated, before any schedule was complete" in str(found)


# -- Nondeterministic workers ----------------------------------------------------------------------


def test_reading_a_real_clock_is_reported_as_nondeterminism():
    def decides(me):
        me.redis.set("at", time.process_time_ns())
        me.redis.get("at")
        me.redis.get("other")

    error = refused(NondeterminismError, r"Worker A is not deterministic", decides)
    assert str(error).count("SET at") == 2


def test_hidden_state_is_reported_as_nondeterminism():
    runs = []

    def counts(me):
        runs.append(1)
        me.redis.set("runs", len(runs))
        me.redis.get("runs")
        me.redis.get("other")

    refused(NondeterminismError, r"0 so far[\s\S]*SET runs 1", counts)


@pytest.mark.parametrize(
    "tells",
    [
        lambda me, number: me.redis.rpush("given", number),
        lambda me, number: me.event("granted", number=number),
        lambda me, number: [number],
    ],
    ids=["a command", "an event", "what it returns"],
)
@pytest.mark.parametrize("symmetry", [False, True])
def test_an_in_process_shared_counter_is_rejected(tells, symmetry):
    ids = itertools.count(1)

    def numbers(me):
        if me.redis.set("lock", me.name, nx=True, px=1000):
            me.redis.incr("n")
            return tells(me, next(ids))

    refused(NondeterminismError, "a global variable", numbers, symmetry=symmetry)


def test_an_in_process_lock_flag_is_rejected():
    busy = set()

    def worker(me):
        if not busy:
            busy.add(me.name)
            with me.critical_section():
                me.redis.incr("n")
            busy.clear()

    refused(NondeterminismError, "a global variable", worker, check=mutual_exclusion)


def test_a_write_only_shared_list_does_not_affect_the_result():
    seen = []

    def plain(me):
        me.redis.incr("n")
        return SimpleNamespace(redis=me.redis)  # a new object each time

    def collects(me):
        seen.append(me.name)
        return plain(me)

    found, same = (
        explore({"A": worker, "B": worker}, check=anything) for worker in (collects, plain)
    )
    assert seen and found.verdict == "holds within bounds"
    assert str(found) == str(same)


def test_confirming_a_counterexample_detects_hidden_state():
    runs = []

    def counts(me):
        runs.append(1)
        me.redis.get("k")
        return len(runs)

    refused(
        NondeterminismError,
        'Two runs of "A" differ at step 1',
        counts,
        workers="A",
        check=lambda lab: "wrong",
    )


def test_an_irreproducible_counterexample_is_reported():
    runs = []

    def gives_up_later(me):
        runs.append(1)
        me.redis.get("k")
        if len(runs) == 1:
            me.redis.get("k")

    refused(
        NondeterminismError,
        'The second time: Step 2, "A", is not possible .* A has already finished',
        gives_up_later,
        workers="A",
        check=lambda lab: "wrong",
    )


def test_a_nondeterministic_check_is_reported():
    asked = []

    def changes(lab):
        asked.append(1)
        return f"asked {len(asked)} times"

    refused(
        NondeterminismError,
        "gave different verdicts. First: asked .* times. Then: asked .* times",
        check=changes,
    )


# -- Checks ----------------------------------------------------------------------------------------


def test_an_exception_in_a_check_is_reported_with_the_outcomes():
    def broken_check(lab):
        return lab.nothing

    error = refused(CheckError, "The check broken_check raised AttributeError", check=broken_check)
    assert "{'A': 'returned', 'B': 'returned'}" in str(error)
    assert isinstance(error.__cause__, AttributeError)


@pytest.mark.parametrize("answer", [True, False, 0, [], "".join])
def test_a_check_must_return_none_or_a_string(answer):
    refused(
        CheckError,
        "must return None when the invariant holds, or a string",
        check=lambda lab: answer,
    )


def test_a_check_must_be_read_only():
    refused(
        CheckError,
        'The check ran "SET n 0", which changes the store. A check must be read-only',
        check=lambda lab: lab.redis.set("n", 0) and None,
    )


@pytest.mark.parametrize("check", [5, "mutual_exclusion", [anything, 5], object()])
def test_an_invalid_check_argument_is_rejected(check):
    refused(
        CheckError,
        "is neither an invariant .* nor a function that takes the finished lab",
        check=check,
    )


@pytest.mark.parametrize("check", [None, []])
def test_exploring_needs_a_check(check):
    refused(LabkitError, "explore needs a check", check=check)


def test_explorations_can_be_nested_in_a_check():
    def inner(lab):
        found = explore(one, check=anything, workers="ABC")
        return None if found.schedules == 6 else f"{found.schedules} schedules"

    assert explore(one, check=inner).verdict == "holds within bounds"


# -- Bounds ----------------------------------------------------------------------------------------


many = counting(10)


@pytest.mark.parametrize(
    "bound, named",
    [
        ({"states_max": 100}, "states_max=100 was reached"),
        ({"states_max": 0}, "states_max=0 was reached"),
        ({"seconds_max": 0}, "seconds_max=0 was reached"),
        ({"moves_max": 19}, "moves_max=19"),
        ({"moves_max": 0}, "moves_max=0"),
    ],
)
def test_a_search_that_reaches_a_limit_gives_up_and_names_it(bound, named):
    found = explore(many, check=anything, **bound)
    assert (found.verdict, found.schedules, found.exact) == ("gave up", 0, False)
    assert found.stopped == named
    assert f"The search is not complete: {named}" in str(found)


def test_states_max_is_an_exact_limit():
    assert explore(many, check=anything, states_max=100).states == 100
    needed = explore(one, check=anything).states
    assert explore(one, check=anything, states_max=needed + 1).exact


def test_a_just_sufficient_step_limit_gives_an_exact_result():
    assert explore(many, check=anything, moves_max=20).exact


def test_a_long_exploration_shows_progress(monkeypatch):
    monkeypatch.setattr("locklab.engine.progress.INITIAL_DELAY_S", 0)
    monkeypatch.setattr("locklab.engine.progress._REPORT_EVERY_S", 0)
    lines = []
    explore(many, check=anything, progress=lines.append)
    assert re.fullmatch(r"exploring: [\d,]+ states, [\d,]+ schedules complete, \d+ s", lines[0])


def test_a_counterexample_is_shown_while_counting_continues(monkeypatch, capsys):
    """A log shows it once. In a notebook, the progress display is cleared at the end."""
    monkeypatch.setattr("locklab.engine.progress.INITIAL_DELAY_S", 0)
    monkeypatch.setattr("locklab.engine.progress._REPORT_EVERY_S", 0)
    found = explore(look_then_take, check=mutual_exclusion, workers="ABC")
    log = capsys.readouterr().err
    assert log.count("both in the critical section.\nFailing schedule: A B B A\n#  step  time") == 1
    assert found.violating and log.index("Failing schedule: A B B A") < log.rindex("exploring: ")

    texts = []

    class Display:
        def display(self, data, **_):
            texts.append(data["text/plain"])
            return self

        update = display

    notebook = SimpleNamespace(get_ipython=lambda: SimpleNamespace(kernel=1), display=Display())
    monkeypatch.setitem(sys.modules, "IPython", notebook)
    explore(look_then_take, check=mutual_exclusion, workers="ABC")
    assert texts[-2].splitlines()[1] == "Failing schedule: A B B A" and texts[-1] == ""
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    "bound",
    [
        {"pauses": -1},
        {"pauses": None},
        {"moves_max": "9"},
        {"states_max": 1.5},
        {"seconds_max": "1"},
    ],
)
def test_an_invalid_bound_is_rejected_by_name(bound):
    refused(LabkitError, f"{next(iter(bound))}=.* it must be a", **bound)


# -- Unsupported commands and endless waits --------------------------------------------------------


def sends(*words):
    return lambda me: me.redis.execute_command(*words)


@pytest.mark.parametrize(
    "words", [("BOGUS",), ("INFO",), ("CONFIG", "GET", "*"), ("CONFIG", "BOGUS"), ("TOUCH", "k")]
)
def test_an_unsupported_command_suggests_a_real_server(words):
    refused(NotModelled, f'does not support "{words[0]}". Check its spelling', sends(*words))


BLOCKING = [
    ("WAIT", 1, 0),
    ("BLMPOP", 0, 1, "a", "LEFT"),
    ("BZPOPMIN", "z", 0),
    ("SUBSCRIBE", "c"),
    ("PSUBSCRIBE", "c"),
    ("MONITOR",),
]


@pytest.mark.parametrize("words", BLOCKING, ids=[words[0] for words in BLOCKING])
def test_unsupported_blocking_commands_are_rejected_by_name(words):
    refused(NotModelled, f"{words[0]} blocks the connection", sends(*words))


@pytest.mark.parametrize(
    "words",
    [
        ("LASTSAVE",),
        ("RANDOMKEY",),
        ("SPOP", "s"),
        ("SRANDMEMBER", "s"),
        ("HRANDFIELD", "h"),
        ("ZRANDMEMBER", "z"),
    ],
)
def test_nondeterministic_commands_are_rejected_by_name(words):
    refused(NotModelled, f"{words[0]} is nondeterministic", sends(*words))


@pytest.mark.parametrize("words", [("SCRIPT", "FLUSH"), ("CLIENT", "ID"), ("CLIENT", "PAUSE", 9)])
def test_unsupported_connection_commands_are_rejected_by_name(words):
    refused(NotModelled, f"{words[0]} {words[1]} is not modelled", sends(*words))


def test_multi_without_exec_suggests_a_pipeline():
    refused(NotModelled, "together with its EXEC: use a pipeline", sends("MULTI"))


def test_waiting_for_an_unset_event_is_stuck_unless_it_times_out():
    trace = replay(lambda me: threading.Event().wait(), "", workers="A")
    assert trace.about_to == "A waits for a thread forever"
    assert trace.complete
    trace = replay(lambda me: (threading.Event().wait(2), me.now()), "t", workers="A")
    assert trace.pending["A"].value == (False, 2.0)


# -- Worker and fault arguments --------------------------------------------------------------------


@pytest.mark.parametrize("workers", ["", "Ab", "AA", "A B", "Ä", 3, ["A", "B"]])
def test_worker_names_must_be_distinct_capital_letters(workers):
    refused(LabkitError, "a letter for each worker|Use one capital letter, A to Z", workers=workers)


@pytest.mark.parametrize("mapping", [{}, {"AB": one}, {1: one}, {"a": one}])
def test_the_keys_of_a_worker_mapping_must_be_capital_letters(mapping):
    refused(LabkitError, "name at least one worker|Use one capital letter", mapping)


def test_worker_names_must_match_the_mapping():
    refused(
        LabkitError, 'workers="AC" does not match the mapping', {"A": one, "B": one}, workers="AC"
    )


@pytest.mark.parametrize("worker", [None, 5, {"A": None}])
def test_a_worker_must_be_a_function(worker):
    refused(LabkitError, "Worker A is .*, not a function of one argument", worker)


def test_generator_functions_are_rejected():
    def generator(me):
        yield me.redis.get("k")

    async def generator_too(me):
        yield await me.aredis.get("k")

    for worker in (generator, generator_too):
        refused(LabkitError, rf"Worker A, {worker.__name__}, is a generator, so calling", worker)


def test_setup_must_be_a_function():
    refused(LabkitError, "setup=5 is not a function", setup=5)


@pytest.mark.parametrize(
    "faults, output",
    [
        ("x", r'"x" is not a failure type. Choose from: - .*, \^ .*, \? .*, ~ .*, ! .*, f .*, u '),
        ("~^^", "for more than one of a kind"),
        ("^", r'"\^" .*can only follow "~".*Allow both: "~\^"'),
        ({"^": 1, "~": 0}, r'can only follow "~"'),
        ("u", 'can only follow "d".*Allow both: "du"'),
        ("t", '"t" is not a failure type'),
        ({"?": -1}, 'the count for "\\?"'),
        ({"?": 1.5}, 'the count for "\\?"'),
        ("??", "for more than one of a kind"),
        (3, 'write "\\?!" for one of each'),
    ],
)
def test_invalid_faults_are_rejected_with_a_hint(faults, output):
    refused(LabkitError, output, faults=faults)


@pytest.mark.parametrize("lag", [0, -1, 1.5, "2", True, None])
def test_lag_must_be_a_positive_integer(lag):
    refused(
        LabkitError,
        "lag=.*: the number of writes that a failover loses must be an integer, 1 or more",
        lag=lag,
    )


@pytest.mark.parametrize("evict", [1, True, b"lock", ["lock"]])
def test_evict_must_be_a_key_pattern(evict):
    refused(LabkitError, "evict=.*: write a pattern for keys", evict=evict)


# -- Buggy workers ---------------------------------------------------------------------------------


def test_a_bug_in_a_worker_is_reported_instead_of_passing():
    def buggy(me):
        me.redis.get("k")
        no_such_name()  # noqa: F821

    found = explore(buggy, check=mutual_exclusion)
    assert (found.schedules, found.worked) == (2, 0)
    assert found.worked == 0
    assert "In 2 schedules a worker raised NameError: name 'no_such_name' is" in str(found)
    with pytest.raises(AssertionError, match="no_such_name"):
        assert_holds(buggy, check=mutual_exclusion)


def test_a_worker_without_a_parameter_is_reported():
    def forgot():
        pass

    assert "takes 0 positional arguments but 1 was given" in str(explore(forgot, check=anything))


def test_an_event_with_an_unhashable_value_is_rejected():
    def odd(me):
        me.event("granted", number=[1])

    refused(LabkitError, r"A reported the event granted with \{'number': \[1\]\}.*Use numbers", odd)


def test_a_worker_cannot_survive_a_crash_by_catching_it():
    def stubborn(me):
        while True:
            try:
                me.redis.incr("n")
                return
            except BaseException:
                me.note("still here")

    trace = replay(stubborn, "A! B", check=lambda lab: f"n is {lab.redis.get('n')}")
    assert trace.broken == "n is 1"
    assert explore(stubborn, check=anything, faults={"!": 2}).exact


def test_sys_exit_is_reported_as_an_exception():
    def leaves(me):
        me.redis.get("k")
        sys.exit(3)

    found = explore(leaves, check=anything, workers="A")
    assert dict(found.raised) == {"SystemExit: 3": 1}


def test_infinite_recursion_is_reported_as_an_exception():
    def recurses(me):
        return recurses(me)

    found = explore(recurses, check=anything, workers="A")
    assert "RecursionError" in str(found)


def test_a_long_worker_does_not_exhaust_the_stack():
    def long(me):
        for _ in range(1_500):
            me.redis.incr("n")

    assert explore(long, check=anything, workers="A", moves_max=2_000).schedules == 1


def test_a_crash_inside_a_pipeline_prints_no_errors(capsys):
    def watches(me):
        with me.redis.pipeline() as pipe:
            pipe.watch("k")
            pipe.get("k")
            pipe.multi()
            pipe.set("k", 1)
            try:
                pipe.execute()
            except redis.WatchError:
                pass

    explore(watches, check=anything, faults="!")
    assert capsys.readouterr().err == ""


# -- Ctrl-C ----------------------------------------------------------------------------------------

INTERRUPTED = """
import os, signal, time
from labkit import explore
from locklab.engine.invariants.builtin import Invariant

def interrupt():
    os.kill(os.getpid(), signal.SIGINT)

def worker(me):
    try:
        for number in range(6):
            me.redis.incr(me.name)
            if {where!r} == (me.name, number):
                interrupt()
    finally:
        me.redis.delete("cleaned up")

def at_the_end(lab):
    if {where!r} == "check":
        interrupt()

def below_three(rule, memory, transition):
    a, b = transition.after.get("A"), transition.after.get("B")
    if {where!r} == "later" and b and b.text == "5":
        interrupt()
    return memory, "A is 3" if a and a.text == "3" else None

rules = [at_the_end] + {limited} * [Invariant("A stays below 3", below_three)]
before = time.time, signal.getsignal(signal.SIGINT)
print(explore(worker, check=rules, workers="ABC", pauses=0))
print("restored", before == (time.time, signal.getsignal(signal.SIGINT)))
"""


def interrupted(where, limited=0):
    """What is printed when Ctrl-C is pressed there: at a worker's command, or in a check."""
    done = subprocess.run(
        [sys.executable, "-c", INTERRUPTED.format(where=where, limited=limited)],
        cwd=ROOT,
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stderr
    assert "The search is not complete: it was interrupted" in done.stdout
    assert done.stdout.endswith("restored True\n")
    return done.stdout


def test_ctrl_c_inside_a_worker_stops_the_search():
    """Its `finally` block sends a command, which must not become part of any schedule."""
    out = interrupted(("B", 4))
    assert "gave up" in out and "no failing schedule before the search stopped" in out


def test_ctrl_c_between_steps_prints_a_partial_result():
    out = interrupted("check")
    assert "gave up" in out and "no failing schedule " in out


def test_ctrl_c_keeps_a_known_counterexample():
    out = interrupted("later", limited=1)  # at step 5; the violation is at step 3
    assert "violated, before any schedule was complete" in out
    assert out.startswith("FAILED: A is 3.\nShortest failing schedule: A A A\n")


def test_ctrl_c_while_a_counterexample_is_confirmed_keeps_it(monkeypatch):
    def interrupted(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr("locklab.engine.confirmation.executing", interrupted)
    found = explore(look_then_take, check=mutual_exclusion)
    assert str(found).splitlines()[1] == "Shortest failing schedule: A B B A" and found.exact
    assert "There was no time left to confirm this schedule" in str(found)


def test_an_interrupted_replay_raises_keyboard_interrupt_and_restores_everything():
    def interrupts(me):
        try:
            signal.raise_signal(signal.SIGINT)
        finally:
            me.redis.delete("cleaned up")

    before = time.time
    with pytest.raises(KeyboardInterrupt):
        replay(interrupts, "A")
    assert time.time is before
    assert replay(lease, "A A A", workers="A").complete


@pytest.mark.parametrize(
    ("function", "arguments", "message"),
    [
        (explore, {"check": print, "pause": 1}, "'pause'. Did you mean 'pauses'?"),
        (replay, {"schedule": "A", "dedline": 1}, "'dedline'. Did you mean 'deadline'?"),
        (simulate, {"zzz": 1}, "'zzz'"),
    ],
)
def test_misspelled_keyword_is_named(function, arguments, message):
    with pytest.raises(TypeError) as error:
        function(print, **arguments)
    assert str(error.value) == f"{function.__name__}() got an unexpected keyword argument {message}"


@pytest.mark.parametrize("function", [explore, replay, simulate])
def test_help_lists_and_describes_every_program_option(function):
    for name in ProgramOptions.__optional_keys__:
        assert name in inspect.signature(function).parameters
        assert f" {name}: " in explore.__doc__
