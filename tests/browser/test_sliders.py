"""The lease sliders and the TTL chooser in a real browser, operated by keyboard."""

from itertools import cycle, product

import pytest

from lockcourse.bugs.lease import lease_run
from lockcourse.bugs.lease_picture import lease_picture
from tests.browser.helpers import notebook

pytestmark = pytest.mark.browser

SLIDERS = """
from labkit import lease_sliders
lease_sliders(ttl_ms=700, pause_ms=600, work_ms=200, workers=3)
"""
CHOOSER = """
from labkit import ttl_chooser
chooser = ttl_chooser()
chooser
"""
COLLISIONS = """() => [...document.querySelectorAll('svg')].flatMap((svg) => {
    const labels = [...svg.querySelectorAll('text')].map((one) => [one.textContent, one.getBBox()]);
    const overlap = (a, b) => a.x < b.x + b.width && b.x < a.x + a.width
        && a.y + 1 < b.y + b.height && b.y + 1 < a.y + a.height;
    return labels.filter(([, a]) => a.x < 0 || a.x + a.width > svg.viewBox.baseVal.width
        || labels.some(([, b]) => a !== b && overlap(a, b))
    ).map(([text]) => `${text} in ${svg.firstChild.textContent}`);
})"""


def test_no_labels_collide_or_leave_the_picture(browser):
    settings = product((50, 300, 2_000), (0, 600, 2_000), (50, 200, 1_000))
    with browser.new_page() as page:
        for (ttl, pause, work), width in zip(settings, cycle((360, 600))):
            runs = [
                lease_run(ttl_ms=ttl, pause_ms=pause, work_ms=work, workers=workers)
                for workers in (1, 2, 3, 4)
            ]
            page.set_content("".join(lease_picture(run, width=width).svg for run in runs))
            assert page.evaluate(COLLISIONS) == []


def test_the_sliders_respond_to_the_keyboard(open_notebook, tmp_path):
    opened = open_notebook(notebook(tmp_path, SLIDERS))
    page = opened.page
    ttl = page.locator(".widget-slider .noUi-handle").first
    page.locator("p", has_text="A still writes at 800 ms").wait_for()
    opened.screenshot("sliders")
    for ttl_ms in range(750, 1_001, 50):
        ttl.press("ArrowRight")
        page.locator("p", has_text=f"would stay blocked for {ttl_ms:,} ms").wait_for()
    page.locator("p", has_text="No write is stale").wait_for()
    ttl.press("Home")
    page.locator("p", has_text="would stay blocked for 50 ms").wait_for()
    opened.screenshot("sliders-shortest")
    assert opened.page_errors == [] and opened.requests_elsewhere() == []


def test_the_chooser_keeps_invalid_input_and_loads_a_csv_file(open_notebook, tmp_path):
    opened = open_notebook(notebook(tmp_path, CHOOSER))
    page = opened.page
    text = page.get_by_label("Durations: paste numbers or a table")
    page.get_by_text("Leases that expire too early: about").wait_for()
    assert text.is_hidden()
    opened.screenshot("chooser")
    page.locator(".widget-slider .noUi-handle").press("End")
    page.get_by_text("more than the limit of 5 s").wait_for()
    page.get_by_text("Use your own measurements").click()
    text.fill("300 280 soon")
    text.press("Tab")
    page.get_by_text("is not a duration").wait_for()
    assert text.input_value() == "300 280 soon"
    text.fill("300 280 310 290 305")
    text.press("Tab")
    page.get_by_text("5 durations from 280 to 310 ms").wait_for()
    csv = {
        "name": "runs.csv",
        "mimeType": "text/csv",
        "buffer": b"job,took_s\n" + b"a,0.3\nb,0.4\n" * 40,
    }
    with page.expect_file_chooser() as chosen:
        page.get_by_role("button", name="or load a CSV file").press("Enter")
    chosen.value.set_files(csv)
    page.get_by_text("80 durations from 300 to 400 ms (column took_s of runs.csv)").wait_for()
    opened.screenshot("chooser-file")
    assert opened.page_errors == [] and opened.requests_elsewhere() == []
