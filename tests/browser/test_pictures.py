"""Pictures in a viewer that removes their styles, as GitHub is reported to, and on a dark page."""

import json
import re
from base64 import b64decode
from collections.abc import Iterator

import pytest

from lockcourse.bugs.lease import lease_run
from lockcourse.bugs.lease_picture import lease_picture
from locklab.drawing.timeline import timeline
from tests.labkit.traces import TRACES
from tests.notebooks.contents import NOTEBOOKS

pytestmark = pytest.mark.browser

#: The share of an image that is dark, if it is drawn on a white page.
DARK_SHARE = """async (svg) => {
    const image = new Image(), canvas = new OffscreenCanvas(200, 200).getContext("2d");
    image.src = `data:image/svg+xml,${encodeURIComponent(svg)}`;
    await image.decode();
    canvas.drawImage(image, 0, 0, 200, 200);
    const { data } = canvas.getImageData(0, 0, 200, 200);
    const isDark = (at) => data[at + 3] > 128 && Math.max(...data.slice(at, at + 3)) < 80;
    return data.filter((_, at) => at % 4 === 0 && isDark(at)).length / 200 ** 2;
}"""
LOOKS = """(selector) => [...document.querySelectorAll(selector)].map((element) => {
    const { fill, stroke, fontSize, fontWeight, textAnchor } = getComputedStyle(element);
    return { fill, stroke, font: [fontSize, fontWeight, textAnchor] };
})"""
WHITE, BLACK = "rgb(255, 255, 255)", "rgb(0, 0, 0)"


def stored_pictures() -> Iterator[tuple[str, str]]:
    for path in NOTEBOOKS:
        for cell in json.loads(path.read_text("utf-8"))["cells"]:
            place = f"{path.name}, cell {cell['id']}"
            for data in (output.get("data", {}) for output in cell.get("outputs", [])):
                if "image/svg+xml" in data:
                    yield place, "".join(data["image/svg+xml"])
                html = "".join(data.get("text/html", ""))
                for image in re.findall(r'svg\+xml;base64,([^"]+)', html):
                    yield place, b64decode(image).decode()


def without_styles(svg: str) -> str:
    return re.sub(r'(?s)<style>.*?</style>| (style|class)="[^"]*"', "", svg)


@pytest.fixture
def page(browser):
    with browser.new_page() as page:
        yield page


def test_no_stored_picture_is_black_without_its_styles(page):
    pictures = list(stored_pictures())
    assert len(pictures) > 50
    black = [name for name, svg in pictures if page.evaluate(DARK_SHARE, without_styles(svg)) > 0.1]
    assert black == []


def test_without_styles_a_picture_loses_only_the_halo_of_its_text(page):
    # On a light page, the "live" theme's rules must agree with the attributes.
    svg = lease_picture(lease_run(ttl_ms=300, pause_ms=50, work_ms=200), theme="live").svg
    shapes = "path, circle, rect:not(svg > rect:first-of-type)"  # "live" has no background
    page.set_content(svg)
    styled_shapes, styled_text = page.evaluate(LOOKS, shapes), page.evaluate(LOOKS, "text")
    assert {look["stroke"] for look in styled_text} == {WHITE, "none"}
    page.set_content(without_styles(svg))
    assert page.evaluate(LOOKS, shapes) == styled_shapes
    assert page.evaluate(LOOKS, "text") == [look | {"stroke": "none"} for look in styled_text]


def test_text_has_no_halo_in_a_viewer_that_lacks_paint_order(page):
    page.set_content(timeline(TRACES["overlap"]()).svg.replace("paint-order", "unknown"))
    assert {look["stroke"] for look in page.evaluate(LOOKS, "text")} == {"none"}


def test_a_live_picture_follows_a_dark_page(page):
    dark = "--jp-ui-font-color1:#fff;--jp-layout-color0:#000;--worker0:#0f0"
    page.set_content(f'<div style="{dark}">{timeline(TRACES["overlap"](), theme="live").svg}</div>')
    name, marker = page.evaluate(LOOKS, ".name")[0], page.evaluate(LOOKS, ".full.wA")[0]
    assert (name["fill"], name["stroke"], marker["fill"]) == (WHITE, BLACK, "rgb(0, 255, 0)")
    assert page.evaluate(LOOKS, ".card")[0]["fill"] == "none"
