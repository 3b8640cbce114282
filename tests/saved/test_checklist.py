"""Decision records and checklist links saved with an earlier commit still open."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from lockcourse.checklist import load
from lockcourse.publish.site.build_site import decision
from tests.saved.recordings import covering, distinct, recorded

RECORDED = distinct(recorded("checklist"))
pytestmark = pytest.mark.parametrize("old", RECORDED.values(), ids=RECORDED)


def test_a_record_loads_with_its_answers_and_recommendation(old):
    saved = load(json.dumps(old["record"]))
    assert (saved.answers, saved.unused) == (old["record"]["answers"], {})
    assert saved.decision.stored_result["design"] == old["record"]["result"]["design"]


@pytest.mark.slow
def test_every_possible_answer_is_still_accepted(old):
    for answers in covering(old["choices"]):
        answers |= dict.fromkeys(old["numbers"], 1)
        saved = load(json.dumps(old["record"] | {"answers": answers}))
        assert saved.decision is not None and saved.unused == {}


@pytest.mark.slow
@pytest.mark.needs("chromium")
def test_a_link_opens_with_its_recommendation(old, link_texts):
    text = link_texts[old["link"]]
    assert old["record"]["name"] in text
    assert load(json.dumps(old["record"])).decision.title in text


@pytest.fixture(scope="module")
def link_texts(tmp_path_factory):
    """The text that each recorded link shows."""
    folder = tmp_path_factory.mktemp("checklist")
    (folder / "decide.html").write_text(decision(), "utf-8")
    # In a thread of its own, because the browser tests may keep Playwright running in this one.
    with ThreadPoolExecutor() as executor:
        return executor.submit(read_links, folder).result()


def read_links(folder):
    from playwright.sync_api import sync_playwright

    from tests.browser.conftest import QUIET, chromium_for_tests

    texts = {}
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium_for_tests(), args=QUIET)
        for link in (old["link"] for old in RECORDED.values()):
            with browser.new_page() as page:
                page.goto(f"{folder.as_uri()}/{link}")
                page.locator(".lock-lab-decision h1").wait_for()
                texts[link] = page.locator(".lock-lab-decision").inner_text()
    return texts
