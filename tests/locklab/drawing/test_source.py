"""The stepper marks the statement at which each worker is suspended."""

import asyncio
import re
import threading
from functools import partial

from locklab.drawing.stepper import panels
from locklab.drawing.stepper.listing import CURRENT, OMITTED, Line, excerpt, listing
from locklab.drawing.stepper.model import Stepper
from locklab.engine.invariants.builtin import mutual_exclusion
from tests.labkit.traces import account, look_then_take


def marked(stepper, letter="A"):
    lines = listing({letter: stepper.positions(letter)})
    return [f"{line.gutter} {line.text.strip()}" for line in lines if line.markers or line.workers]


def test_the_marker_enters_helpers_and_follows_undo():
    stepper = Stepper(look_then_take, "A A", setup=account)
    assert marked(stepper) == [
        "A▷ withdraw(me)",
        'A▶ me.redis.set("balance", int(me.redis.get("balance")) - 30)',
    ]
    assert marked(stepper, "B") == ['B▶ if me.redis.get("lock") is None:']
    stepper.undo()
    assert marked(stepper) == ['A▶ me.redis.set("lock", me.name)']


def test_finished_and_crashed_workers_have_source_but_no_marker():
    stepper = Stepper(look_then_take, "A A B A!", setup=account, faults="!")
    assert marked(stepper) == marked(stepper, "B") == []
    assert "def look_then_take(me):" in listed(panels.report(stepper))


def test_identical_commands_on_different_lines_survive_state_merging():
    def worker(me):
        if me.redis.incr("n") == 1:
            me.redis.get("x")  # first
        else:
            me.redis.get("x")  # second
        me.redis.get("y")

    stepper = Stepper(worker, check=mutual_exclusion)
    while not stepper.search(1):
        pass
    for schedule, ending in (("A", "first"), ("B A", "second"), ("A A", '"y")'), ("B A A", '"y")')):
        stepper.set_schedule(schedule)
        (line,) = marked(stepper)
        assert line.endswith(ending)


def test_a_whole_statement_is_marked_regardless_of_comprehension_frames():
    def worker(me, keys):
        return [
            me.redis.get(key)  # one step per key
            for key in keys
        ]

    lines = marked(Stepper(partial(worker, keys="xy"), "A"))
    assert lines[0] == "A▶ return [" and len(lines) == 4


def test_library_code_is_not_listed():
    def worker(me):
        with me.redis.lock("lock", timeout=1):
            me.redis.get("x")

    assert marked(Stepper(worker)) == ['A▶ with me.redis.lock("lock", timeout=1):']


def test_every_thread_has_a_marker_and_nested_functions_are_listed_once():
    def worker(me):
        def renew():
            me.redis.get("x")

        threading.Thread(target=renew).start()
        me.redis.get("y")

    assert marked(Stepper(worker)) == ['A▶ me.redis.get("x")', 'A▶ me.redis.get("y")']


def test_a_suspended_coroutine_has_a_marker():
    async def worker(me):
        await asyncio.sleep(1)

    assert marked(Stepper(worker)) == ["A▶ await asyncio.sleep(1)"]


def test_a_worker_without_source_can_still_be_stepped():
    stepper = Stepper(eval("lambda me: me.redis.incr('n')"), "A")
    for html in (panels.report(stepper), panels.static(stepper)):
        assert panels.NO_SOURCE in html and "INCRBY n 1" in html


def listed(html):
    lines = re.findall(r'<span style="--indent[^>]*>(.*?)</div>', html)
    return [re.sub("<[^>]*>", "", line) for line in lines]


def test_a_string_is_highlighted_on_all_of_its_lines():
    def worker(me):
        me.redis.eval(
            """
            return 1 < 2""",
            0,
        )

    assert re.search(r'<span class="s\w*"> *return 1 &lt; 2', panels.report(Stepper(worker)))


def test_workers_share_one_complete_listing_that_never_changes():
    schedules = ("", "A B", "A B A B", "A A B A A A")
    first, *others = (
        listed(panels.report(Stepper(look_then_take, schedule, setup=account)))
        for schedule in schedules
    )
    assert re.findall(r"def (\w+)", "".join(first)) == ["look_then_take", "withdraw"]
    assert OMITTED not in first and all(lines == first for lines in others)


def test_a_helper_that_does_not_fit_is_listed_below_the_timeline(monkeypatch):
    def read(me):
        me.redis.get("x")

    def worker(me):
        read(me)

    monkeypatch.setattr(panels, "_SOURCE_SIZE", (3, 110))
    above, below = panels.report(Stepper(worker)).split("<svg")
    assert listed(above) == ["def worker(me):", "    read(me)"] and "aria-current" in above
    assert listed(below)[0] == "def read(me):" and "A▶ B▶" in below


def test_a_long_listing_keeps_the_lines_around_every_marker():
    lines = [Line(str(number)) for number in range(40)]
    lines[10].markers["A"] = lines[30].markers["B"] = CURRENT
    shown = [line.text for line in excerpt(lines, rows=9, columns=80)]
    assert shown == [OMITTED, "9", "10", "11", OMITTED, "29", "30", "31", OMITTED]
    assert excerpt(lines, rows=40, columns=80) == lines
