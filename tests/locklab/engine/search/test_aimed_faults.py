"""Faults that target one worker."""

from collections import Counter

import pytest

from locklab import explore, replay
from locklab.drawing.stepper.model import Stepper
from locklab.engine.model.errors import LabkitError
from tests.locklab.engine.programs import anything, counting

TWO = counting(2)


def schedules(faults, **more):
    return explore(TWO, check=anything, pauses=0, faults=faults, **more).schedules


def test_a_targeted_fault_affects_only_the_named_worker():
    """Two commands each give 6 schedules, plus those in which A crashes before a command."""
    assert (schedules(""), schedules("A!"), schedules("B!")) == (6, 15, 15)
    # A crashes before its first command (3 schedules) or before its second (1 + 2 + 3).
    assert schedules("A!") == 6 + 3 + (1 + 2 + 3)


@pytest.mark.slow
@pytest.mark.parametrize("kind", "?~-")
def test_an_untargeted_fault_is_the_union_of_the_targeted_ones(kind):
    """With a budget of one, the fault hits A, hits B, or does not occur."""
    one_each, nobody = schedules(f"A{kind}") + schedules(f"B{kind}"), schedules("")
    assert schedules(kind) == one_each - nobody


def test_targeted_and_untargeted_fault_budgets_add_up():
    """{"A?": 1, "?": 1} allows two faults for A, or one each, but never two for B."""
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


def test_the_bounds_name_the_targeted_worker():
    found = explore(TWO, check=anything, pauses=0, faults={"A!": 1, "?": 2})
    assert str(found.bounds) == "2 workers, no pauses, 1 crash of A, 2 lost replies"
    assert "crashes of B" in found.bounds.not_tried
    assert "lost requests, " in found.bounds.not_tried


def test_a_counterexample_with_a_targeted_fault_can_be_replayed():
    def nobody_crashes(lab):
        return "; ".join(who for who, how in lab.outcome.items() if how == "crashed") or None

    found = explore(TWO, check=nobody_crashes, faults="B!")
    assert str(found.counterexample.schedule) == "A A B!"
    assert replay(TWO, "A A B!", check=nobody_crashes).broken == "B"


def test_the_stepper_searches_only_the_targeted_fault():
    stepper = Stepper(TWO, pauses=0, faults="A!", check=anything)
    assert stepper.search(60)
    assert stepper.full_search.schedules == schedules("A!")


@pytest.mark.parametrize(
    "faults, output",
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
def test_invalid_targeted_faults_are_rejected(faults, output):
    with pytest.raises(LabkitError) as refused:
        schedules(faults)
    assert output in str(refused.value)


@pytest.mark.slow
@pytest.mark.parametrize("faults", ["A~A^", "~A^", "A~^"])
def test_a_delayed_request_can_be_targeted(faults):
    assert schedules(faults) > schedules(faults.replace("A^", "").replace("^", ""))
