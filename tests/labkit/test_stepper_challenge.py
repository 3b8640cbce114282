"""The stepper as a challenge: the goal, the fix, and what the search may claim about it."""

import html
import re

import pytest

from labkit import be_the_scheduler, postgres, shop
from locklab.engine.model.errors import LabkitError
from tests.labkit.test_stepper_view import Screen

pytestmark = pytest.mark.slow

GOAL = "Get two items for the price of <one>."
ATTACK = "A A t B B B A"


def buy(me):
    if not me.redis.set("lock", me.name, nx=True, ex=10):
        return False
    credit = int(me.redis.get("credit"))
    me.redis.set("credit", credit - 30)
    return True


def buy_with_check(me):
    if not me.redis.set("lock", me.name, nx=True, ex=10):
        return False
    credit = int(me.redis.get("credit"))
    if me.redis.get("lock") != me.name:
        return False
    me.redis.set("credit", credit - 30)
    return True


def buy_atomically(me):
    me.redis.decrby("credit", 30)
    return True


def challenge(schedule="", worker=buy, **settings):
    defaults = {"goal": GOAL, "setup": shop.store_credit, "check": shop.credit_adds_up}
    return Screen(be_the_scheduler(worker, schedule, **defaults | settings))


def banner(screen):
    return html.unescape(re.sub("<[^>]+>", "", screen.twin.children[0].value))


def test_reaching_the_goal_is_a_success_that_survives_an_undo():
    s = challenge(ATTACK[:-2])
    assert banner(s) == f"Goal: {GOAL}"
    s.click("A")
    assert s.shows("Goal reached:") and s.shows("spent 60 of 100, but 70 is left")
    assert "ll-reached" in s.messages.value and "ll-violated" not in s.messages.value
    s.click("Undo")
    assert banner(s).endswith("✓ Solved") and not s.shows("Goal reached:")


def test_edited_code_takes_as_much_of_the_starting_schedule_as_it_can():
    s = challenge("A A A B B", buy)
    assert s.named["Schedule"].value == "A A A B" and not s.shows("Error:")
    assert s.shows("cannot take step 5") and s.shows("Another schedule may still break it")
    s.click("Undo")
    assert not s.shows("cannot take step 5")


def test_a_run_that_misses_the_goal_invites_another_try():
    assert challenge("A A A B").shows("Undo or restart, and try another schedule.")
    assert not challenge("A A A").shows("Goal not reached:")


def test_only_a_challenge_that_an_edit_has_spoiled_says_so():
    s = challenge("A B", buy_atomically, progress_id="any")
    assert s.shows("perhaps in an earlier cell") and not s.shows("try another schedule")
    s = challenge("", buy_atomically, progress_id="any", hint="Pause A.")
    s.click("Hint")
    assert s.shows("perhaps in an earlier cell") and not s.shows("Pause A.")
    assert not challenge("A B", buy_atomically).shows("earlier cell")
    s = challenge("A A A B", fix=buy_atomically, progress_id="any")
    assert s.shows("try another schedule") and not s.shows("earlier cell")
    s.click("Try the fix")
    assert not s.shows("earlier cell")


def test_the_reader_has_the_same_bounds_as_the_search():
    s = challenge("A", pauses=0)
    assert s.move("t").disabled and s.move("t").description == "t: no pauses left"
    s.named["Schedule"].value = ATTACK
    assert s.shows('Step 3, "t", is not possible: no pauses left.')


def test_a_tempting_fix_stops_the_attack_but_can_still_be_broken():
    s = challenge(ATTACK, fix=buy_with_check)
    s.click("Restart")  # the winning schedule is still the one to replay
    s.click("Try the fix")
    assert s.schedule == ATTACK and "buy_with_check" in s.report.value
    assert s.shows("can still be broken, in 9 steps") and "Solved" not in banner(s)
    s.named["Schedule"].value = "A A A t B B B B A"
    assert s.shows("Goal reached:") and "Solved" in banner(s)
    s.click("Back to the original")
    assert s.schedule == "" and "buy_with_check" not in s.report.value
    s.click("Try the fix")
    assert s.shows("Goal reached:"), "the reader's work on the fix is kept"


def test_a_correct_fix_replays_what_it_can_and_states_the_bounds():
    s = challenge("A A", fix=buy_atomically)
    s.click("Try the fix")
    assert s.schedule == "A"
    assert s.shows("It ends after 1 of your 2 steps, because A has already finished")
    assert s.shows("No schedule reaches the goal (2 workers, 1 pause, no injected failures).")


@pytest.mark.parametrize(("limit", "value"), [("STATES_MAX", 3), ("WORK_MAX", 30)])
def test_an_incomplete_search_does_not_call_the_fix_safe(monkeypatch, limit, value):
    monkeypatch.setattr(f"locklab.drawing.stepper.model.{limit}", value)
    s = challenge(fix=buy_with_check)
    s.click("Try the fix")
    assert s.shows("The search stopped at ")
    assert s.shows("states, so a winning schedule may still exist")
    assert limit == "WORK_MAX" or s.shows("stopped at 3 states")


def test_hints_give_the_idea_first_and_then_one_step_at_a_time():
    s = challenge("A A", hint="Let the lease expire.")
    s.click("Hint")
    assert s.shows("Let the lease expire.")
    s.click("Hint")
    assert s.shows("The goal is 5 steps away. Next, choose t: ") and not s.shows("t B")
    s.click("A")
    s.click("Hint")
    assert s.shows("The goal cannot be reached from here.")


def test_the_static_form_has_the_goal_and_the_code_but_no_solution():
    widget = challenge(fix=buy_with_check, hint="Let the lease expire.").twin
    static = html.unescape(widget._repr_mimebundle_()["text/html"])
    assert f"Goal: {GOAL}" in static and "def buy(me):" in static
    assert not re.search("expire|buy_with_check|A A|<table", static)


def test_a_goal_needs_a_check():
    with pytest.raises(LabkitError, match="need check="):
        challenge(check=None)


def test_one_of_several_hidden_schedules_is_chosen_without_showing_which(monkeypatch):
    def hidden(choose):
        monkeypatch.setattr("labkit.stepper.random.choice", choose)
        return challenge(["A?", "A~"], buy_with_retry, goal="", faults="?~", hide="server")

    def buy_with_retry(me):
        try:
            return buy_atomically(me)
        except Exception:
            return buy_atomically(me)

    first, second = hidden(min), hidden(max)
    assert first.twin._static == second.twin._static and first.report.value == second.report.value
    first.click("Reveal")
    second.click("Reveal")
    assert (first.schedule, second.schedule) == ("A?", "A~")


@pytest.mark.needs("postgresql")
def test_a_deadlock_can_be_found_and_lock_ordering_blocks_the_attack():
    def stock(lab):
        lab.shared.db = postgres(
            "CREATE TABLE products (id INT PRIMARY KEY, stock INT)",
            "INSERT INTO products VALUES (1, 5), (2, 5)",
        )

    def check_out(me, order=list):
        me.shared.db.execute("BEGIN")
        for product in order({"A": [1, 2], "B": [2, 1]}[me.name]):
            me.shared.db.execute("UPDATE products SET stock = stock - 1 WHERE id = ?", product)
        me.shared.db.execute("COMMIT")

    def both_sold(lab):
        if lab.shared.db.execute("SELECT SUM(stock) FROM products").value != 6:
            return "a sale was lost"

    settings = {"setup": stock, "check": both_sold, "fix": lambda me: check_out(me, sorted)}
    s = challenge("A A B B A", check_out, **settings)
    assert s.lines[0] == ["A is blocked"] and "A is blocked until B" in s.report.value
    s.click("B")
    s.click("A")
    assert s.shows("a sale was lost")
    s.click("Try the fix")
    assert s.shows("5 of your 7 steps") and s.shows("No schedule reaches the goal")
