"""Faults that only one worker may meet."""

from collections import Counter

import pytest

from locklab import explore, replay
from locklab.drawing.stepper.model import Stepper
from locklab.engine.model.errors import LabkitError
from tests.engine.programs import anything, counting

TWO = counting(2)


def schedules(faults, **more):
    return explore(TWO, check=anything, pauses=0, faults=faults, **more).schedules


def test_only_the_worker_that_is_named_meets_the_fault():
    """Two commands each: 6 orders, and a crash of A after 0, 1 or 2 commands of A."""
    assert (schedules(""), schedules("A!"), schedules("B!")) == (6, 15, 15)
    # A dies before its 1st command: 0, 1 or 2 of B have run. Before its 2nd: 1 of A among them.
    assert schedules("A!") == 6 + 3 + (1 + 2 + 3)


@pytest.mark.parametrize("kind", "?~-")
def test_faults_of_each_are_those_of_anybody(kind):
    """With one fault in all, it is A's, or it is B's, or there is none."""
    one_each, nobody = schedules(f"A{kind}") + schedules(f"B{kind}"), schedules("")
    assert schedules(kind) == one_each - nobody


def test_a_fault_of_one_worker_comes_on_top_of_one_of_anybody():
    """{"A?": 1, "?": 1} is up to two of A, or one of A and one of B; never two of B."""
    both = explore(TWO, check=anything, pauses=0, faults={"A?": 1, "?": 1})
    a, b = ({"A?": 2, "B?": n} for n in (0, 1))
    two_of_a_one_of_b = schedules({"A?": 2, "B?": 1}) - _exactly({"A?": 2, "B?": 1})
    assert both.schedules == two_of_a_one_of_b
    assert (schedules(a), schedules(b)) == (schedules({"A?": 2}), schedules({"A?": 2, "B?": 1}))


def _exactly(faults):
    """The schedules with as many faults as there may be, one by one."""
    from locklab.engine.program import Program

    with (program := Program(TWO, None, None, anything)).virtual():
        space = program.space(faults=list(faults), budget=faults)
        ends, paths = 0, [(space.start, Counter())]
        while paths:
            state, met = paths.pop()
            following = space.successors(state)
            ends += not following and met == Counter(faults)
            paths += [
                (after, met + Counter([str(move)] if move.is_fault else []))
                for move, after in following
            ]
        space.close()
    return ends


def test_what_was_tried_says_whose():
    found = explore(TWO, check=anything, pauses=0, faults={"A!": 1, "?": 2})
    assert str(found.bounds) == "2 workers, no pauses, 1 crash of A, 2 lost replies"
    assert "crashes of B" in found.bounds.not_tried
    assert "lost requests, " in found.bounds.not_tried


def test_a_counterexample_with_such_a_fault_can_be_replayed():
    def nobody_crashes(lab):
        return "; ".join(who for who, how in lab.outcome.items() if how == "crashed") or None

    found = explore(TWO, check=nobody_crashes, faults="B!")
    assert str(found.counterexample.schedule) == "A A B!"
    assert replay(TWO, "A A B!", check=nobody_crashes).broken == "B"


def test_the_stepper_looks_for_such_a_fault_only():
    stepper = Stepper(TWO, pauses=0, faults="A!", check=anything)
    assert stepper.search(60)
    assert stepper.full_search.schedules == schedules("A!")


@pytest.mark.parametrize(
    "faults, said",
    [
        ("C!", "there is no worker C, only A, B"),
        ("Af", 'this failure affects the server, not a worker. Write "f"'),
        ("A", '"A" is not a failure type'),
        ("A2!", '"A2" is not a failure type'),
        ("A^", 'can only follow "A~"'),
        ("A^B~", 'can only follow "A~"'),
        ("A!A!", 'write {"?": 2}'),
    ],
)
def test_what_cannot_be_aimed_is_refused(faults, said):
    with pytest.raises(LabkitError) as refused:
        schedules(faults)
    assert said in str(refused.value)


@pytest.mark.parametrize("faults", ["A~A^", "~A^", "A~^"])
def test_a_late_request_may_be_aimed(faults):
    assert schedules(faults) > schedules(faults.replace("A^", "").replace("^", ""))
