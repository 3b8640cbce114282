"""The stepper in a real browser: mouse, keyboard, pasted schedules and presenter mode."""

import re

import pytest

from tests.browser.helpers import complaints, notebook
from tests.project.source import ROOT

pytestmark = pytest.mark.browser

SCHEDULER = """
from lockcourse.bugs import named
from labkit import be_the_scheduler

case = named("late-delete")
be_the_scheduler(case{settings})
"""
WORKER = """
from labkit import mutual_exclusion
from labkit import be_the_scheduler


def mine(me):
    if me.redis.get("lock") is None:
        me.redis.set("lock", me.name)
        with me.critical_section():
            me.redis.incr("n")
        me.redis.delete("lock")


be_the_scheduler(mine, check=mutual_exclusion{settings})
"""


@pytest.fixture
def scheduler(open_notebook, tmp_path):
    """Open a notebook with the given cells, and wait for its first stepper."""

    def open_it(*sources):
        opened = open_notebook(notebook(tmp_path, *sources))
        assert [cell["errors"] for cell in opened.cells()] == [[]] * len(sources)
        opened.page.get_by_role("button", name="Undo").first.wait_for()
        return opened

    return open_it


def button(opened, name):
    """A button of the widget, by the beginning of its text; in a room a key stands before it."""
    pattern = re.compile(rf"^(\[.\] )?{re.escape(name)}")
    return opened.page.locator(".jp-OutputArea-output").get_by_role("button", name=pattern)


def field(opened, name):
    return opened.page.get_by_label(name, exact=True)


def expect_text(opened, text):
    opened.page.get_by_role("status").filter(has_text=text).wait_for()


def shows(opened, schedule):
    """Wait until this is the schedule."""
    opened.page.wait_for_function(
        "text => [...document.querySelectorAll('input')].some(one => one.value === text)",
        arg=schedule,
    )


def test_click_undo_paste_hint(scheduler):
    opened = scheduler(SCHEDULER.format(settings=""))
    for name in ("A: ", "A: ", "t: "):
        button(opened, name).click()
    shows(opened, "A A t")
    button(opened, "Hint").click()
    expect_text(opened, "A violation is 2 steps away: B A. Start with B: SET lock")
    opened.screenshot("stepper-hint")
    button(opened, "Undo").click()
    shows(opened, "A A")
    field(opened, "Schedule").fill("AAtBA")
    field(opened, "Schedule").press("Enter")
    expect_text(opened, "That took 5 steps, the fewest possible.")
    shows(opened, "A A t B A")
    opened.screenshot("stepper-broken")
    field(opened, "Schedule").fill("A A t t t")
    field(opened, "Schedule").press("Enter")
    expect_text(opened, 'Step 4, "t", is not possible after A A t: no key has a TTL')
    button(opened, "B: ").click()
    shows(opened, "A A t B A B")
    button(opened, "Count schedules").click()
    expect_text(opened, "schedules violate the invariant (2 workers, 1 pause")
    button(opened, "Restart").click()
    shows(opened, "")
    for _ in "AAtB":
        button(opened, "Redo").click()
    shows(opened, "A A t B")
    assert opened.page_errors == [] and opened.requests_elsewhere() == []


def test_with_the_keyboard_only(scheduler):
    opened = scheduler(WORKER.format(settings=""))
    page = opened.page
    button(opened, "A: GET lock").focus()
    page.keyboard.press("Enter")
    shows(opened, "A")
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    shows(opened, "A B")
    page.keyboard.press("Space")
    shows(opened, "A B B")
    page.keyboard.press("Shift+Tab")
    page.keyboard.press("Enter")
    shows(opened, "A B B A")
    expect_text(opened, "both in the critical section. That took 4 steps, the fewest possible.")
    for _ in range(10):  # back to the toolbar
        page.keyboard.press("Shift+Tab")
        if page.evaluate("document.activeElement.textContent") == "Undo":
            break
    page.keyboard.press("Enter")
    shows(opened, "A B B")
    assert opened.cells()[0]["errors"] == [] and len(opened.cells()) == 1


def test_presenter_mode_plays_one_step_per_keystroke(scheduler):
    opened = scheduler(SCHEDULER.format(settings=", present=True"))
    field(opened, "Keys").click()
    opened.page.keyboard.type("aatba", delay=5)
    shows(opened, "A A t B A")
    expect_text(opened, "That took 5 steps, the fewest possible.")
    opened.page.keyboard.press("Backspace")
    opened.page.keyboard.press("Backspace")
    shows(opened, "A A t")
    opened.screenshot("stepper-room")
    opened.page.keyboard.press("h")
    expect_text(opened, "A violation is 2 steps away: B A.")
    opened.screenshot("stepper-room-hint")
    size = button(opened, "[a] A: DEL lock").evaluate("one => getComputedStyle(one).fontSize")
    assert size == "18px"


SHOP = """
from labkit import be_the_scheduler, mutual_exclusion


def deduct(me, price):
    credit = int(me.redis.get("credit") or 100)  # read
    me.redis.set("credit", credit - price)  # write


def buy(me):
    token = me.token()
    if not me.redis.set("lock", token, nx=True, ex=10):  # acquire
        return False
    try:
        with me.critical_section():
            deduct(me, 30)
            me.redis.incr("orders")
    finally:
        if me.redis.get("lock") == token:
            me.redis.delete("lock")  # release
    return True
"""
DOZEN = '"A A t B B B B t C C A A", workers="ABC", faults="?~!"'
LAYOUTS = {
    "presenter": f"{DOZEN}, present=True",
    "challenge": '"A A t B", goal="Get two workers in at once.", fix=buy',
}


def test_controls_source_and_timeline_fit_a_laptop_screen(scheduler):
    calls = [
        f"display(be_the_scheduler(buy, {arguments}, check=mutual_exclusion, hint='Pause A.'))"
        for arguments in LAYOUTS.values()
    ]
    opened = scheduler("\n".join([SHOP, *calls]))
    page = opened.page
    page.set_viewport_size({"width": 1440, "height": 900})
    for index, name in enumerate(LAYOUTS):
        widget = page.locator(".ll-stepper").nth(index)
        widget.get_by_role("button", name="Hint").click()
        widget.get_by_text("Pause A.").wait_for()
        widget.evaluate("widget => widget.scrollIntoView()")
        assert "Error:" not in widget.inner_text()
        assert contains(page.locator(".jp-WindowedPanel-outer:visible"), widget), name
        for part in widget.locator("button:visible, svg, .ll-source, .ll-data").all():
            assert contains(widget, part), name
        for code in widget.locator(".ll-code").all():
            current = code.locator("[aria-current]").all()
            assert current and all(contains(code, line) for line in current), name
        scale = widget.locator("svg").evaluate("svg => svg.getScreenCTM().a")
        assert scale >= 0.8, f"{name}: the timeline is too small to read"
    assert complaints(page, ".ll-stepper") == []
    check_that_the_code_is_as_legible_as_a_cell(page, widget)
    opened.screenshot("stepper-layouts")


def check_that_the_code_is_as_legible_as_a_cell(page, widget):
    code, size = widget.locator(".ll-code").first, "node => getComputedStyle(node).fontSize"
    assert code.evaluate(size) == page.locator(".cm-line").first.evaluate(size)
    colours = "nodes => new Set(nodes.map(node => getComputedStyle(node).color)).size"
    assert code.locator("span").evaluate_all(colours) >= 5
    assert widget.locator(".ll-variables").bounding_box()["width"] > 200


def contains(outer, inner):
    """Whether one element lies within another, allowing for rounding."""
    a, b = outer.bounding_box(), inner.bounding_box()
    return all(
        a[start] - 1 <= b[start] and b[start] + b[size] <= a[start] + a[size] + 1
        for start, size in (("x", "width"), ("y", "height"))
    )


#: How far the stepper's top is from the bottom of B's lane, and the height of the notebook's panel.
HEIGHTS = """(stepper) => [
    Math.max(...[...stepper.querySelectorAll("svg text")].filter((one) => one.textContent === "B")
        .map((one) => one.getBoundingClientRect().bottom)) - stepper.getBoundingClientRect().top,
    stepper.closest(".jp-WindowedPanel-outer").clientHeight]"""


def test_the_hours_longest_challenge_switches_by_keyboard_and_fits_a_laptop(scheduler):
    opened = scheduler(f"""
import sys
sys.path.append({str(ROOT)!r})
from labkit import be_the_scheduler
from tests.labkit.test_stepper_language import chapter_stepper

worker, settings = chapter_stepper("one-hour", "hour-pause")
be_the_scheduler(worker, "AAAtBBBBBAA", **settings)
""")
    opened.page.set_viewport_size({"width": 1366, "height": 768})
    stepper = opened.page.locator(".ll-stepper")
    button(opened, "Show PHP").focus()
    for key, code in (("Enter", "function buy"), ("Space", "def buy")):
        opened.page.keyboard.press(key)
        stepper.locator(".ll-code", has_text=code).wait_for()
        expect_text(opened, "Goal reached")
        needed, available = stepper.evaluate(HEIGHTS)
        assert 0 < needed < available
        rows = stepper.locator(".ll-source .ll-code > div")
        assert len({row.bounding_box()["height"] for row in rows.all()}) == 1
