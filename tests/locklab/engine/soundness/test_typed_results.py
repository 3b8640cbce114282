"""Results are typed data, which Python, the command line and JSON each render in their own way."""

import json
import sys

import pytest

from locklab import (
    Invariant,
    LabkitError,
    explore,
    freed_after_crash,
    mutual_exclusion,
    replay,
    serializable,
)
from locklab.__main__ import main
from locklab.command.explore_options import FLAGS
from locklab.engine.model.option_names import using_flags
from locklab.engine.model.verdict import Doubt, Reason, Stop, StopReason, Verdict


def increment(me):
    me.redis.get("n")
    me.redis.set("seen", 1)
    me.redis.incr("n")


def renew_once(me):
    if me.redis.set("lock", me.name, nx=True, px=2_000):
        with me.critical_section():
            me.sleep(1)
            me.redis.pexpire("lock", 2_000)
            me.sleep(1)
            me.redis.incr("n")
        me.redis.delete("lock")


@pytest.fixture
def run_json(monkeypatch, capsys):
    """Run `locklab explore --json` with a Python worker in place of the external program."""

    def run(worker, *options):
        monkeypatch.setattr("locklab.command.workers.process", lambda *_, **__: worker)
        monkeypatch.setattr(sys, "argv", ["locklab", "explore", "job", "--json", *options])
        main()
        return json.loads(capsys.readouterr().out)

    return run


def test_a_verdict_compares_and_prints_as_its_string():
    result = explore(increment, check=serializable)
    assert result.verdict is Verdict.HOLDS
    assert result.verdict in {"holds within bounds"}
    for render in (str, repr, format, json.dumps):
        assert render(result.verdict) == render("holds within bounds")
    assert result.cause is None and result.stop is None
    for name in ("undecided", "stopped"):
        assert getattr(result, name) == ""


def test_a_doubt_carries_a_schedule_and_options_that_expose_the_bug():
    doubt = explore(renew_once, check=mutual_exclusion).cause
    assert doubt.reason is Reason.VIOLATED_WITH_LONGER_PAUSE
    assert replay(renew_once, doubt.schedule, check=mutual_exclusion).broken
    assert doubt.trace.schedule == doubt.schedule
    assert explore(renew_once, check=mutual_exclusion, **doubt.retry_with).verdict == "violated"


def test_one_result_renders_for_each_front_end():
    result = explore(renew_once, check=freed_after_crash.on("lock"))
    assert result.undecided.endswith('To try a crash, add faults="!".')
    with using_flags(FLAGS):
        assert result.undecided.endswith('To try a crash, add --faults "!".')
    assert result.why_inconclusive(advice=False).endswith("no worker crashed.")


def test_a_custom_need_may_yield_text_which_is_never_edited():
    message = "No {order} was paid. Add pauses: pauses=2."
    invariant = Invariant("Orders are paid", needs=(lambda *_: iter([message]),))
    result = explore(increment, check=invariant)
    assert result.cause == Doubt(Reason.CUSTOM_NEED, {"message": message})
    with using_flags(FLAGS):
        assert result.why_inconclusive(advice=False) == message


def test_a_reason_explains_only_one_that_exists():
    assert {reason.entry.explains for reason in Reason} <= {"", *Reason}


def test_every_reason_has_a_message_and_a_next_step():
    def has_next_step(reason):
        return reason.entry.remedy or reason.entry.with_options or reason.entry.usual_step

    assert all(reason.entry.problem and reason == reason.name.lower() for reason in Reason)
    assert {reason for reason in Reason if not has_next_step(reason)} == {
        # These always have a hint.
        Reason.DATABASE_UNUSED,
        Reason.COMMAND_REJECTED,
        Reason.NO_DATA_CHANGED,
        Reason.DATA_NOT_REACHED,
        Reason.SECTION_NOT_ENTERED,
        # These bring their whole message.
        Reason.UNSIMULATED_SQL,
        Reason.UNFINISHED_ALONE,
        Reason.CUSTOM_NEED,
    }


@pytest.mark.parametrize(
    ("bound", "stop", "explanation"),
    [
        ("moves_max", Stop(StopReason.STEP_LIMIT, 2), "exceed 2 steps"),
        ("states_max", Stop(StopReason.STATE_LIMIT, 2), "states_max=2 was reached"),
        ("seconds_max", Stop(StopReason.TIME_LIMIT, 0), "seconds_max=0 was reached"),
    ],
)
def test_giving_up_records_the_limit(bound, stop, explanation):
    result = explore(increment, check=serializable, **{bound: stop.limit})
    assert (result.verdict, result.stop, result.cause) == (Verdict.GAVE_UP, stop, None)
    assert explanation in result.why_inconclusive()


def test_json_has_reason_codes(run_json):
    undecided = run_json(renew_once, "--check=mutual-exclusion")
    assert undecided["reason"] == {
        "code": "violated_with_longer_pause",
        "schedule": "A t t B",
        "retry_with": {"pauses": 2},
    }
    assert undecided["warning"].endswith("--pauses 2.")
    assert run_json(increment, "--moves=1")["stopped_by"] == "step_limit"
    passed = run_json(increment)
    assert (passed["reason"], passed["stopped_by"], passed["warning"]) == (None, None, "")


@pytest.mark.parametrize(("mode", "reduced"), [("on", True), ("off", False), ("auto", False)])
def test_the_result_states_whether_reductions_were_used(mode, reduced):
    result = explore(increment, check=serializable, reductions=mode)
    assert (result.reduced, result.schedules) == (reduced, 20)
    assert ('reductions="off"' in str(result)) is reduced


def test_an_unknown_reduction_mode_is_rejected():
    with pytest.raises(LabkitError, match="reductions=False"):
        explore(increment, check=serializable, reductions=False)
