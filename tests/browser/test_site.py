"""The website in a browser, including a step-by-step comparison with the Python stepper."""

import json
import random
import re
from dataclasses import replace
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from lockcourse import bugs as faults
from lockcourse.publish.site import build_site, pages, previews
from locklab import LabkitError, only_the_owner_renews
from locklab.drawing.stepper import element, page
from locklab.drawing.stepper.model import Stepper
from locklab.drawing.stepper.page import rows, store_rows
from locklab.drawing.timeline import timeline
from locklab.engine.model.schedule import Schedule
from tests.browser.helpers import complaints
from tests.labkit.traces import prefixed_keys
from tests.lockcourse.publish.site.graphs import build_graph

pytestmark = pytest.mark.browser
PUBLISHED = "https://somebody.example/locks"
#: One of each kind: a pause, a crash, a lost reply, SQLite, a failover, threads, late requests,
#: row locks, a stale write, and a violation while the workers are on timers.
COMPARED = (
    *("late-delete", "take-then-expire", "silence-taken-for-no", "look-then-sell"),
    *("failover-loses-the-lock", "helper-dies-unnoticed", "ghost-without-an-end"),
    *("looked-up-and-sent-again", "rows-in-two-orders", "read-then-upgrade"),
    *("transaction-without-a-lock", "ttl-below-the-work"),
)
#: What people search for -> the case that they must find first.
QUERIES = {
    "customer charged twice": "retry-charges-again",
    "user clicked submit twice": "locked-and-charged-twice",
    "cron ran on both servers": "runs-twice-per-period",
    "scheduler runs task on every pod": "runs-twice-per-period",
    "job stuck forever": "claimed-for-ever",
    "lock held forever after kill -9": "no-expiry",
    "lock not released after exception": "error-before-try",
    "lock expired while job was still running": "ttl-below-the-work",
    "redis lock not working": "created-not-acquired",
    "overselling": "look-then-sell",
    "stock went negative": "look-then-sell",
    "coupon used more than once": "look-then-sell",
    "invoice number used twice": "look-then-insert",
    "duplicate orders in database": "look-then-insert",
    "webhook processed twice": "delivered-again-at-work",
    "deletes another worker's lock": "late-delete",
    "deleted someone else's lock": "late-delete",
    "lock expires before job finishes": "ttl-below-the-work",
    "lock never released": "no-expiry",
    "job runs twice": "delivered-again-at-work",
    "lost updates": "read-then-overwrite",
    "task skipped": "gave-up-and-forgot",
    "Deadlock found when trying to get lock; try restarting transaction": "rows-in-two-orders",
    "Lock wait timeout exceeded": "call-in-a-transaction",
    "MySQL server has gone away": "reconnected-without-the-lock",
    "thundering herd": "all-ask-at-once",
    "F21": "two-durations",
    "f21": "two-durations",
}
LOOKS = ({"theme": "card"}, {"theme": "live", "width": 360})
#: Takes and returns JSON text, because Playwright transfers large objects slowly.
WALK = """window.walkThrough = (text) => {
    const [graph, moves, LOOKS] = JSON.parse(text);
    const walk = new Walk(graph), seen = [];
    for (const move of [null, ...moves]) {
        if (move) walk.play(move);
        seen.push({
            rows: walk.steps.map((step, place) => [String(place + 1), ...step.slice(0, 5)]),
            message: walk.steps.length ? walk.steps.at(-1)[5] : "", stored: walk.store,
            score: walk.score(), hint: walk.hint,
            workers: graph.workers.map((worker) => walk.place(worker)),
            pictures: LOOKS.map((look) => new Timeline(walk, look).svg),
            options: walk.options.map(
                (one) => [walk.move(one), walk.string(one[1]), one.length > 2]),
        });
    }
    return JSON.stringify(seen);
}"""

OPEN_GRAPH_TAGS = """[...document.querySelectorAll('meta[property]')].map(
    (one) => [one.getAttribute('property'), one.content])"""
SIZE = """async (address) => {
    const image = new Image();
    image.src = address;
    await image.decode();
    return [image.naturalWidth, image.naturalHeight];
}"""
#: Catches the download link, because Firefox is not driven through Playwright.
SAVED_PNG_SIZE = """new Promise((resolve) => {
    HTMLAnchorElement.prototype.click = async function () {
        resolve((await (await fetch(this.href)).blob()).size);
    };
    document.querySelector('[value=png]').click();
})"""
HANDLE = """(value) => {
    const pause = document.getElementById('pause');
    pause.value = value;
    show();
    const box = pause.getBoundingClientRect(), length = pause.style.getPropertyValue('--length');
    const thumb = box.width - length * pause.parentElement.clientWidth / 100;
    const write = document.querySelector('[data-pause]:not([hidden]) circle.full.wA');
    const dot = write.getBoundingClientRect(), from = box.x + thumb / 2;
    return {
        handle: [from + (box.width - thumb) * value / pause.max, box.y + box.height / 2],
        dot: [dot.x + dot.width / 2, dot.y + dot.height / 2],
    };
}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """The published site, with one bug class."""
    folder = tmp_path_factory.mktemp("site")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(previews.URL, f"{PUBLISHED}/")
        build_site.write_top_pages(folder)
        assert build_site.write_fault_page(str(folder / "cases/F04.html")) == []
    return folder


@pytest.fixture
def visit(browser, site):
    """Open a page from its file, on a phone."""
    context = browser.new_context(viewport={"width": 390, "height": 800})
    context.set_default_timeout(60_000)
    page = context.new_page()
    errors = []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on(
        "request",
        lambda request: (
            errors.append(request.url) if not request.url.startswith(("file:", "blob:")) else None
        ),
    )

    def open_one(address):
        page.goto(f"{site.as_uri()}/{address}")
        return page

    yield open_one
    context.close()
    assert errors == []


@pytest.fixture(scope="module")
def scripts(browser):
    """An empty page in which the stepper's classes are global."""
    page = browser.new_page()
    page.add_script_tag(content=element.sources() + WALK)
    yield page
    page.close()


def status_of(page):
    return page.locator(".ll-status:visible")


def stepper_of(case):
    stepper = Stepper(
        case.buggy,
        workers=case.workers,
        setup=case.setup,
        check=case.checks,
        pauses=case.pauses,
        faults=case.faults,
    )
    while not stepper.search(1):
        pass
    return stepper


def random_schedule(graph, seed):
    """Return a random complete schedule."""
    choose, node, made = random.Random(seed), 0, []
    while possible := [option for option in graph["nodes"][node][2] if len(option) > 2]:
        move, _, node, *_ = choose.choice(possible)
        made.append(graph["moves"][move][0])
    return made


def assert_same(stepper, seen):
    assert seen["rows"] == [list(row) for row in rows(stepper.trace)]
    assert [row[:3] for row in seen["stored"]] == [
        list(row) for row in store_rows(stepper.contents)
    ]
    assert seen["message"] == (page.describe_last_step(stepper) if stepper.trace.steps else "")
    assert seen["score"] == page.score(stepper)
    assert page.hint(stepper).startswith(seen["hint"])
    drawn = [timeline(stepper.trace, **look).svg for look in LOOKS]
    assert seen["pictures"] == [re.sub("tl[0-9a-f]{8}", "timeline", svg) for svg in drawn]
    for worker, place in zip(stepper.trace.worker_names, seen["workers"], strict=True):
        assert place["markers"] or place["result"]
        shown = set(map(tuple, place["variables"]))
        assert shown <= set(stepper.variables(worker))
    for ours, (move, text, enabled) in zip(stepper.options, seen["options"], strict=True):
        if ours.enabled and not enabled:  # the page enforces the case's bounds
            assert "is limited to" in text
        else:
            assert (str(ours.move), ours.text, ours.enabled) == (move, text, enabled)


@pytest.mark.parametrize("name", COMPARED)
def test_the_page_matches_the_python_stepper_after_every_step(name, scripts):
    case, page = faults.named(name), scripts
    graph, stepper = build_graph(case), stepper_of(case)
    for way in (case.counterexample.split(), random_schedule(graph, 1)):
        walked = json.loads(
            page.evaluate("(text) => walkThrough(text)", json.dumps([graph, way, LOOKS]))
        )
        for made, seen in enumerate(walked):
            stepper.set_schedule(" ".join(way[:made]))
            assert_same(stepper, seen)


def build_report(me):
    me.redis.get("report")
    me.redis.incr("builds")
    me.redis.set("report", "new")


def renew_blindly(me):
    me.redis.set("lock", me.name, nx=True, ex=10)
    me.redis.expire("lock", 20)
    me.work(1)


def wait_for_days(me):
    me.redis.set("lock", me.name, nx=True, ex=90_000)
    for seconds in (900, 2 * 86_400, 86_400):
        me.sleep(seconds)
        me.redis.incr("a_counter_with_a_long_name")
        me.redis.get("a_counter_with_a_long_name")


@pytest.mark.parametrize(
    ("schedule", "changes"),
    [
        ("AtAAttAAt", {"buggy": wait_for_days, "workers": "A", "check": lambda lab: None}),
        ("AAAA", {"buggy": prefixed_keys, "workers": "A"}),
        ("ABBAAB", {"buggy": build_report, "check": lambda lab: "built twice"}),
        ("ABB", {"buggy": renew_blindly, "check": only_the_owner_renews}),
    ],
    ids=["long times", "long lane names", "repeated work", "blind renewal"],
)
def test_the_page_labels_a_timeline_as_python_does(scripts, schedule, changes):
    case = replace(faults.named("take-then-expire"), **changes)
    stepper = stepper_of(case)
    stepper.set_schedule(schedule)
    walk = json.dumps([build_graph(case), list(schedule), LOOKS])
    assert_same(stepper, json.loads(scripts.evaluate("(text) => walkThrough(text)", walk))[-1])


def test_a_link_restores_its_schedule_or_explains_why_it_is_invalid(visit):
    page = visit("cases/F04.html#AAtBA")
    message = status_of(page)
    assert "A's DEL lock deleted a lock held by B" in message.inner_text()
    page = visit("cases/F04.html#check-then-delete:AAtC")
    stepper = stepper_of(faults.named("check-then-delete"))
    stepper.set_schedule("AAtC")
    assert stepper.error in message.inner_text()
    assert page.locator("[data-case=check-then-delete] input").input_value() == "AAtC"
    visit("cases/F04.html#check-then-delete:AAAtBA).")  # with trailing punctuation
    assert "That took 6 steps" in message.inner_text()
    for name in ("late-write", "toString"):
        visit(f"cases/F04.html#{name}:A")
        assert f'There is no case "{name}" on this page' in message.inner_text()
        assert page.locator("h1:visible").count() == 1
        href = page.get_by_role("link", name="bug catalogue").get_attribute("href")
        assert href == f"../faults.html?q={name}"
    visit("cases/F04.html#A%")
    assert "The link is malformed" in message.inner_text()


def test_a_lock_is_broken_with_the_keyboard_alone(visit):
    page = visit("cases/F04.html")
    page.get_by_role("button", name="Hint").press("Enter")
    assert "A violation is 5 steps away: A A t B A" in status_of(page).inner_text()
    page.get_by_role("button", name="A: SET").focus()
    for key in "aatb":
        page.keyboard.press(key)
    page.keyboard.press("Enter")  # B's button has the focus: one step too many
    page.keyboard.press("Backspace")
    page.keyboard.press("a")
    assert "That took 5 steps" in status_of(page).inner_text()
    assert page.evaluate("location.hash") == "#late-delete:AAtBA"
    assert page.evaluate("document.documentElement.scrollWidth") == 390


def test_a_bug_page_shows_its_story_code_and_fix_with_the_controls_on_the_first_screen(visit):
    page = visit("cases/F04.html#watch-without-multi:AAA")
    assert "watches the lock" in page.locator(".story:visible").inner_text()
    assert page.locator("ins:visible").inner_text().split() == ["+", "pipe.multi()"]
    current = page.locator(".ll-code [aria-current]:visible", has_text="A▶")
    assert "holder = pipe.get(KEY)" in current.inner_text()
    fix = page.get_by_role("button", name="Try the fix")
    assert fix.bounding_box()["y"] < 700
    fix.click()
    assert "holds in every schedule" in status_of(page).inner_text()
    assert page.evaluate("location.hash") == "#watch-without-multi/fix:AAAAtBA"
    page.reload()
    assert "pipe.multi()" in page.locator(".ll-code:visible").inner_text()


def test_a_bug_page_leads_to_the_design_for_the_case_that_it_shows(visit):
    designs = {"late-delete": "Redis lock with a TTL", "force-release": "Release only a lock that"}
    for name, heading in designs.items():
        page = visit(f"cases/F04.html#{name}")
        assert "Related chapter: 02. Acquire and release" in page.locator("main").inner_text()
        page.get_by_role("link", name="What to build instead").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text(heading)
        page.get_by_role("link", name="← Back to the bug").click()
        # A list makes Playwright wait until the page has hidden the other cases' headings.
        expect(page.get_by_role("heading", level=1)).to_have_text([faults.named(name).title])


def test_back_leads_to_the_bug_only_from_the_design_that_it_opened(visit):
    page = visit("decide.html?bug=F04.late-delete#view=redis_lock")
    page.get_by_label("Framework").select_option("laravel")
    page.reload()
    page.get_by_role("button", name="Redis lock that waits").click()
    assert "bug=" not in page.url
    page.get_by_role("button", name="← Back").click()
    page.get_by_role("link", name="← Back to the bug").click()
    assert "cases/F04.html#late-delete" in page.url


def test_a_case_without_a_design_says_where_its_fix_is(visit, site):
    (site / "cases/F39.html").write_text(pages.bug_class("F39", {}, book=True), "utf-8")
    page = visit("cases/F39.html#freed-by-another-worker")
    href = page.get_by_role("link", name="What to build instead").get_attribute("href")
    assert href == "../notebooks/02-acquire-and-release.html#exercise"
    assert page.get_by_text("the request passes its token to the job").is_visible()


def last_state(scripts, case):
    walk = json.dumps([build_graph(case), case.counterexample.split(), LOOKS])
    return json.loads(scripts.evaluate("(text) => walkThrough(text)", walk))[-1]


def test_a_lock_with_a_random_token_is_reported_under_its_holders_name(scripts):
    state = last_state(scripts, faults.named("object-without-its-token"))
    assert "but A still holds the lock" in state["pictures"][0]


def test_a_row_that_has_only_a_primary_key_shows_that_it_exists(scripts):
    case = faults.named("retry-charges-again")
    state = last_state(scripts, replace(case, buggy=case.fixed))
    assert [row[:2] for row in state["stored"]] == [["once (operation order 7)", "(exists)"]]


def test_the_home_page_shows_a_lost_update_only_for_long_pauses(visit):
    page = visit("index.html")
    pause = page.get_by_role("slider", name="How long A is paused")
    verdict = page.locator(".verdict:visible")
    assert "one order is lost" in verdict.inner_text()
    for _ in range(8):
        pause.press("ArrowLeft")
    assert pause.get_attribute("aria-valuetext").startswith("200 ms: The workers take turns")
    assert "both orders are counted" in verdict.inner_text()
    message = page.get_by_role("img").locator("desc").text_content()
    assert "A writes at 300 ms, and its lease lasts 300 ms" in message
    assert page.evaluate("document.documentElement.scrollWidth") == 390


def test_the_slider_thumb_is_aligned_with_the_write(visit):
    page = visit("index.html")
    for width in (360, 900, 1024, 1366, 1920):
        page.set_viewport_size({"width": width, "height": 800})
        for value in ("0", "300", "600"):
            middle = page.evaluate(HANDLE, value)
            assert middle["handle"] == pytest.approx(middle["dot"], abs=1.5), width


def test_searching_for_a_symptom_finds_its_case(visit):
    page = visit("faults.html")
    page.get_by_role("searchbox").fill("the customer paid two times")
    page.get_by_role("button", name="Search").click()
    page.locator("#results").wait_for()
    assert "Symptoms: paid twice" in page.locator("#results li").first.inner_text()
    page.get_by_role("searchbox").fill("check-then-delete")
    page.locator("#results li").first.get_by_role("link").click()
    assert "deleted a lock held by B" in status_of(page).inner_text()
    page = visit("faults.html")
    for query, name in QUERIES.items():
        found = page.evaluate("query => search(query)", query)
        assert (found["best"][0]["names"][0], found["weakMatch"]) == (name, False), query
    assert len(set(page.evaluate("words('release released deletes deleting unlock')"))) == 1
    status = page.get_by_role("status")
    for query, message in {
        "zebra": 'No bug in this catalogue matches "zebra"',
        "cache stampede": "No close",
    }.items():
        page.get_by_role("searchbox").fill(query)
        assert message in status.inner_text()


@pytest.mark.parametrize(
    ("name", "title", "picture"),
    [
        ("index.html", "When does a Redis lock protect you? · Lock Lab", "index.png"),
        (
            "cases/F04.html",
            "F04: release without an atomic owner check · Lock Lab",
            "cases/F04.png",
        ),
    ],
)
def test_pages_have_link_previews(visit, site, name, title, picture):
    page = visit(name)
    tags = dict(page.evaluate(OPEN_GRAPH_TAGS))
    assert (tags["og:title"], tags["og:image"]) == (title, f"{PUBLISHED}/{picture}")
    assert len(tags["og:description"]) > 40
    assert "og:url" not in tags, "the moves are not in it"
    size = page.evaluate(SIZE, (site / picture).as_uri())
    assert size == [int(tags["og:image:width"]), int(tags["og:image:height"])]
    assert (site / picture).stat().st_size > 30_000, "something has been painted"


def test_old_catalogue_links_are_redirected(visit):
    page = visit("index.html#F04")
    page.wait_for_url("**/faults.html#F04")


@pytest.mark.parametrize(("button", "begin"), [("SVG", b"<svg "), ("PNG", b"\x89PNG")])
def test_one_button_saves_the_picture_and_offers_its_caption(visit, button, begin):
    page = visit("cases/F04.html#AAtBA")
    page.locator("summary:visible").click()
    with page.expect_download() as download:
        page.get_by_role("button", name=f"Save as {button}").click()
    assert download.value.suggested_filename == f"late-delete-AAtBA.{button.lower()}"
    picture = download.value.path().read_bytes()
    assert picture.startswith(begin)
    assert button == "PNG" or b">Schedule: A A t B A<" in picture
    caption = page.get_by_role("group", name="Caption").inner_text()
    assert caption.startswith("A's DEL lock deleted a lock held by B.\nA A t B A: A runs SET")


#: Like Safari's, this clipboard accepts text only while the click is being handled.
STRICT_CLIPBOARD = """() => {
    navigator.clipboard.writeText = async (text) => {
        if (window.event?.type !== "click") throw new DOMException("Too late.", "NotAllowedError");
        window.copied = text;
    };
}"""


def test_the_caption_is_copied_before_the_picture_is_rendered(visit):
    page = visit("cases/F04.html#AAtBA")
    page.evaluate(STRICT_CLIPBOARD)
    page.locator("summary:visible").click()
    page.get_by_role("button", name="Save as PNG").click()
    assert "The caption is on your clipboard." in page.get_by_text("Saved as").inner_text()
    assert page.evaluate("copied").startswith("A's DEL lock deleted a lock held by B.")


def test_the_site_works_in_firefox_without_network_requests(site, tab):
    tab.open(f"{site.as_uri()}/index.html")
    middle = tab.evaluate(f"({HANDLE})('300')")
    assert middle["handle"] == pytest.approx(middle["dot"], abs=1.5)
    tab.open(f"{site.as_uri()}/faults.html?q=paid+twice")
    assert "Symptoms: paid twice" in tab.evaluate("results.querySelector('li').innerText")
    tab.open(f"{site.as_uri()}/cases/F04.html#AAtBA")
    assert "deleted a lock held by B" in tab.evaluate(
        "document.querySelector('.ll-status').innerText"
    )
    assert tab.evaluate(SAVED_PNG_SIZE) > 50_000
    assert {urlsplit(url).scheme for url in tab.requests} <= {"file", "data", "blob"}


def test_a_rejection_in_the_quiz_counts_only_with_the_faulty_line(visit):
    page = visit("quiz.html")
    for title, line, mark in [
        ("Spend store credit", 5, "✓ Correct."),
        ("Ship an order", 3, "✗ Right verdict, wrong line."),
        ("Book a seat", 3, "✗ Not quite."),
    ]:
        change = page.get_by_role("region", name=title)
        change.get_by_role("button", name="Do not merge it").press("Enter")
        assert change.locator(".answer").is_hidden()
        change.get_by_role("button", name=f"Line {line}:").press("Enter")
        assert change.locator(".mark").inner_text() == mark
    assert page.locator("#score").inner_text() == "You have answered 3 of 6, with 1 correct."
    assert complaints(page) == []


def test_the_quiz_explains_the_bug_and_links_to_a_similar_example(visit):
    page = visit("quiz.html")
    change = page.get_by_role("region", name="Release a lock")
    change.get_by_role("button", name="Merge it", exact=True).click()
    assert "Not quite. Do not merge: check-then-act" in change.inner_text()
    change.get_by_role("link").click()
    assert "deleted a lock held by B" in status_of(page).inner_text()


@pytest.mark.parametrize(
    ("address", "scheme"),
    [
        ("cases/F04.html#AAtBA", "dark"),
        ("index.html", "dark"),
        ("faults.html", "light"),
        ("404.html", "light"),
    ],
)
def test_axe_finds_no_accessibility_problems(visit, address, scheme):
    page = visit(address)
    page.emulate_media(color_scheme=scheme)
    assert complaints(page) == []


def test_a_malformed_schedule_gives_the_same_error_as_in_python(scripts):
    refused = scripts.evaluate(
        "() => { try { parse('AxB') } catch ({message}) { return message } }"
    )
    with pytest.raises(LabkitError) as error:
        Schedule.parse("AxB")
    assert refused == str(error.value)
