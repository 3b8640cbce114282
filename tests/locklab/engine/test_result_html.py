"""How verdicts and marks are displayed in a notebook."""

import base64
import html
import re
import subprocess
import sys

import pytest

from labkit import explore, mutual_exclusion, only_the_owner_releases, serializable_outcome
from lockcourse.exercises.marking import Criterion, Mark, mark_fix


def unchecked_release(me):
    if me.redis.set("<i>lock", me.name, nx=True, px=100):
        me.redis.delete("<i>lock")


def visible_text(result):
    """The text that remains when all markup and styles are stripped."""
    markup = re.sub(r"<br>|<summary.*?</summary>", "\n", result._repr_html_())
    return html.unescape(re.sub(r"<[^>]*>", "", markup))


@pytest.mark.parametrize(
    ("arguments", "label"),
    [
        ({"check": only_the_owner_releases, "pauses": 0}, "✓ PASSED:"),
        ({"check": only_the_owner_releases}, "✗ FAILED:"),
        ({"check": only_the_owner_releases, "states_max": 2}, "? UNDECIDED:"),
        ({"check": mutual_exclusion}, "? UNDECIDED:"),
    ],
)
def test_html_has_a_status_symbol_and_the_whole_escaped_report(arguments, label):
    result = explore(unchecked_release, **arguments)
    assert visible_text(result).startswith(label)
    assert visible_text(result) == f"{label[0]} {result}"


def drawn(result):
    """The SVG of the first timeline in a report, or ""."""
    images = re.findall('base64,(.*?)"', result._repr_html_())
    return base64.b64decode(images[0]).decode() if images else ""


def count(me):
    me.redis.set("n", int(me.redis.get("n") or 0) + 1)


def test_a_failure_is_drawn_and_its_table_is_folded():
    result = explore(unchecked_release, check=only_the_owner_releases)
    assert "timeline of schedule A t B A" in drawn(result)
    assert "<details><summary" in result._repr_html_()


def test_a_doubt_is_drawn_but_a_pass_is_not():
    def drops_work(me):
        if me.redis.set("lock", me.name, nx=True):
            count(me)
            me.redis.delete("lock")
        return "done"

    doubtful = explore(drops_work, check=serializable_outcome)
    assert doubtful.verdict == "undecided" and "timeline of schedule" in drawn(doubtful)
    assert not drawn(explore(count, check=lambda lab: None))


@pytest.mark.slow
def test_a_failure_is_drawn_whatever_has_been_imported():
    code = """
import sys
from locklab.engine.explore import explore
result = explore(lambda me: me.redis.incr("n"), check=lambda lab: "wrong")
assert str(result) and "locklab.drawing" not in sys.modules
assert "<img" in result._repr_html_()
"""
    subprocess.run([sys.executable, "-c", code], check=True)


CELL = """
import functools, labkit

def work(me):
    with me.critical_section():
        me.redis.set("n", int(me.redis.get("n") or 0) + 1)

def call(function, me):
    function(me)
"""


@pytest.mark.parametrize(
    "search",
    [
        "result = labkit.explore(work, check=labkit.mutual_exclusion)",
        "result = labkit.explore(work, check=[labkit.at_most(1), labkit.no_lost_update.on('n')])",
        "result = labkit.explore(functools.partial(call, work), check=labkit.mutual_exclusion)",
        "def replay(me): work(me)\nresult = labkit.explore(replay, check=labkit.at_most(1))",
        "def serializable(lab): return 'ours'\nresult = labkit.explore(work, check=serializable)",
    ],
    ids=["attribute", "unnamed invariants", "partial", "own replay", "own invariant"],
)
def test_the_printed_replay_runs_when_it_is_pasted(search):
    names = {"__name__": "__main__"}
    exec(CELL + search, names)
    *imports, call = str(names["result"]).partition("To see it again:\n")[2].splitlines()
    exec("\n".join(imports), names)
    assert eval(call, names).broken == names["result"].counterexample.reason


def test_long_times_read_as_days():
    def worker(me):
        me.sleep(2 * 86_400 + 3 * 3_600)
        count(me)

    result = explore(worker, workers="A", check=lambda lab: "wrong")
    assert "1  t     2 days 3 h  (time passes to 2 days 3 h)" in str(result)
    assert ">2 days 3 h<" in drawn(result)
    assert "000" not in str(result) + result.counterexample.trace.spoken


def test_a_failing_mark_carries_the_folded_counterexample():
    criterion = Criterion("The release is unsafe.", {"check": only_the_owner_releases})
    mark = mark_fix(unchecked_release, [criterion], "Correct.")
    assert str(mark.trace.schedule) == "A t B A"
    assert '"A t B A" (t = time passes)' in mark.sentence
    text = visible_text(mark)
    assert text == f"✗ Not solved yet: {mark.sentence}\n{mark.source}\n{mark.trace.steps_text}"
    assert " ".join(repr(mark).split()).count(mark.trace.broken) == 1
    assert "<details>" in mark._repr_html_()


def test_a_solved_mark_without_a_trace_has_nothing_to_unfold():
    mark = Mark(True, "<b> is escaped.")
    assert visible_text(mark) == "✓ Solved: <b> is escaped."
    assert "<details" not in mark._repr_html_()


@pytest.mark.parametrize(
    ("worker", "check", "hint"),
    [
        (lambda me: me.redis.get("lock"), lambda lab: None, "does not change any data"),
        (lambda me: me.redis.set("lock", 1), only_the_owner_releases, "never releases its lock"),
        (unchecked_release, mutual_exclusion, "never reaches the block"),
    ],
)
def test_an_undecided_search_becomes_a_hint(worker, check, hint):
    mark = mark_fix(worker, [Criterion("Wrong.", {"check": check})], "Correct.")
    assert not mark.solved
    assert hint in mark.sentence


def test_a_solved_mark_counts_the_schedules_of_every_criterion():
    criteria = [
        Criterion("Wrong.", {"check": lambda lab: None, "workers": workers})
        for workers in ("AB", "ABC")
    ]
    mark = mark_fix(lambda me: me.redis.incr("n"), criteria, "Correct.")
    assert mark.sentence == "Correct. The invariant holds in all 8 schedules."


def test_a_mark_does_not_ask_the_learner_to_change_the_bounds():
    def worker(me):
        me.redis.set("seen", 1, px=50)
        if me.redis.set("lock", me.name, nx=True, px=100):
            with me.critical_section():
                me.sleep(0.06)

    criterion = Criterion("Wrong.", {"check": mutual_exclusion, "faults": "-"})
    assert mark_fix(worker, [criterion], "Correct.").sentence == (
        "Wrong.\nWith a longer pause, the invariant is violated by A A- t A t B B."
    )
