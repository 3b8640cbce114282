"""A report gives all its doubts, the data that agrees and differs, and how far a search got."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from locklab import explore, freed_after_crash, mutual_exclusion, serializable_outcome
from locklab.command.explore_options import FLAGS
from locklab.command.report.terminal import Style
from locklab.command.result import render_exploration
from locklab.engine.invariants.checks import Checks
from locklab.engine.model.option_names import using_flags
from locklab.engine.model.verdict import Doubt, Reason, Stop, StopReason
from locklab.engine.runtime import time_limit
from locklab.stores.mysql import stand_in

CHECKS = [mutual_exclusion, freed_after_crash]
RACY = "$redis->set('n', $redis->get('n') + 1);"


def test_all_doubts_are_listed():
    result = render_exploration(explore(lambda me: me.redis.set("n", 1, px=10), check=CHECKS))
    codes = [doubt["code"] for doubt in result.data["doubts"]]
    assert codes == ["section_not_entered", "section_not_entered", "no_crash"]
    assert result.data["reason"]["code"] == codes[0]
    assert result.text(Style()).count("Also: ") == 2


@pytest.mark.parametrize("stop", [None, Stop(StopReason.TIME_LIMIT, 30)])
def test_the_most_specific_doubt_leads_with_its_next_step(stop):
    vague = Doubt(Reason.WORK_MISSING, {"worker": "B"})
    specific = Doubt(Reason.UNGUARDED_WORK, {"worker": "B", "work": "sets n", "key": "lock"})
    found = explore(lambda me: me.redis.incr("n"), check=serializable_outcome)
    found = replace(found, found_doubts=(vague, specific), stop=stop)
    result = render_exploration(found)
    title, lead, *_ = result.text(Style()).split("\n\n")
    assert title.startswith("UNDECIDED: Worker B went on as if it had lock, although")
    assert lead.splitlines() == [
        "Next: If that is the work, do it only under the lock, and stop when the lock is busy. "
        'Otherwise, show where the work is: print "labkit: effect NAME" in it.',
        "Also: Worker B continued as if it had succeeded, but its work is missing.",
        "Reasons: unguarded_work, work_missing (docs/verdicts.md#reasons-for-undecided)",
    ]
    assert result.data["doubts"][0]["code"] == "work_missing"


def test_what_follows_from_a_failure_or_a_limit_is_not_listed():
    def fails(me):
        raise RuntimeError("no")

    assert {doubt.reason for doubt in explore(fails, check=CHECKS).doubts} == {
        "worker_always_fails"
    }
    assert explore(lambda me: me.redis.incr("n"), check=CHECKS, states_max=1).doubts == ()


@pytest.mark.needs("php")
@pytest.mark.parametrize(
    ("code", "verdict", "differing"),
    [
        (RACY, "violated", "n"),
        ("$redis->rPush('log', 'saw ' . $redis->get('sold'));", "undecided", "log"),
    ],
)
def test_the_data_that_agrees_and_differs(php, code, verdict, differing):
    worker = php(f"{code} $redis->incr('sold'); $redis->set('seen', $name);")
    found = explore(worker, check=serializable_outcome.ignoring("seen"), pauses=0)
    assert (found.verdict, found.agreeing, found.differing) == (verdict, ("sold",), (differing,))
    text = render_exploration(found).text(Style(), all_steps=verdict == "violated")
    assert f"Data that differs: {differing} (can end up different from running" in text
    assert "Data that agrees: sold (" in text


@pytest.mark.needs("php")
def test_a_search_that_runs_out_of_time_says_how_far_it_got(php, monkeypatch):
    now, final_violation = [0], Checks.final_violation

    def use_up_the_time(*arguments):
        violation = final_violation(*arguments)
        now[0] = 31
        return violation

    monkeypatch.setattr(time_limit, "_clock", lambda: now[0])
    monkeypatch.setattr(Checks, "final_violation", use_up_the_time)
    result = render_exploration(explore(php(RACY), check=lambda lab: None, seconds_max=30))
    text, data = result.text(Style()), result.data
    assert (data["verdict"], data["phase"]) == ("gave up", "few_switches")
    assert f"{data['program_runs']} program runs" in text and data["seconds_per_run"] > 0
    assert "Next: Allow more time, such as seconds_max=150." in text
    assert "0 schedules" not in text and "among 0" not in text


@pytest.mark.parametrize("flags", [FLAGS, {}])
def test_advice_fits_the_interface_and_the_result_is_no_pass(flags):
    with using_flags(flags):
        text = str(explore(lambda me: me.redis.get("n"), check=serializable_outcome))
        hint = stand_in.rejection_hint(SimpleNamespace(product=stand_in.MARIADB), stand_in.MARIADB)
    assert "Result: undecided after 2 schedules (" in text
    assert ("--dry-run" in text) == ("--dialect" in hint) == ("mysql()" not in hint) == bool(flags)
