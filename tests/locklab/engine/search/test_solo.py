"""One worker runs alone, within a limit and with a policy for its sleeps."""

from contextlib import closing

import pytest

from locklab.engine.runtime.time_limit import OutOfTime
from locklab.engine.search.solo import Sleep, run_alone
from locklab.engine.search.state_space import STORE_STATE, StateSpace


def outlasts_its_lock(me):
    me.note("starting")
    me.redis.set("lock", 1, ex=2)
    me.sleep(5)
    me.note("awake")
    return me.redis.get("lock")


@pytest.fixture
def space():
    with closing(StateSpace(dict.fromkeys("AB", outlasts_its_lock))) as space:
        yield space


def run(space, sleep=Sleep.AS_IN_SEARCH, limit=10, **options):
    start = space.start[STORE_STATE]
    return list(run_alone(space, "B", start, limit=limit, sleep=sleep, **options))


@pytest.mark.parametrize(
    ("sleep", "seconds", "events"),
    [
        (Sleep.STOP, [0, 0], [1, 0]),
        (Sleep.AS_IN_SEARCH, [0, 0, 2, 5, 5], [1, 0, 0, 1, 0]),
        (Sleep.UNTIL_EXPIRY, [0, 0, 2, 5, 5], [1, 0, 0, 1, 0]),
        (Sleep.UNTIL_AWAKE, [0, 0, 5, 5], [1, 0, 1, 0]),
    ],
)
def test_each_policy_yields_the_events_at_the_start_and_after_a_sleep(
    space, sleep, seconds, events
):
    steps = run(space, sleep)
    assert [step.transition.at_ms // 1_000 for step in steps] == seconds
    assert [len(step.events) for step in steps] == events
    assert bool(steps[-1].ended) == (sleep is not Sleep.STOP)


@pytest.mark.parametrize("sleep", [Sleep.UNTIL_EXPIRY, Sleep.UNTIL_AWAKE])
def test_bare_steps_do_not_start_deadline_discovery(space, sleep):
    space.store_states.discover_deadlines = lambda: pytest.fail("Discovery ran.")
    assert run(space, sleep)[-1].ended


def test_the_limit_counts_commands_and_time_but_not_the_start(space):
    assert not run(space, limit=3)[-1].ended
    assert run(space, limit=4)[-1].ended


def test_a_resumed_run_does_not_repeat_events(space):
    awake = run(space)[-2]
    start, read = run(space, local=awake.local)
    assert awake.events and not start.events
    assert str(read.command) == "GET lock"


def test_a_worker_can_stall_before_each_command(space):
    stores = space.store_states

    def stall(state):
        return stores.advance_time(state, stores.now_ms(state) + 100).store_state

    steps = run(space, before_command=stall)
    assert [step.transition.at_ms for step in steps if step.command] == [100, 5_200]


def test_a_space_whose_worker_fails_to_start_leaves_the_main_one_usable(space):
    def starts_too_late(me):
        raise OutOfTime

    with pytest.raises(OutOfTime):
        StateSpace({"A": starts_too_late}, stores_of=space)
    assert not space.reduced
