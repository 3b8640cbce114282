"""The checklist page in a browser, inside the site's frame."""

import json
from pathlib import Path
from urllib.parse import urlencode

import pytest
from playwright.sync_api import expect

from lockcourse.site.build_site import decision
from tests.browser.helpers import WEBHOOK, answer_checklist, complaints

pytestmark = pytest.mark.browser
OLD_RECORD = Path(__file__).parents[1] / "lockcourse/checklist/saved/model-2.json"
OLD_LINK = "name=Tickets&shape=guard&scope=one_db&held=no&would_help=D02&confirmed=OWN_ROW_ONLY"


@pytest.fixture
def visit(browser, tmp_path):
    """Open the page. It must raise no errors and make no network requests."""
    path, errors = tmp_path / "decide.html", []
    path.write_text(decision(), "utf-8")
    with browser.new_page(viewport={"width": 1440, "height": 900}) as page:
        page.on("pageerror", lambda error: errors.append(str(error)))
        page.route("http*://**", lambda route: (errors.append(route.request.url), route.abort()))

        def open_page(fragment=""):
            page.goto(f"{path.as_uri()}#{fragment}")
            page.locator("h1").wait_for()
            return page

        yield open_page
    assert errors == []


def press(page, *labels):
    for label in labels:
        page.get_by_role("button", name=label).first.press("Enter")


def test_duplicate_stripe_webhook_leads_to_the_idempotent_consumer(visit):
    page = visit()
    page.get_by_role("searchbox").fill(
        "Our Stripe webhook arrives twice and credits the wallet twice"
    )
    page.keyboard.press("Enter")
    page.keyboard.press("Enter")
    answer_checklist(page.locator("#page"), **WEBHOOK)
    page.get_by_label("Laravel").check()
    press(page, "Continue")
    expect(page.locator(".recommended h1")).to_have_text("Idempotent consumer")
    expect(page.locator("h1")).to_be_focused()
    expect(page.locator(".overview")).to_be_in_viewport(ratio=1)
    expect(page.locator("pre").nth(1)).to_contain_text("DB::")
    page.get_by_label("Framework").select_option("django")
    page.get_by_label("Database", exact=True).select_option("postgresql")
    expect(page.locator("pre").nth(1)).to_contain_text("ON CONFLICT")
    expect(page.locator(".run")).to_have_count(2)
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    press(page, "Copy")
    page.get_by_role("button", name="Copied").wait_for()
    copied = page.evaluate("navigator.clipboard.readText()")
    assert copied == page.locator(".overview pre").text_content()


@pytest.mark.parametrize("problem", ["oversell", "overlap", "out_of_order"])
def test_a_provisional_result_with_steps_and_companions_fits_the_screen(visit, problem):
    page = visit(f"problem={problem}&writes=database_and_external&view=result")
    expect(page.locator(".overview")).to_contain_text("What to do")
    expect(page.locator(".overview")).to_be_in_viewport(ratio=1)


def test_unknown_answer_survives_a_reload_and_back_withdraws_it(visit):
    page = visit("problem=oversell")
    first = page.locator("h1").inner_text()
    press(page, "I don't know")
    second = page.locator("h1").inner_text()
    page.reload()
    expect(page.locator("h1")).to_have_text(second)
    press(page, "← Back")
    expect(page.locator("h1")).to_have_text(first)
    page.go_back()
    expect(page.locator("h1")).to_have_text(second)


def test_denying_an_assumption_changes_the_pattern(visit):
    page = visit("problem=duplicate&writes=replicas&view=result")
    expect(page.locator("h1")).to_have_text("Single primary")
    press(page, "Not true: All database servers")
    assert "one_primary_ok=no" in page.url
    page.goto(page.url + "&view=result")
    expect(page.locator(".refused h1")).to_have_text("No recommendation")


def test_old_link_keeps_all_operations_and_shows_names_as_text(visit):
    other = {"name": "<i>Mail</i>", "shape": "unique", "would_help": "D09", "colour": "red"}
    page = visit(f"{OLD_LINK}&{urlencode({'also': urlencode(other)})}")
    expect(page.locator("h1")).to_contain_text("Conditional update")
    press(page, "Switch to <i>Mail</i>")
    page.reload()
    for text in ("previously led to Redis lock", "not used: colour", "# Tickets: Conditional"):
        expect(page.locator("#page")).to_contain_text(text)
    assert page.locator("#page i").count() == 0


def test_old_record_shows_both_recommendations_and_is_saved_whole(visit):
    page, original = visit(), json.loads(OLD_RECORD.read_text("utf-8"))
    page.locator("[type=file]").set_input_files(__file__)
    expect(page.get_by_role("alert")).to_contain_text("Cannot open")
    page.locator("[type=file]").set_input_files(OLD_RECORD)
    expect(page.locator(".overview")).to_contain_text("model 2, rule C02")
    page.reload()
    with page.expect_download() as download:
        press(page, "Download decision.json")
    saved = json.loads(download.value.path().read_text("utf-8"))
    assert saved["history"] == [original]
    assert saved["answers"] == original["answers"]


def test_a_record_past_a_limit_is_refused(visit):
    page, original = visit(), json.loads(OLD_RECORD.read_text("utf-8"))
    for message, fields in {
        "limit of 5 MB": {"name": "x" * 5_000_000},
        "more than 500 answers": {"answers": dict.fromkeys(range(501))},
        "more than 100 levels": {"extra": json.loads("[" * 100 + "]" * 100)},
    }.items():
        content = json.dumps(original | fields).encode()
        file = {"name": "a.json", "mimeType": "application/json", "buffer": content}
        page.locator("[type=file]").set_input_files(file)
        expect(page.get_by_role("alert")).to_contain_text(message)


def test_a_link_past_a_limit_is_explained_on_the_start_screen(visit):
    for message, fragment in {
        "inside another operation": "also=" * 10_000,
        "more than 100 operations": "also=&" * 100,
        "more than 500 answers": urlencode(dict.fromkeys(range(501))),
        "more than 100 levels": 'unused={"a":' + "[" * 100_000 + "]" * 100_000 + "}",
    }.items():
        page = visit(fragment)
        expect(page.get_by_role("alert").first).to_contain_text(message)
    press(page, "Something happens twice")
    expect(page.get_by_text("Cannot open this link")).to_have_count(0)


def test_review_lists_gaps_and_keeps_the_form(visit):
    page = visit()
    press(page, "Review a lock")
    for group in page.get_by_role("group").all():
        group.get_by_role("radio").first.check()
    page.get_by_label("no unique token").check()
    press(page, "Show the gaps")
    expect(page.locator(".gaps h2")).to_have_text(["A worker can release another worker's lock"])
    press(page, "Redis lock with a TTL")
    expect(page.get_by_text("Prometheus alert rules")).to_be_visible()
    press(page, "← Back", "← Back")
    expect(page.get_by_label("no unique token")).to_be_checked()


@pytest.mark.parametrize(("width", "scheme"), [(1440, "light"), (390, "dark")])
def test_every_screen_is_accessible_and_fits_the_width(visit, width, scheme):
    views = [f"view={view}" for view in ("catalogue", "redis_lock", "review", "gaps")]
    for fragment in ["", "family=twice", "ask=stack_database", "problem=other", OLD_LINK, *views]:
        page = visit(fragment)
        page.set_viewport_size({"width": width, "height": 900})
        page.emulate_media(color_scheme=scheme)
        assert complaints(page) == [], fragment
        assert page.evaluate("document.documentElement.scrollWidth") <= width, fragment
