"""The rules of the website's stepper, with several on one page as in a chapter."""

import pytest
from playwright.sync_api import expect

from labkit import shop
from lockcourse.publish.book import steppers
from lockcourse.publish.book.widgets import Place
from lockcourse.publish.site import frame
from locklab.drawing.stepper import element
from tests.browser.helpers import complaints
from tests.labkit.test_stepper_language import chapter_stepper

pytestmark = pytest.mark.browser
LISTEN = """window.events = [];
for (const type of ["lab:progress", "lab:answered"]) {
    document.addEventListener(type, ({detail}) => events.push(detail?.state ?? "answered"));
}"""
SHARED_PAGE = "steppers/c-goal.html"
BOXES = "(all) => all.map((button) => JSON.stringify(button.getBoundingClientRect()))"


def buy(me):
    credit = int(me.redis.get("credit"))
    me.redis.set("credit", credit - 30)
    return True


def buy_atomically(me):
    me.redis.decrby("credit", 30)
    return True


@pytest.fixture(scope="module")
def chapter(tmp_path_factory):
    checkout = {"setup": shop.store_credit, "check": shop.credit_adds_up}
    challenge = {"goal": "Pay once.", "progress_id": "two-for-one", "hint": "Read first."}
    widgets = [
        steppers.be_the_scheduler(
            Place("c", "goal"), buy, "A", fix=buy_atomically, **challenge, **checkout
        ),
        steppers.be_the_scheduler(
            Place("c", "hidden"), buy, ["A A?", "A A~"], hide="server", faults="?~", **checkout
        ),
    ]
    worker, settings = chapter_stepper("03-outlive-your-lease", "beat-lease")
    widgets.append(steppers.be_the_scheduler(Place("c", "php"), worker, **settings))
    shared = frame.read_asset("saved.js")
    scripts = "".join(map(frame.script, (shared, element.script(), LISTEN)))
    content = f"<style>{element.stylesheet()}</style><h1>Chapter</h1>"
    content += "".join(widget.html for widget in widgets)
    folder = tmp_path_factory.mktemp("chapter")
    for name in ("notebooks", "steppers"):
        (folder / name).mkdir()
    (folder / SHARED_PAGE).write_text(widgets[0].files[SHARED_PAGE], "utf-8")
    path = folder / "notebooks/c.html"
    path.write_text(frame.page("Chapter", content, about="", scripts=scripts), "utf-8")
    return path


@pytest.fixture
def page(browser, chapter):
    page = browser.new_page(viewport={"width": 360, "height": 740}, has_touch=True)
    page.set_default_timeout(300_000)
    page.goto(chapter.as_uri())
    yield page
    page.close()


def tap(stepper, *names):
    """Tap some tools or step buttons, and return the status."""
    for name in names:
        stepper.locator(f"[name='{name}'], [value='{name}']").tap()
    return stepper.get_by_role("status").inner_text()


def test_a_challenge_is_won_and_its_fix_survives_the_attack(page):
    stepper = page.locator("#stepper-goal")
    buttons = stepper.locator(".ll-moves button, .ll-tools button")
    places = buttons.evaluate_all(BOXES)
    assert "credit = 100" in stepper.locator(".ll-card").first.inner_text()
    assert stepper.locator(".ll-number > b").inner_text() == "100"
    assert "Read first." in tap(stepper, "hint")
    assert "3 steps away. Next, choose" in tap(stepper, "hint")
    assert page.evaluate("events") == []
    assert "Goal reached:" in tap(stepper, "B", "A", "B")
    assert page.evaluate("events") == ["tried", "tried", "solved", "answered"]
    assert buttons.evaluate_all(BOXES) == places
    status = tap(stepper, "undo", "fix")
    assert "The fix stops this schedule: It ends after 2 of your 4 steps, because" in status
    expect(stepper.get_by_text("With the fix")).to_be_visible()
    assert "No schedule reaches the goal" in status
    assert "decrby" in stepper.locator(".ll-code").inner_text()
    tap(stepper, "fix")
    expect(stepper.get_by_text("With the fix")).to_have_count(0)
    assert stepper.get_by_text("Solved").is_visible()
    assert complaints(page) == []


def test_the_fix_gets_no_credit_for_a_schedule_that_did_no_harm(page):
    assert "Replayed on the fix:" in tap(page.locator("#stepper-goal"), "A", "fix")


def test_a_solution_that_was_shown_is_no_win(page):
    stepper = page.locator("#stepper-goal")
    assert "Solution:" in tap(stepper, "solution", "undo", "redo")
    assert page.evaluate("events") == []
    assert stepper.get_by_text("Solved").is_hidden()
    assert "does not count as your win" in stepper.inner_text()
    shown = stepper.locator("input").input_value().split()
    assert "Solution:" in tap(stepper, "undo", shown[-1])
    assert page.evaluate("events") == []
    tap(stepper, "restart", *shown)
    assert page.evaluate("events")[-2:] == ["solved", "answered"]


def test_a_win_that_leaves_the_shown_solution_counts(page):
    stepper = page.locator("#stepper-goal")
    tap(stepper, "solution")
    *_, third, fourth = stepper.locator("input").input_value().split()
    assert "Goal reached:" in tap(stepper, "undo", "undo", fourth, third)
    assert stepper.get_by_text("Solved").is_visible()
    assert "your win" not in stepper.inner_text().lower()


def test_a_win_on_the_shared_page_is_kept_but_the_linked_schedule_is_no_win(page, chapter):
    shared = (chapter.parents[1] / SHARED_PAGE).as_uri()
    stepper = page.locator("lab-stepper").first
    page.goto(f"{shared}#ABABZ")  # the last step is impossible
    assert "Solution:" in tap(stepper, "undo", "B")
    assert page.evaluate("localStorage.length") == 0
    tap(stepper, "restart", "A", "B", "B", "A")
    with page.expect_download() as download:
        stepper.locator("[value=svg]").dispatch_event("click")
    picture = download.value.path().read_text("utf-8")
    assert ">Goal: Pay once.<" in picture and ">Schedule: A B B A<" in picture
    page.get_by_role("link", name="Back to the chapter").tap()
    page.wait_for_url("**/c.html#*")
    assert stepper.get_by_text("Solved").is_visible()


def test_a_win_that_cannot_be_saved_says_so(page):
    page.evaluate("() => { Storage.prototype.setItem = () => { throw new DOMException(); }; }")
    stepper = page.locator("#stepper-goal")
    tap(stepper, "B", "A", "B")
    assert "Your win is not saved." in stepper.inner_text()


def test_a_hidden_server_makes_a_lost_request_look_like_a_lost_reply(page):
    stepper, hidden, revealed = page.locator("#stepper-hidden"), set(), set()
    for random in (0, 0.9):
        page.add_init_script(f"Math.random = () => {random}")
        page.reload()
        hidden.add(stepper.inner_text())
        revealed.add(tap(stepper, "reveal"))
        assert page.evaluate("events") == ["answered"]
    assert (len(hidden), len(revealed)) == (1, 2)
    assert "(no reply)" in hidden.pop()


def test_the_language_switch_keeps_the_schedule_and_the_focus_and_is_saved(page):
    stepper, other = page.locator("#stepper-php"), page.locator("#stepper-goal")
    note = other.get_by_text("no PHP version")
    tap(stepper, "A", "A", "t", "B")
    expect(stepper.locator(".ll-held")).to_contain_text("B holds the lock")
    expect(note).to_be_hidden()
    assert "language" not in stepper.locator(".ll-link").get_attribute("href")
    stepper.get_by_role("button", name="Show PHP").press("Enter")
    expect(stepper.get_by_role("button", name="Show Python")).to_be_focused()
    expect(stepper.locator(".ll-code [aria-current]")).to_contain_text(["->get(", "->set("])
    assert "?language=php#" in stepper.locator(".ll-link").get_attribute("href")
    expect(stepper.locator(".ll-card").first).to_contain_text("$credit = 100")
    expect(stepper.get_by_text("no PHP version")).to_be_hidden()
    expect(note).to_be_visible()
    expect(other.locator("[name=language]")).to_be_hidden()
    page.keyboard.type("bbbaa")
    expect(stepper.get_by_role("status")).to_contain_text(["Goal reached"])
    assert "returned true" in stepper.inner_text() and "True" not in stepper.inner_text()
    assert page.evaluate("localStorage['locklab:language']") == "php"
    page.reload()
    expect(stepper.locator(".ll-code")).to_contain_text("function buy(")
    assert complaints(page) == []
    tap(stepper, "language")
    expect(stepper.locator(".ll-code")).to_contain_text("def buy(")


def test_a_database_lock_shows_its_holder_until_the_commit(browser, tmp_path):
    worker, settings = chapter_stepper("05-let-the-database-decide", "(buy_pessimistic")
    files = steppers.be_the_scheduler(Place("c", "d"), worker, **settings).files
    (path := tmp_path / "page.html").write_text(files["steppers/c-d.html"], "utf-8")
    with browser.new_page() as page:
        page.goto(f"{path.as_uri()}?language=php")
        expect(page.locator(".ll-code")).to_contain_text("function buyPessimistic(")
        page.get_by_role("button", name="Restart").press("Enter")
        page.keyboard.type("aa")
        expect(page.locator(".ll-held")).to_contain_text("A holds a database lock")
        page.keyboard.type("aa")
        expect(page.locator(".ll-held")).to_have_count(0)
