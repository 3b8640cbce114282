"""The stepper's model, without a browser: available steps, editing a schedule, and hints."""

import itertools
import random
from types import SimpleNamespace

import pytest

from locklab.drawing.stepper import page
from locklab.drawing.stepper.model import Stepper
from locklab.drawing.stepper.options import Keys, Option
from locklab.drawing.stepper.page import hidden_lanes, rows
from locklab.engine.explore import explore
from locklab.engine.invariants.builtin import mutual_exclusion
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.replay import replay
from tests.labkit.traces import account, ask_twice, constant_value, each_sample, look_then_take

MOVES = 25  # random steps for each worker of a case


def stepper(schedule="", **settings):
    return Stepper(look_then_take, schedule, setup=account, check=mutual_exclusion, **settings)


def of_case(case, worker=None, schedule=""):
    return Stepper(
        worker or case.buggy,
        schedule,
        setup=case.setup,
        check=case.checks,
        workers=case.workers,
        pauses=case.pauses,
        faults=case.faults,
    )


def search(model):
    while not model.search(0.05):
        pass
    return model


def offered(model):
    return {str(option.move): (option.text, option.enabled) for option in model.options}


# -- options --------------------------------------------------------------------------------------


def test_an_unreached_critical_section_is_inconclusive():
    """The stepper agrees with `explore`."""

    def never(me):
        if me.redis.get("a key that nobody sets"):
            with me.critical_section():
                me.redis.incr("n")

    model = search(Stepper(never, check=mutual_exclusion))
    assert "inconclusive. The invariant was not exercised: worker A never" in page.hint(model)


def test_each_option_shows_its_command_or_why_it_is_disabled():
    found = offered(stepper("A B"))
    assert found["A"] == ("SET lock A", True)
    assert found["B"] == ("SET lock B", True)
    assert found["t"][1] is False and "no key has a TTL" in found["t"][0]
    assert str(stepper().options[0]) == "A: GET lock"


def test_time_and_faults_can_be_chosen():
    model = Stepper(constant_value, "A", faults="?~!")
    found = {move: text for move, (text, _) in offered(model).items()}
    assert found["t"] == "time passes to 101 ms"
    assert found["A?"] == "lose reply"
    assert found["A~"] == "lose request"
    assert found["A!"] == "crash"
    model.play(Move("!", "A"))
    assert model.schedule == "A A!" and not model.options[0].enabled


def test_a_finished_worker_has_no_fault_options():
    found = offered(Stepper(constant_value, "A!", faults="?~!"))
    assert found["A"] == ("A has already finished (crashed)", False)
    assert not {"A?", "A~", "A!"} & set(found) and "B?" in found


def test_faults_that_are_not_allowed_are_neither_offered_nor_possible():
    model = stepper(faults={"?": 1, "!": 0})
    assert set(offered(model)) == {"A", "A?", "B", "B?", "t"}
    model.set_schedule("A!")
    assert model.schedule == "" and "is not possible" in model.error


def test_the_schedule_is_complete_when_all_workers_have_finished():
    model = stepper("A A A A A B B B B B")
    assert model.trace.complete and model.trace.broken is None
    assert not any(option.enabled for option in model.options)
    assert model.options[0].text == "A has already finished"


def test_shortcut_keys_are_unique_and_stable():
    letters = [Move("", letter) for letter in "ABTH"]
    faults = [Move(kind, letter) for letter in "ABTH" for kind in "?~"]
    keys = Keys()
    keys.assign([*faults, *letters, Move("t")])
    found = [keys.of(move) for move in (*letters, Move("t"), *faults)]
    assert found[:2] == ["a", "b"] and found[2] == "t" and len(set(found)) == 13
    assert "h" not in found and "" not in found, "h asks for a hint"
    assert keys.move("A") == letters[0] and keys.move("#") is None
    keys.assign(Move(kind, chr(letter)) for kind in "?~!-^" for letter in range(65, 91))
    assert [keys.of(move) for move in (*letters, Move("t"), *faults)] == found
    assert keys.of(Move("^", "Z")) == "", "there are more moves than keys"


# -- the schedule ---------------------------------------------------------------------------------


def test_play_undo_restart_and_redo():
    model = stepper("A B A")
    model.play(Move("", "B"))
    assert (
        model.schedule == "A B A B"
        and model.trace.broken == "A and B are both in the critical section"
    )
    model.undo()
    assert model.schedule == "A B A" and model.trace.broken is None and model.can_redo
    model.restart()
    model.undo()  # nothing to undo
    assert model.schedule == "" and model.trace.about_to.startswith("A will run: GET lock")
    for _ in range(4):
        model.redo()
    assert model.schedule == "A B A B" and not model.can_redo
    model.redo()
    assert model.schedule == "A B A B" and model.error == ""


def test_a_new_step_clears_the_redo_history():
    model = stepper("A B A")
    model.undo()
    model.play(Move("", "B"))
    assert model.schedule == "A B B" and not model.can_redo


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("A B t A", 'Step 3, "t", is not possible after A B: no key has a TTL'),
        ("A B what", '"w" is not a valid step'),
        ("A C", "there is no worker C, only A, B"),
        ("A1", "the main thread is written A"),
        ("<b>", '"<" is not a valid step'),
        ("A? B", "is not possible"),
        ("A " * 300, "is not possible"),
    ],
)
def test_an_invalid_schedule_shows_an_error_and_keeps_the_state(text, error):
    model = stepper("A B A")
    model.undo()
    before = (model.schedule, model.trace, model.options, model.contents)
    model.set_schedule(text)
    assert error in model.error
    assert (model.schedule, model.trace, model.options, model.contents) == before
    assert model.can_redo
    model.set_schedule("A B A B")
    assert model.schedule == "A B A B" and model.error == ""


def test_an_invalid_initial_schedule_is_reported():
    model = stepper("A B t")
    assert model.schedule == "" and model.error.startswith('Step 3, "t"')


def test_the_stored_data_reflects_the_last_step():
    model = stepper()
    assert {key: value.text for key, value in model.contents.items()} == {"balance": "100"}
    model.set_schedule("A A")
    assert model.contents["lock"].text == "A"


# -- faulty workers -------------------------------------------------------------------------------


def raises_at_once(me):
    raise ValueError("no <b>such</b> thing")


def raises_later(me):
    me.redis.get("lock")
    return 1 / 0


def not_modelled(me):
    me.redis.get("lock")
    me.redis.wait(1, 10)


def for_ever(me):
    me.redis.get("lock")
    while True:
        pass


def spins(me):
    while me.redis.get("lock") is None:
        pass


def test_a_workers_exception_is_reported():
    model = Stepper(raises_at_once)
    assert "raised ValueError" in model.options[0].text and model.trace.complete
    model = Stepper(raises_later, "A")
    assert "raised ZeroDivisionError" in page.describe_last_step(model) and model.error == ""


def test_a_busy_loop_gives_a_clear_error(monkeypatch):
    monkeypatch.setattr("locklab.engine.runtime.process.BUSY_LOOP_LIMIT_S", 0.3)
    with pytest.raises(LabkitError, match="without sending a command or sleeping") as raised:
        Stepper(for_ever)
    assert len(raised.value._render_traceback_()) == 1


def test_an_unsupported_command_shows_a_recoverable_error():
    model = Stepper(not_modelled, check=mutual_exclusion)
    model.play(Move("", "A"))
    assert "WAIT" in model.error and model.schedule == ""
    model.undo()
    model.set_schedule("")
    assert model.error == "" and model.schedule == ""


def test_an_error_during_the_search_is_reported():
    model = search(Stepper(not_modelled, check=mutual_exclusion))
    assert "stopped at an error: " in page.hint(model) and "WAIT" in page.hint(model)


def test_endless_polling_stops_the_search_at_the_step_limit():
    model = search(Stepper(spins, workers="A", check=mutual_exclusion))
    assert model.full_search.stopped == "200 moves"
    assert "one may still exist" in page.hint(model)
    assert page.counts(model).startswith("At least 0 of at least 0")


def test_an_empty_worker_and_a_check_that_raises():
    assert Stepper(lambda me: None).trace.complete

    def nonsense(lab):
        return 1 / 0

    model = Stepper(look_then_take, setup=account, check=nonsense, workers="A")
    model.set_schedule("A A A A A")
    assert model.schedule == "" and "ZeroDivisionError" in model.error


@pytest.mark.parametrize(
    ("settings", "error"),
    [
        ({"pauses": -1}, "pauses=-1: it must be a whole number"),
        ({"pauses": "1"}, "pauses='1': it must be a whole number"),
        ({"faults": "x"}, '"x" is not a failure type'),
        ({"faults": 3}, "faults=3"),
        ({"workers": ""}, "write a letter for each worker"),
        ({"fault": "?"}, "be_the_scheduler has no setting fault=. Valid settings: "),
        ({"check": 3}, "check=3 is neither"),
    ],
)
def test_invalid_settings_are_rejected(settings, error):
    with pytest.raises(LabkitError) as raised:
        Stepper(look_then_take, **({"setup": account} | settings))
    assert error in str(raised.value)


# -- cases ----------------------------------------------------------------------------------------


@pytest.mark.slow
@each_sample
def test_case_counts_and_counterexamples_match_the_catalogue(case):
    model = search(of_case(case))
    assert (model.full_search.violating, model.full_search.schedules) == case.violation_counts
    assert str(model.shortest) == case.counterexample
    model.set_schedule(case.counterexample)
    assert page.score(model).endswith(", the fewest possible.")
    right = search(of_case(case, case.fixed))
    assert right.shortest is None and right.full_search.schedules == case.coverage_counts[1]
    assert page.hint(right).startswith("The invariant holds in every schedule (")


@pytest.mark.slow
@each_sample
def test_random_steps_never_raise_undo_is_exact_and_hints_are_correct(case):
    choose = random.Random(case.name)
    for worker in (case.buggy, case.fixed):
        model = search(of_case(case, worker))
        seen = []
        while len(seen) < MOVES and (possible := [o for o in model.options if o.enabled]):
            seen.append((model.schedule, model.trace, model.options, model.contents))
            search(model)
            check_hint(model, case)
            model.play(choose.choice(possible).move)
            assert model.error == ""
        while seen:
            model.undo()
            assert (model.schedule, model.trace, model.options, model.contents) == seen.pop()


def check_hint(model, case):
    """The way to a violation violates, and no shorter one does."""
    path, stopped = model.path_to_violation
    assert not stopped
    if path is None or model.trace.broken is not None:
        return
    there = of_case(case, model._program.worker, " ".join([model.schedule, str(path)]))
    assert there.error == "" and there.trace.broken is not None
    assert there.trace.broken_at == len(there.trace.schedule)
    while path:  # no shorter prefix violates the invariant
        there.undo()
        path = path[:-1]
        assert there.trace.broken is None


# -- hints, counts, score -------------------------------------------------------------------------


def test_a_hint_gives_the_shortest_path_to_a_violation():
    model = search(stepper("A B"))
    assert page.hint(model) == "A violation is 2 steps away: A B. Start with A: SET lock A."
    assert model.path_to_violation[0] == Schedule.parse("A B")


def test_a_hint_suggests_undo_when_no_violation_is_reachable():
    model = search(stepper("A A A A A"))
    assert page.hint(model) == (
        "No violation is reachable from here (2 workers, 1 pause, no injected failures). "
        "Undo or restart: the shortest failing schedule has 4 steps."
    )


def test_a_passing_search_lists_what_was_not_tested():
    model = search(Stepper(constant_value, check=mutual_exclusion, pauses=0))
    assert page.hint(model) == (
        "The invariant holds in every schedule (2 workers, no pauses, no injected failures). "
        "Not tested: pauses, lost replies, lost requests, crashes, failover, a third worker."
    )


def test_a_single_worker_is_inconclusive():
    model = search(Stepper(look_then_take, setup=account, check=mutual_exclusion, workers="A"))
    assert "the result is inconclusive. At most 1 of the workers" in page.hint(model)


def test_a_timed_out_vacuity_check_is_inconclusive(monkeypatch):
    monkeypatch.setattr("locklab.drawing.stepper.model._VACUITY_CHECK_S", 1e-9)
    model = search(Stepper(constant_value, check=mutual_exclusion, pauses=0, workers="ABC"))
    assert "inconclusive. Time ran out" in page.hint(model)


def test_no_verdict_during_the_search_or_without_an_invariant():
    model = stepper()
    assert page.hint(model).startswith("Searching: 0 states")
    assert page.counts(model).startswith("Searching")
    assert page.hint(Stepper(look_then_take)) == page.counts(Stepper(look_then_take))
    assert page.hint(Stepper(look_then_take)) == page.NO_INVARIANT
    model.set_schedule("A B A B")
    assert page.score(model).endswith("took 4 steps; searching for a shorter schedule.")


def test_a_counterexample_is_shown_before_the_search_finishes():
    """The search is breadth-first, so its first counterexample is a shortest one."""
    model = Stepper(look_then_take, check=mutual_exclusion, workers="ABC")
    while model.shortest is None:
        model.search(0)
    early = page.hint(model)
    assert early.startswith("A violation is 4 steps away: A B B A.")
    model.play(Move("", "C"))
    assert "The shortest failing schedule is A B B A." in page.hint(model)
    model.undo()
    assert not model.full_search.finished
    while not model.search(1):
        pass
    assert page.hint(model) == early


def test_the_score_compares_with_the_shortest_counterexample():
    model = search(stepper("A A A B"))
    assert page.score(model) == ""
    model = search(Stepper(look_then_take, "A B B B A", setup=account, check=mutual_exclusion))
    assert page.score(model) == (
        "A and B are both in the critical section. That took 5 steps; "
        "the shortest failing schedule has 4."
    )
    assert "already violated" in page.hint(model)
    model.play(Move("", "A"))
    assert "took 5 steps" in page.score(model), "later moves do not count"


def expires(me):
    if me.redis.set("lock", me.name, nx=True, px=100):
        with me.critical_section():
            me.redis.get("x")
            me.redis.get("y")


def test_a_violation_beyond_the_bounds_is_explained():
    model = search(Stepper(expires, check=mutual_exclusion, pauses=0))
    assert page.hint(model).startswith("The invariant holds in every schedule (2 workers")
    model.set_schedule("A t")
    search(model)
    assert page.hint(model).startswith("A violation is 1 step away: B. Start with B: SET lock")
    model.play(Move("", "B"))
    assert page.score(model) == (
        "A and B are both in the critical section. That took 3 steps; "
        "the search (2 workers, no pauses, no injected failures) found nothing that short."
    )


def test_counts_match_explore():
    settings = {"setup": account, "check": mutual_exclusion, "pauses": 2, "faults": "?~!"}
    found = explore(look_then_take, **settings)
    model = search(Stepper(look_then_take, **settings))
    assert (model.full_search.violating, model.full_search.schedules) == (
        found.violating,
        found.schedules,
    )
    assert model.shortest == found.counterexample.schedule
    assert f"{found.violating:,} of {found.schedules:,} schedules" in page.counts(model)


@pytest.mark.slow
def test_the_search_yields_between_time_slices(monkeypatch):
    """The fake clock advances one second per reading, so a slice is ten search steps."""
    clock = SimpleNamespace(perf_counter=itertools.count().__next__)
    monkeypatch.setattr("locklab.drawing.stepper.model.time", clock)
    model = Stepper(look_then_take, setup=account, check=mutual_exclusion, pauses=2, faults="!")
    parts = 0
    while not model.searched:
        model.search(10)
        parts += 1
        model.play(model.options[0].move)  # a click during the search
        model.undo()
    assert parts >= 5
    assert str(model.shortest) == "A B B A"


# -- hidden lanes ---------------------------------------------------------------------------------


def test_with_the_server_hidden_a_lost_reply_and_a_lost_request_look_the_same():
    lost_reply = replay(ask_twice, "A?", partial=True)
    lost_request = replay(ask_twice, "A~", partial=True)
    assert rows(lost_reply, {"server"}) == rows(lost_request, {"server"})
    assert rows(lost_reply) != rows(lost_request)
    assert rows(lost_reply, {"server"})[0][1::3] == ("A", "(no reply)")


def test_hidden_lanes_conceal_a_workers_steps_and_key_expiry():
    trace = replay(constant_value, "A A t B A", partial=True)
    assert [row[1] for row in rows(trace, {"B"})] == ["A", "A", "t", "A"]
    assert "lock expires" in rows(trace)[2][-1]
    assert rows(trace, {"server"})[2][-1] == ""
    assert not any("B " in cell for row in rows(trace, {"B"}) for cell in row)


def test_an_unknown_lane_is_rejected():
    assert hidden_lanes("server B", "AB") == {"server", "B"}
    with pytest.raises(LabkitError, match='there is no lane "C". Choose from: server, A, B'):
        hidden_lanes("C", "AB")


def test_an_option_knows_its_lane():
    assert Option(Move("?", "A"), "", True).lane == "A" and Option(Move("t"), "", True).lane == ""
