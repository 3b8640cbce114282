"""Decision records and checklist links saved with an earlier commit still open."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from locklab.command.build_site import decision
from locklab.command.checkup import chromium
from locklab.decision import load
from tests.lockcompat.recordings import recorded

RECORDED = recorded("checklist")
pytestmark = pytest.mark.parametrize("old", RECORDED.values(), ids=RECORDED)


def test_a_record_loads_with_its_answers_and_recommendation(old):
    saved = load(json.dumps(old["record"]))
    assert (saved.answers, saved.unused) == (old["record"]["answers"], {})
    assert saved.decision.design == old["record"]["result"]["design"]


def test_every_possible_answer_is_still_accepted(old):
    for index in range(max(map(len, old["choices"].values()))):
        answers = {key: values[index % len(values)] for key, values in old["choices"].items()}
        answers |= dict.fromkeys(old["numbers"], 1)
        saved = load(json.dumps(old["record"] | {"answers": answers}))
        assert saved.decision is not None and saved.unused == {}


@pytest.mark.slow
@pytest.mark.needs("chromium")
def test_a_link_opens_with_its_recommendation(old, tmp_path):
    (tmp_path / "decide.html").write_text(decision(), "utf-8")
    # In a thread of its own, because the browser tests may keep Playwright running in this one.
    with ThreadPoolExecutor() as executor:
        text = executor.submit(page_text, f"{tmp_path.as_uri()}/{old['link']}").result()
    assert old["record"]["name"] in text
    assert load(json.dumps(old["record"])).decision.explanation.name in text


def page_text(url):
    from playwright.sync_api import sync_playwright

    from tests.browser.conftest import QUIET

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium(), args=QUIET)
        page = browser.new_page()
        page.goto(url)
        return page.locator(".lock-lab-decision").inner_text()
