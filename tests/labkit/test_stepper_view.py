"""The stepper widget, driven through its buttons and fields."""

import asyncio
import re
from dataclasses import replace

import pytest

from labkit import sqlite, stepper
from labkit.stepper import be_the_scheduler
from lockcourse.bugs import named
from locklab.drawing.svg import escape
from locklab.engine.invariants.builtin import mutual_exclusion
from locklab.engine.model.errors import LabkitError
from tests.labkit.traces import (
    account,
    ask_twice,
    constant_value,
    each_sample,
    look_then_take,
    nasty,
)

pytestmark = pytest.mark.slow

VIEW = "application/vnd.jupyter.widget-view+json"


class Screen:
    """What is on the page: buttons and fields by their name."""

    def __init__(self, twin):
        self.twin = twin
        self.controls, self.moves, self.messages, self.report, _ = twin.children[-5:]

    @property
    def named(self):
        return {one.description: one for one in self.controls.children}

    @property
    def lines(self):
        return [[button.description for button in box.children] for box in self.moves.children]

    def move(self, start):
        buttons = [button for box in self.moves.children for button in box.children]
        return next(button for button in buttons if button.description.startswith(start))

    def click(self, start):
        """As a browser does: a button that is disabled cannot be clicked."""
        button = self.named.get(start) or self.move(start)
        assert not button.disabled, button.description
        button.click()

    @property
    def schedule(self):
        return self.named["Schedule"].value

    def shows(self, text):
        return escape(text) in self.messages.value


def screen(schedule="", worker=look_then_take, **settings):
    if worker is look_then_take:
        settings = {"setup": account, "check": mutual_exclusion} | settings
    return Screen(be_the_scheduler(worker, schedule, **settings))


def test_the_widget_is_saved_as_static_text():
    bundle = screen("A B A").twin._repr_mimebundle_()
    assert VIEW in bundle
    assert bundle["text/plain"] == (
        "be the scheduler: A B A; A will run: GET balance · B will run: SET lock B"
    )
    assert "<svg" not in bundle["text/html"]  # untrusted notebooks strip SVG markup
    for text in ("SET lock A", "Run the notebook", "Stored data", "A▶", "B▶", 'scope="col"'):
        assert text in bundle["text/html"]
    assert bundle == {**screen("A B A").twin._repr_mimebundle_(), VIEW: bundle[VIEW]}


def test_the_static_form_reports_an_invalid_initial_schedule():
    assert "cannot take step 3" in screen("A B t").twin._repr_mimebundle_()["text/html"]
    assert "Error:" in screen("A B x").twin._repr_mimebundle_()["text/html"]


def test_buttons_show_and_run_each_step():
    s = screen("A B A")
    assert s.lines[0] == ["A: GET balance"] and s.lines[1] == ["B: SET lock B"]
    assert s.move("t").disabled and "no key has a TTL" in s.move("t").tooltip
    s.click("B")
    assert s.schedule == "A B A B" and s.shows(
        "A and B are both in the critical section. That took"
    )
    assert s.shows("took 4 steps, the fewest possible.")
    assert "<svg" in s.report.value
    s.click("Undo")
    assert s.schedule == "A B A" and not s.shows("That took")
    s.click("Restart")
    assert s.schedule == "" and s.named["Undo"].disabled and s.named["Restart"].disabled
    s.click("Redo")
    assert s.schedule == "A"


def test_there_is_a_row_of_buttons_for_each_worker_and_one_for_time():
    s = screen("A", constant_value, faults="?!")
    assert [[text.split(":")[0] for text in line] for line in s.lines] == [
        ["A", "A?", "A!"],
        ["B", "B?", "B!"],
        ["t"],
    ]
    assert s.move("A?").tooltip == "the server executes the command, the reply is lost"
    a = s.move("A:")
    s.click("A!")
    assert s.lines[0] == ["A finished (crashed)"]
    assert s.move("A ") is a, "a new button would lose the keyboard's focus"


def test_an_invalid_schedule_stays_editable_and_keeps_the_state():
    s = screen("A B A")
    s.named["Schedule"].value = "A B <b>"
    assert s.schedule == "A B <b>" and s.shows("Error:") and "<b>&quot;" not in s.report.value
    assert s.lines[0] == ["A: GET balance"], "still after A B A"
    s.named["Schedule"].value = "AB"
    assert s.schedule == "A B" and not s.shows("Error:")
    s.named["Schedule"].value = "what"
    s.click("A")  # continues from the last valid schedule
    assert s.schedule == "A B A" and not s.shows("Error:")


def test_hints_and_counts_are_shown_on_request():
    s = screen()
    assert not s.shows("Hint:") and not s.shows("Count:")
    s.click("Hint")
    assert s.shows("A violation is 4 steps away: A B B A. Start with A: GET lock.")
    s.click("Count schedules")
    assert s.shows("schedules violate the invariant (2 workers, 1 pause, no injected failures)")
    assert not s.shows("Hint:"), "the hint was for the click before"
    s.click("A")
    assert s.shows("Count:"), "counts are the same everywhere"


def test_the_search_runs_between_two_clicks(monkeypatch):
    monkeypatch.setattr(stepper, "_SEARCH_SLICE_S", 0)  # one step per slice
    monkeypatch.setattr(stepper, "_YIELD_S", 0)

    async def play():
        s = screen(pauses=2)
        s.click("Count schedules")
        assert s.shows("Searching: 0 states so far. You can keep stepping.")
        s.click("A")
        s.click("Hint")
        assert s.schedule == "A" and s.shows("Searching")
        while s.shows("Searching"):
            await asyncio.sleep(0)
        return s

    s = asyncio.run(play())
    assert s.schedule == "A" and s.shows("A violation is 3 steps away: B B A.")


def test_an_unexpected_exception_is_shown(monkeypatch):
    s = screen()
    monkeypatch.setattr(stepper, "report", lambda *_: 1 / 0)
    s.click("A")
    assert s.shows("ZeroDivisionError: division by zero")


def test_everything_is_escaped():
    s = screen("A", nasty, check=mutual_exclusion)
    everything = s.messages.value + s.report.value + s.twin._repr_mimebundle_()["text/html"]
    assert "<b>&quot;" not in everything and "<i>]]" not in everything
    assert "&lt;b&gt;" in everything and "\x01" not in everything


# -- cases ----------------------------------------------------------------------------------------


def test_a_case_supplies_its_worker_invariant_and_bounds():
    case = named("late-delete")
    s = Screen(be_the_scheduler(case, case.counterexample))
    assert s.shows("took 5 steps, the fewest possible.")
    s = Screen(be_the_scheduler(replace(case, buggy=case.fixed)))
    s.click("Hint")
    assert s.shows("The invariant holds in every schedule (2 workers, 1 pause, no")
    s = Screen(be_the_scheduler(case, faults="!"))
    assert any("A!" in text for text in s.lines[0])


@each_sample
def test_a_case_can_be_shown(case):
    s = Screen(be_the_scheduler(case))
    s.named["Schedule"].value = case.counterexample
    assert s.shows("the fewest possible."), s.messages.value
    assert len(repr(s.twin)) <= 110


# -- presenter mode -------------------------------------------------------------------------------


def test_presenter_mode_has_a_shortcut_for_each_step():
    s = screen(worker=constant_value, check=mutual_exclusion, faults="?", present=True)
    assert s.lines == [
        ["[a] A: SET lock 1 NX PX 100", "[1] lose reply"],
        ["[b] B: SET lock 1 NX PX 100", "[2] lose reply"],
        ["[t] t: nothing to wait for"],
    ]
    assert "no key has a TTL" in s.move("[t]").tooltip
    keys = s.named["Keys"]
    keys.value = "a"
    assert s.schedule == "A"
    keys.value = "at2"  # two keystrokes in one update
    assert s.schedule == "A t B?"
    keys.value = "at"
    assert s.schedule == "A t"
    keys.value = "atb"
    assert s.schedule == "A t B" and s.shows("A and B are both in the critical section.")
    keys.value = "atbx"
    assert s.shows('"x" is not a shortcut. Use a = A, b = B, t = t, 1 = A?, 2 = B?.')
    keys.value = "at"  # undoes one step per deleted key, even for x
    assert s.schedule == "A" and not s.shows("Error:")
    keys.value = "ath"
    assert s.shows("A violation is 2 steps away: t B.")
    assert s.schedule == "A"


def test_a_shortcut_for_an_impossible_step_gives_the_reason():
    s = screen(present=True)
    s.named["Keys"].value = "t"
    assert s.schedule == "" and s.shows("no key has a TTL")


# -- hidden lanes ---------------------------------------------------------------------------------


def test_the_server_lane_is_revealed_on_demand():
    for fault in ("?", "~"):
        s = screen(f"A{fault}", ask_twice, faults="?~", hide="server", check=mutual_exclusion)
        seen = (
            s.messages.value,
            s.report.value,
            s.schedule,
            repr(s.twin),
            s.twin._repr_mimebundle_()["text/html"],
        )
        assert "(no reply)" in s.report.value and "<svg" not in s.report.value
        assert "Stored data" not in s.report.value and s.shows("server. Click Reveal")
        assert not re.search(r"lost|A[?~]", "".join(seen))
        s.click("Reveal")
        assert f"A{fault}" in s.report.value and "Stored data" in s.report.value
        assert s.schedule == f"A{fault}"
        s.click("Hide again")
        assert (s.messages.value, s.report.value, s.schedule) == seen[:3]


def test_the_buttons_do_not_reveal_which_message_was_lost():
    reply, request = (screen(step, ask_twice, faults="?~^", hide="server") for step in ("A?", "A~"))
    assert reply.lines == request.lines
    assert not reply.move("t").disabled and not request.move("t").disabled
    request.click("Reveal")
    assert not request.move("A^").disabled


def test_the_button_of_a_hidden_worker_does_not_reveal_that_it_has_finished():
    s = screen("B B B B B", hide="B")
    assert not s.move("B").disabled
    s.click("B")
    assert not s.shows("Error:")


def test_a_hidden_workers_command_is_not_shown():
    s = screen("A", hide="B")
    assert s.lines[1] == ["B: (hidden)"]
    s.click("B")
    assert "<td" in s.report.value and ">B<" not in s.report.value
    assert s.named["Hint"].disabled and s.named["Count schedules"].disabled


def test_invalid_lanes_settings_and_workers_are_rejected():
    with pytest.raises(LabkitError, match='hide="C": there is no lane "C"'):
        screen(hide="C")
    with pytest.raises(LabkitError, match="no setting hid="):
        screen(hid="server")
    with pytest.raises(LabkitError, match="not a function"):
        be_the_scheduler(3)


def test_a_hidden_worker_reveals_neither_its_position_nor_its_result():
    def visible(schedule):
        s = screen(schedule, hide="server B")
        static = s.twin._repr_mimebundle_()["text/html"]
        return s.report.value, static, s.lines[1], s.move("B").tooltip

    assert visible("") == visible("B B") == visible("B B B B B")
    assert "A▶" in visible("")[0] and "B▶" not in "".join(visible("")[:2])


def test_the_static_form_shows_code_instead_of_an_empty_table():
    static = screen().twin._repr_mimebundle_()["text/html"]
    assert "<table" not in static
    assert escape('A▶ B▶     if me.redis.get("lock") is None:') in static
    assert "balance = 100" in static and "A: GET lock · B: GET lock" in static


def test_the_static_form_does_not_repeat_code_from_a_cell(monkeypatch):
    monkeypatch.setattr(look_then_take, "__module__", "__main__")
    static = screen().twin._repr_mimebundle_()["text/html"]
    assert "me.redis" not in static and "▶" not in static
    assert "balance = 100" in static and "A: GET lock · B: GET lock" in static


def test_a_complete_schedule_without_a_violation_says_so():
    assert screen("A A B A A A").shows("This schedule does not violate the invariant.")
    assert not screen("A A B").shows("Finished:")


def test_the_timeline_keeps_the_last_twelve_steps():
    report = screen("AAAAA BBBBB CCCC", workers="ABC").report.value
    assert re.findall(r'class="step [^>]*>(\d+)', report) == [str(n) for n in range(3, 15)]


def update_products(me):
    for product in range(1001, 1007):
        me.shared.db.execute("UPDATE inventories SET stock = stock - 1 WHERE id = ?", product)


def sql_timeline(schedule):
    def setup(lab):
        lab.shared.db = sqlite("CREATE TABLE inventories (id INT PRIMARY KEY, stock INT)")

    report = Screen(be_the_scheduler(update_products, schedule, setup=setup)).report.value
    return re.findall(r"<text[^>]*>([^<]*)", report)


def test_the_timeline_names_the_row_of_each_statement():
    text = " ".join(sql_timeline("A A B"))
    assert re.findall(r"subtracts 1 from stock in inventories where id = (\d+)", text) == [
        "1001",
        "1002",
        "1001",
    ]


def test_the_timeline_drops_the_oldest_steps_rather_than_shorten_sql():
    texts = sql_timeline("AAAAAA BBBBBB")
    assert "12" in texts and "1" not in texts
    assert not any("…" in text for text in texts)


def test_the_timeline_of_a_single_worker_has_room_for_a_lost_request():
    assert "→ (request lost)</" in screen("A~", ask_twice, workers="A", faults="~").report.value
