"""The offline page of a challenge, with a small game that is described directly."""

import shlex

import pytest

from locklab.drawing.stepper import standalone
from locklab.drawing.stepper.graph import Click, Scene, encode
from locklab.drawing.stepper.options import Option
from locklab.drawing.story import WRITE, Mark, StepEffects
from locklab.engine.model.schedule import RUN, Move
from locklab.engine.model.store import Key
from locklab.engine.search.breadth_first import Search
from tests.browser.helpers import complaints

pytestmark = pytest.mark.browser
MARKUP = "</script><!--<img src=x>$goal &amp; 'q'"
MUTEX = "app_cache_:mutex"


class BGoesFirst:
    """Each worker has one click, and a node is the clicks so far. Only "BA" wins."""

    def edges(self, node):
        return [(Move(RUN, worker), node + worker) for worker in "AB" if worker not in node]

    def scene(self, node):
        return Scene(
            data={MUTEX: Key(MARKUP, MARKUP, None)} if node else {},
            options=[Option(Move(RUN, each), MARKUP, each not in node) for each in "AB"],
            pending=[],
            places=[0, 0],
            final_violation=MARKUP if node == "BA" else None,
        )

    def click(self, node, move):
        worker, keys = str(move), () if node else (MUTEX,)
        mark = Mark(0, WRITE, "", MARKUP, MARKUP, (), "", ((MARKUP, "code"),))
        return Click(
            at_ms=0,
            **dict.fromkeys(("command", "reply", "notes", "description", "spoken"), MARKUP),
            effects=StepEffects(((worker, mark),), (worker,), (), {}, keys, keys, "", ()),
            writes={},
            schedule=f"{worker} {worker}",
            damage="jumps the queue" if worker == "B" else "",
        )


def document(is_walkthrough=False):
    game = BGoesFirst()
    search = Search("", game.edges, lambda node, _: node == "BA", states_max=9, moves_max=9)
    list(search.steps)
    graph = encode(game, search, locks={MUTEX}, names={MUTEX: "mutex"})
    graph |= {"workers": ["A", "B"], "complete": True, "listings": [], "places": [[[], [], "", ""]]}
    replay = standalone.Replay.around(lambda steps: shlex.join(["run", steps, MARKUP]), "A B")
    return standalone.page(
        graph,
        subject=f"{MARKUP}\udcff",
        goal=MARKUP,
        is_walkthrough=is_walkthrough,
        replay=replay,
        cause="<p>B went first.</p>",
        report="",
    )


@pytest.fixture
def page(browser, tmp_path):
    """The page on a phone in dark mode. It may request nothing but itself."""
    file, seen = tmp_path / "challenge.html", []
    file.write_text(document(), "utf-8")
    with browser.new_context(
        viewport={"width": 375, "height": 700},
        color_scheme="dark",
        permissions=["clipboard-read", "clipboard-write"],
    ) as context:
        page = context.new_page()
        page.on("request", lambda request: seen.append(request.url))
        page.on("pageerror", lambda error: seen.append(str(error)))
        page.goto(file.as_uri())
        yield page
    assert seen == [file.as_uri()]


def press(page, *keys):
    for key in keys:
        page.keyboard.press(key)


def test_only_a_win_reveals_the_cause_and_its_own_command(page):
    press(page, "Tab", "a", "b")
    assert "Goal not reached" in page.inner_text(".ll-status")
    assert "Cause and fix" not in page.inner_text("body")
    assert "lets time pass" not in page.inner_text("body")  # this game has no clock

    press(page, "Backspace", "Backspace", "b", "a", "Backspace")  # an undo keeps the win
    page.get_by_role("button", name="Cause and fix").press("Enter")
    assert page.get_by_text("B went first.").is_visible()
    page.get_by_role("button", name="Copy the command").press("Enter")
    page.get_by_text("Copied.").wait_for()
    copied = page.evaluate("navigator.clipboard.readText()")
    assert shlex.split(copied) == ["run", "A B B B A A", MARKUP]


def test_it_draws_the_games_lock_and_decisive_step_and_keeps_text_as_text(page):
    page.goto(f"{page.url}#challenge:BA")
    page.get_by_text("B went first.").wait_for()
    assert "B holds the lock\nmutex = " in page.inner_text(".ll-data")
    assert "the lock" in page.locator(".ll-picture text").all_text_contents()
    assert MUTEX not in page.content()
    assert "(this step jumps the queue); " in page.text_content(".ll-picture desc")
    for part in ("h1", ".ll-goal", ".ll-moves", ".ll-status", ".ll-data"):
        assert MARKUP in page.inner_text(part)
    assert page.locator("img").count() == 0
    assert page.evaluate("document.documentElement.scrollWidth") == 375


def test_the_command_is_selected_if_the_browser_refuses_to_copy(page):
    page.evaluate("delete Navigator.prototype.clipboard")
    press(page, "Tab", "b", "a")
    page.get_by_role("button", name="Copy the command").click()
    assert page.evaluate("String(getSelection())").startswith("run 'A B B B A A' ")


def test_a_page_that_cannot_be_lost_is_a_walkthrough():
    assert "<h1>Walkthrough: " in document(is_walkthrough=True)
    assert "<h1>Challenge: " in document()


def test_a_won_page_is_accessible(page):
    press(page, "Tab", "b", "a")
    assert complaints(page, "main") == []
