"""`explore` agrees with the brute-force oracle, with and without reductions."""

from collections import Counter
from itertools import combinations

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from locklab import explore, mutual_exclusion, replay
from locklab.engine.model.schedule import KINDS
from locklab.engine.reduction import bytecode
from tests.locklab.engine.brute import (
    KEYS,
    QUEUE,
    TooMany,
    as_functions,
    as_tasks,
    as_worker,
    as_workers,
    check,
    coverage,
    enumerate_all,
)

pytestmark = pytest.mark.slow

keys = st.sampled_from(KEYS)
ttls = st.sampled_from([50, 100])
commands = st.one_of(
    st.tuples(st.just("GET"), keys),
    st.tuples(st.just("SET"), keys, st.sampled_from(["me", "7"])),
    st.tuples(st.just("SET NX"), keys, st.just("me"), ttls),
    st.tuples(st.just("INCR"), keys),
    st.tuples(st.just("DEL"), keys),
    st.tuples(st.just("PEXPIRE"), keys, ttls),
    st.tuples(st.just("EVAL"), keys, st.just("me")),
    st.tuples(st.just("EXEC"), st.tuples(st.just("INCR"), keys), st.tuples(st.just("GET"), keys)),
    st.tuples(
        st.just("pipe"),
        st.tuples(st.just("SET"), keys, st.just("1")),
        st.tuples(st.just("INCR"), keys),
    ),
)
instructions = st.one_of(
    st.tuples(
        st.just("do"), commands, st.sampled_from(["", "nothing", "something"]), st.booleans()
    ),
    st.tuples(st.just("do"), commands, st.just(""), st.booleans()),
    st.tuples(
        st.just("acquire"), keys, ttls, st.sampled_from([1, 2]), st.sampled_from([0, 50, 60])
    ),
    st.tuples(st.just("watched"), st.just("a")),
    st.tuples(st.just("sleep"), st.sampled_from([50, 51, 101])),
    st.tuples(st.just("late"), st.sampled_from([1, 60, 101])),
    st.just(("raise",)),
)


@st.composite
def programs(draw, kinds=instructions, most=4):
    """One to four instructions, some of them in a critical section."""
    body = draw(st.lists(kinds, min_size=1, max_size=most))
    if draw(st.booleans()):
        enter = draw(st.integers(0, len(body) - 1))
        leave = draw(st.integers(enter + 1, len(body)))
        body = [*body[:enter], ("enter",), *body[enter:leave], ("leave",), *body[leave:]]
    return tuple(body)


cases = st.fixed_dictionaries(
    {
        "programs": st.lists(programs(), min_size=1, max_size=3),
        "same": st.booleans(),
        "pauses": st.integers(0, 2),
        "faults": st.dictionaries(st.sampled_from("?~!"), st.integers(1, 2), max_size=2),
        "moves_max": st.sampled_from([3, 5, 7, 9, 30]),
        "salt": st.integers(0, 9),
    }
)
seen: Counter[str] = Counter()


@settings(
    derandomize=True,
    max_examples=90,
    deadline=None,
    database=None,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)
@given(cases)
def agrees_with_brute_force(case):
    programs = case["programs"]
    if case["same"]:
        programs = [programs[0]] * max(2, len(programs))
    by_letter = dict(zip("ABC", programs, strict=False))
    agrees(by_letter, case, as_functions if case["salt"] % 2 else as_workers)


def agrees(by_letter, case, as_workers=as_workers, nodes_max=500):
    """Assert that the counts and the counterexample match the oracle's, and that it replays.

    State merging can analyze only compiled programs, so those are searched with and without
    reductions. For the others, the salt chooses one of the two.
    """
    bounds = {name: case[name] for name in ("pauses", "faults", "moves_max", "lag") if name in case}
    try:
        expected = enumerate_all(by_letter, salt=case["salt"], nodes_max=nodes_max, **bounds)
    except TooMany:
        seen["too many"] += 1
        return
    workers = as_workers(by_letter)
    invariants = [mutual_exclusion, check(case["salt"])]
    modes = ["off", "on"]
    if as_workers is not as_functions:
        modes = [modes[case["salt"] // 2 % 2]]
    counterexamples = set()
    for mode in modes:
        result = explore(workers, check=invariants, reductions=mode, **bounds)
        if result.bounds.lasting:  # the search used longer pauses, unlike the oracle
            seen["longer pauses"] += 1
            return
        assert (result.schedules, result.violating, result.cut) == (
            expected.schedules,
            expected.violating,
            expected.cut,
        )
        shortest = result.counterexample and str(result.counterexample.schedule)
        assert shortest == (expected.best and " ".join(map(str, expected.best[1])))
        counterexamples.add(str(result.counterexample))
        seen[f"reductions {mode}"] += 1
    assert len(counterexamples) == 1
    if result.counterexample:
        lag = {"lag": case["lag"]} if "lag" in case else {}
        assert replay(workers, shortest, check=invariants, **lag) == result.counterexample.trace
    seen["reduced"] += result.reduced
    _record_coverage(case, result)


def _record_coverage(case, result):
    seen["compared"] += 1
    seen["schedules"] += result.schedules
    seen[result.verdict] += 1
    seen["never broken"] += result.counterexample is None and result.exact
    seen["cut"] += bool(result.cut)
    for move in result.counterexample.schedule if result.counterexample else ():
        seen[f"counterexample with {move.kind or 'run'}"] += 1
    seen["both inside"] += bool(result.counterexample) and "both in" in result.counterexample.reason


def test_exploration_agrees_with_brute_force_on_generated_programs():
    """Compare the counts of all, violating and truncated schedules, and the counterexample."""
    seen.clear()
    agrees_with_brute_force()
    assert seen["compared"] >= 65
    assert seen["schedules"] >= 500
    kinds = [f"counterexample with {kind}" for kind in ("run", "t", "?", "~", "!")]
    assert sum(map(seen.__getitem__, kinds[2:])) >= 5  # another test covers every pair
    for what in ("violated", "never broken", "gave up", "cut", "both inside", *kinds[:2]):
        assert seen[what], f"no case of {what!r}: {seen}"


@pytest.mark.parametrize("faults", ["", "!", "?"])
def test_merged_states_agree_with_brute_force(faults):
    """These workers discard their replies, so state merging applies."""
    looks, takes = ("do", ("GET", "a"), "", True), ("do", ("SET NX", "a", "me", 50), "", True)
    programs = {"A": (looks, takes, ("do", ("INCR", "n"), "", True)), "B": (takes,)}
    seen.clear()
    bounds = {"pauses": 1, "faults": dict.fromkeys(faults, 1), "moves_max": 9}
    agrees(programs, {**bounds, "salt": 1}, as_functions)
    assert seen["compared"]
    assert seen["reduced"] or not bytecode.is_supported()


def with_each_fault(table):
    """Pair the programs of each row with each of its mixes of faults. "." stands for none."""
    return [
        pytest.param(programs, faults.strip("."), id=f"{name} {faults}")
        for name, (programs, mixes) in table.items()
        for faults in mixes.split()
    ]


READS, READS_AND_STOPS = ("late", 500), ("late", 40)


LATE_STARTS = {
    "lock": (
        {"A": (READS, ("acquire", "a", 50, 1, 0), ("enter",), ("do", ("INCR", "n"), "", True))},
        ". ! e",
    ),
    "sleeps": ({"A": (READS, ("sleep", 60), ("do", ("INCR", "n"), "", True))}, "? -"),
    "stops": ({"A": (READS_AND_STOPS, ("do", ("SET NX", "a", "me", 50), "nothing", True))}, "~^ d"),
    "thread": (
        {"A": (READS, ("do", ("GET", "a"), "", True)), "A2": (("do", ("INCR", "n"), "", True),)},
        ". !",
    ),
}


@pytest.mark.parametrize(("programs", "faults"), with_each_fault(LATE_STARTS))
def test_a_late_start_agrees_with_brute_force(programs, faults):
    """A worker that has read its clock before its first command may start at any later instant."""
    by_name = {**programs, "B": programs["A"], "C": (("do", ("SET NX", "a", "me", 50), "", True),)}
    bounds = {"pauses": 1, "faults": Counter(faults), "moves_max": 30}
    try:
        expected = enumerate_all(by_name, salt=1, nodes_max=40_000, **bounds)
    except TooMany:
        del by_name["C" if "A2" in by_name or faults else "B"]
        expected = enumerate_all(by_name, salt=1, nodes_max=100_000, **bounds)
    assert any("+" in present for present in expected.kind_sets)
    result = explore(as_workers(by_name), check=[mutual_exclusion, check(1)], **bounds)
    assert (result.schedules, result.violating) == (expected.schedules, expected.violating)
    shortest = result.counterexample and str(result.counterexample.schedule)
    assert shortest == (expected.best and " ".join(map(str, expected.best[1])))


# -- Delayed replies and requests, failover, eviction and outages ----------------------------------

fault_mixes = [
    "-",
    "~^",
    "f",
    "e",
    "d",
    "du",
    "-?",
    "~^!",
    "f!",
    "fe",
    "duf",
    "-~^",
    "e?",
    "dufe~^",
]
fault_cases = st.fixed_dictionaries(
    {
        "programs": st.lists(programs(), min_size=1, max_size=3),
        "same": st.booleans(),
        "pauses": st.integers(0, 1),
        "faults": st.builds(
            lambda kinds, n: dict.fromkeys(kinds, n),
            st.sampled_from(fault_mixes),
            st.sampled_from([1, 1, 2]),
        ),
        "moves_max": st.sampled_from([4, 6, 30]),
        "salt": st.integers(0, 9),
        "lag": st.integers(1, 2),
    }
)


@settings(
    derandomize=True,
    max_examples=160,
    deadline=None,
    database=None,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)
@given(fault_cases)
def agrees_on_late_and_lost(case):
    agrees_with_brute_force.hypothesis.inner_test(case)


def test_delays_and_server_faults_agree_with_brute_force():
    seen.clear()
    agrees_on_late_and_lost()
    assert seen["compared"] >= 70
    assert seen["schedules"] >= 1_000


def do(*command):
    return "do", command, "", True


LEASE = (
    ("acquire", "a", 50, 2, 60),
    ("enter",),
    do("INCR", "n"),
    ("leave",),
    do("EVAL", "a", "me"),
)
WATCHED = (("watched", "a"), do("PEXPIRE", "a", 50))
WRITES = (do("SET NX", "a", "me", 50), do("INCR", "n"))
PIPES = (("do", ("pipe", ("SET", "a", "1"), ("INCR", "n")), "", True), do("DEL", "a"))
WAITS = (do("BLPOP", QUEUE, 50), do("INCR", "n"))
PUSHES = (do("RPUSH", QUEUE, "x"), do("SET NX", "a", "me", 50), do("RPUSH", QUEUE, "y"))


PAIRS = {
    "lease": ((LEASE, LEASE), "- f e"),
    "watched": ((WATCHED, WRITES), "~^ f e du"),
    "pipes": ((PIPES, WRITES), "~^ -- ~~^^ ff"),
    "waits": ((WAITS, PUSHES), "- ~^ f du"),
}


@pytest.mark.parametrize(("programs", "faults"), with_each_fault(PAIRS))
def test_selected_programs_agree_with_brute_force_under_faults(programs, faults):
    """Each kind of fault is tested with programs that it affects."""
    by_letter = dict(zip("AB", programs, strict=True))
    bounds = {"pauses": 0, "faults": Counter(faults), "moves_max": 30, "lag": 2}
    expected = enumerate_all(by_letter, salt=1, nodes_max=60_000, **bounds)
    result = explore(as_workers(by_letter), check=[mutual_exclusion, check(1)], **bounds)
    assert (result.schedules, result.violating) == (expected.schedules, expected.violating)
    shortest = result.counterexample and str(result.counterexample.schedule)
    assert shortest == (expected.best and " ".join(map(str, expected.best[1])))
    without = explore(as_workers(by_letter), check=check(1), pauses=0)
    assert result.schedules > without.schedules


PREREQUISITE = {"^": "~", "u": "d"}  # the fault that must come first


@pytest.mark.parametrize("pair", list(combinations("-^?~!tfedu", 2)), ids="".join)
def test_every_pair_of_faults_agrees_with_brute_force(pair):
    kinds = {*pair, *(PREREQUISITE[kind] for kind in pair if kind in PREREQUISITE)}
    bounds = {"pauses": int("t" in kinds), "faults": dict.fromkeys(kinds - {"t"}, 1)}
    by_letter = dict.fromkeys("AB", WRITES)
    expected = enumerate_all(by_letter, salt=1, moves_max=30, nodes_max=10_000, **bounds)
    assert any(kinds <= present for present in expected.kind_sets)
    result = explore(as_workers(by_letter), check=check(1), **bounds)
    assert (result.schedules, result.violating) == (expected.schedules, expected.violating)


def test_all_kinds_of_fault_at_once_agree_with_brute_force():
    by_letter = dict.fromkeys("AB", WRITES[:1])
    bounds = {"pauses": 1, "faults": dict.fromkeys("-^?~!fedu", 1), "moves_max": 6}
    expected = enumerate_all(by_letter, salt=1, nodes_max=100_000, **bounds)
    assert {kind for present in expected.kind_sets for kind in present} == {*KINDS} - {"+"}
    result = explore(as_workers(by_letter), check=check(1), **bounds)
    assert (result.schedules, result.violating, result.cut) == (
        expected.schedules,
        expected.violating,
        expected.cut,
    )


@settings(
    derandomize=True,
    max_examples=160,
    deadline=None,
    database=None,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)
@given(
    st.fixed_dictionaries(
        {
            "programs": st.lists(st.deferred(lambda: programs(queueing)), min_size=2, max_size=2),
            "same": st.booleans(),
            "pauses": st.integers(0, 1),
            "faults": st.builds(
                lambda kinds: dict.fromkeys(kinds, 1), st.sampled_from(fault_mixes)
            ),
            "moves_max": st.sampled_from([6, 30]),
            "salt": st.integers(0, 9),
            "lag": st.integers(1, 2),
        }
    )
)
def blocking_under_faults_agrees(case):
    agrees_with_brute_force.hypothesis.inner_test(case)


def test_blocking_commands_under_server_faults_agree_with_brute_force():
    """A blocked client gets an error as soon as its connection breaks, and no later reply."""
    seen.clear()
    blocking_under_faults_agrees()
    assert seen["compared"] >= 50
    assert seen["schedules"] >= 1_000


# -- Threads ---------------------------------------------------------------------------------------

#: A process is run again for each interleaving of its threads, so these programs must be smaller.
THREAD_NODES_MAX = 150

threading_too = st.one_of(
    instructions,
    st.just(("set",)),
    st.tuples(st.just("wait"), st.sampled_from([None, 50, 60])),
    st.just(("locked",)),
)


@st.composite
def threads(draw):
    """A program in which "locked" is a command that only one thread of its process is in."""
    inside = [("take",), ("do", ("INCR", "n"), "", True), ("free",)]
    body = draw(programs(threading_too))
    return tuple(one for kind in body for one in (inside if kind == ("locked",) else [kind]))


@settings(
    derandomize=True,
    max_examples=220,
    deadline=None,
    database=None,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)
@given(
    st.fixed_dictionaries(
        {
            "programs": st.lists(threads(), min_size=2, max_size=3),
            "names": st.sampled_from(
                [("A", "A2"), ("A", "A2", "B"), ("A", "A2", "A3"), ("A", "B", "B2")]
            ),
            "pauses": st.integers(0, 2),
            "faults": st.builds(
                lambda kinds: dict.fromkeys(kinds, 1),
                st.sampled_from(["", "", "", "?", "!", "~^", "-", "?!", "f", "d"]),
            ),
            "moves_max": st.sampled_from([4, 6, 30]),
            "salt": st.integers(0, 9),
        }
    )
)
def threads_agree(case):
    names = case["names"][: len(case["programs"])]
    agrees(dict(zip(names, case["programs"], strict=False)), case, nodes_max=THREAD_NODES_MAX)


def test_threads_agree_with_brute_force():
    """Threads wait for events, locks and timeouts, and a crash ends all of them."""
    seen.clear()
    coverage.clear()
    threads_agree()
    assert seen["compared"] >= 85
    assert seen["schedules"] >= 800
    assert coverage["stuck"] and seen["reductions off"] and seen["reductions on"]
    for what in ("violated", "never broken", "cut", "both inside"):
        assert seen[what] >= 5, f"too few cases of {what!r}: {seen}"


tasking = st.one_of(
    instructions, st.just(("set",)), st.tuples(st.just("wait"), st.sampled_from([None, 33]))
)


@settings(
    derandomize=True,
    max_examples=150,
    deadline=None,
    database=None,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)
@given(
    st.fixed_dictionaries(
        {
            "programs": st.lists(programs(tasking, most=3), min_size=2, max_size=3),
            "names": st.sampled_from([("A", "A2"), ("A", "A2", "B"), ("A", "B", "B2")]),
            "pauses": st.integers(0, 1),
            "faults": st.builds(
                lambda kinds: dict.fromkeys(kinds, 1),
                st.sampled_from(["", "", "", "?", "!", "~^", "-", "d"]),
            ),
            "moves_max": st.sampled_from([4, 6, 30]),
            "salt": st.integers(0, 9),
        }
    )
)
def tasks_agree(case):
    names = case["names"][: len(case["programs"])]
    agrees(dict(zip(names, case["programs"], strict=False)), case, as_tasks, THREAD_NODES_MAX)


def test_tasks_of_an_event_loop_agree_with_brute_force():
    """Tasks interleave like threads, and wait for events and timeouts."""
    seen.clear()
    coverage.clear()
    tasks_agree()
    assert seen["compared"] >= 70
    assert seen["schedules"] >= 250
    assert coverage["stuck"] and seen["reductions off"] and seen["reductions on"]
    for what in ("violated", "never broken", "cut", "both inside"):
        assert seen[what] >= 5, f"too few cases of {what!r}: {seen}"


LOCKED = (("take",), do("SET NX", "a", "me", 50), do("INCR", "n"), ("free",), ("set",))
WAITS_FIRST = (("wait", None), do("GET", "a"), do("INCR", "n"))
WAITS_50 = (("wait", 50), ("take",), do("INCR", "n"), ("free",))


THREADS = {
    "lock": ((LOCKED, LOCKED), ". !"),
    "event": ((LOCKED, WAITS_FIRST), "! e"),
    "50 ms": ((LOCKED, WAITS_50), ". -"),
    "commands": ((WRITES, WRITES), "? ~^ f"),
    "pushes": ((WAITS, PUSHES), "- d"),
    "pops": ((PUSHES, WAITS), ". f"),
    "both wait": ((WAITS, WAITS), ". ! ?"),
}


@pytest.mark.parametrize(("threads", "faults"), with_each_fault(THREADS))
def test_selected_threads_agree_with_brute_force(threads, faults):
    """Includes one thread running while the other waits for a reply or blocks in BLPOP."""
    beside = PUSHES[:1] if threads == (WAITS, WAITS) else WRITES[:1]
    by_name = {"A": threads[0], "A2": threads[1], "B": beside}
    bounds = {"pauses": int(LOCKED in threads), "faults": Counter(faults), "moves_max": 30}
    expected = enumerate_all(by_name, salt=1, nodes_max=60_000, **bounds)
    result = explore(as_workers(by_name), check=check(1), **bounds)
    assert (result.schedules, result.violating) == (expected.schedules, expected.violating)
    shortest = result.counterexample and str(result.counterexample.schedule)
    assert shortest == (expected.best and " ".join(map(str, expected.best[1])))


# -- Blocking commands -----------------------------------------------------------------------------

pushes = st.sampled_from([("RPUSH", QUEUE, "x"), ("RPUSH", QUEUE, "x", "y")])
queueing = st.one_of(
    st.tuples(
        st.just("do"),
        st.tuples(st.just("BLPOP"), st.just(QUEUE), st.sampled_from([0, 50, 60])),
        st.sampled_from(["", "nothing", "something"]),
        st.booleans(),
    ),
    st.tuples(st.just("do"), pushes, st.just(""), st.booleans()),
    st.tuples(
        st.just("do"),
        st.one_of(
            st.just(("DEL", QUEUE)),
            st.tuples(st.just("EXEC"), pushes, pushes),
            st.tuples(st.just("EXEC"), pushes, st.just(("DEL", QUEUE))),
            st.tuples(st.just("pipe"), pushes, pushes),
            st.just(("SET NX", "a", "me", 50)),
        ),
        st.just(""),
        st.booleans(),
    ),
    st.tuples(st.just("sleep"), st.sampled_from([50, 51])),
)
waiting_cases = st.fixed_dictionaries(
    {
        "programs": st.lists(programs(queueing), min_size=2, max_size=3),
        "same": st.booleans(),
        "pauses": st.integers(0, 2),
        "faults": st.dictionaries(st.sampled_from("?~!"), st.integers(1, 2), max_size=2),
        "moves_max": st.sampled_from([5, 9, 30]),
        "salt": st.integers(0, 9),
    }
)


@settings(
    derandomize=True,
    max_examples=80,
    deadline=None,
    database=None,
    phases=[Phase.generate],
    suppress_health_check=list(HealthCheck),
)
@given(waiting_cases)
def waits_as_brute_force_does(case):
    agrees_with_brute_force.hypothesis.inner_test(case)


def test_blocking_commands_agree_with_brute_force():
    """Blocked clients are served in order of arrival by any kind of push, or time out."""
    seen.clear()
    coverage.clear()
    waits_as_brute_force_does()
    assert seen["compared"] >= 50
    assert seen["schedules"] >= 1_000
    assert coverage["answered late"] and coverage["stuck"]
    for what in ("violated", "never broken", "cut", "both inside"):
        assert seen[what] >= 5, f"too few cases of {what!r}: {seen}"


def waits(ms):
    return (
        ("do", ("BLPOP", QUEUE, ms), "", True),
        ("enter",),
        ("do", ("INCR", "n"), "", True),
        ("leave",),
    )


@pytest.mark.parametrize(
    ("pushes", "faults"),
    [
        ((("RPUSH", QUEUE, "x"), ("RPUSH", QUEUE, "y")), {"!": 1}),
        ((("RPUSH", QUEUE, "x", "y"),), {"?": 1, "~": 1}),
        ((("EXEC", ("RPUSH", QUEUE, "x"), ("RPUSH", QUEUE, "y")),), {}),
        ((("EXEC", ("RPUSH", QUEUE, "x"), ("DEL", QUEUE)), ("RPUSH", QUEUE, "z")), {}),
        ((("pipe", ("RPUSH", QUEUE, "x"), ("RPUSH", QUEUE, "y")),), {}),
    ],
)
def test_blocked_clients_are_served_as_in_brute_force(pushes, faults):
    """A blocks forever, B blocks for 50 ms and C pushes, in every interleaving."""
    coverage.clear()
    pushing = tuple(("do", push, "", True) for push in pushes)
    by_letter = {"A": waits(0), "B": waits(50), "C": pushing}
    bounds = {"pauses": 0, "faults": faults, "moves_max": 30}
    expected = enumerate_all(by_letter, salt=1, nodes_max=100_000, **bounds)
    workers = {letter: as_worker(program) for letter, program in by_letter.items()}
    result = explore(workers, check=[mutual_exclusion, check(1)], **bounds)
    assert (result.schedules, result.violating) == (expected.schedules, expected.violating)
    shortest = result.counterexample and str(result.counterexample.schedule)
    assert shortest == (expected.best and " ".join(map(str, expected.best[1])))
    assert coverage["answered late"] >= 10
