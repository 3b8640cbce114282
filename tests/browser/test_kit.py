"""The trainer's kit in an offline browser. One test covers it, so that it is built only once."""

import re

import pytest
from playwright.sync_api import expect

from lockcourse.kit.build import build
from lockcourse.kit.chapter import Chapter
from tests.browser.helpers import complaints
from tests.notebooks.contents import NOTEBOOKS

SLIDE_PROBLEMS = """() => Reveal.getSlides().flatMap((slide, index) => {
  Reveal.slide(index);
  const problems = slide.querySelector(".notes").textContent.trim() ? [] : ["no notes"];
  for (const box of slide.querySelectorAll(".frame, .content, .content pre")) {
    if (box.scrollHeight > box.clientHeight + 1) problems.push("too tall");
    if (box.scrollWidth > box.clientWidth + 1) problems.push("too wide");
    if (parseFloat(getComputedStyle(box).fontSize) < 20) problems.push("small type");
    if (box.matches("pre, :has(> .verdict)") && !box.textContent.trim()) problems.push("empty");
  }
  const isSolution = slide.querySelector("h1").textContent.startsWith("Solution");
  if (isSolution && !slide.querySelector(".content > p")) problems.push("no explanation");
  return problems.map(problem => `${document.title}, slide ${index + 1}: ${problem}`);
})"""


@pytest.mark.browser
@pytest.mark.needs("postgresql")
def test_the_kit_can_be_presented_and_printed(browser, tmp_path):
    build(NOTEBOOKS[0].parent, tmp_path)
    with browser.new_context(offline=True) as context:
        page, failures = context.new_page(), []
        page.on("requestfailed", lambda request: failures.append(request.url))
        page.on("pageerror", lambda error: failures.append(error))
        check_pages(page, tmp_path)
        for chapter in map(Chapter, reversed(NOTEBOOKS)):
            page.goto((tmp_path / f"slides/{chapter.number}.html").as_uri())
            page.wait_for_function("Reveal.isReady()")
            failures += page.evaluate(SLIDE_PROBLEMS)
            titles = page.locator(".frame h1").all_text_contents()
            assert titles.count("Predict") == len(chapter.question_keys)
            assert sum(title.startswith("Solution") for title in titles) == len(chapter.exercises)
        assert not failures  # before axe-core runs, because it fails to fetch file: URLs
        check_prediction(page, titles.index("Predict"))


def check_pages(page, folder):
    for name in ("index", "guide", "answer-key", "handout"):
        page.goto((folder / f"{name}.html").as_uri())
        for link in re.findall(r'href="(?!https?:)([^"#]+)', page.content()):
            assert (folder / link).is_file()
        assert not complaints(page)
    for paper in ("A4", "Letter"):
        assert len(re.findall(rb"/Type /Page\b", page.pdf(format=paper))) == 2
    assert (folder / "solved/php/solutions/10-returns.php").is_file()
    guide = (folder / "guide.html").read_text("utf-8")
    assert 'href="slides/05b.html"' in guide and 'docs/one-sheet.html"' in guide
    assert "<pre><code" not in (folder / "answer-key.html").read_text("utf-8")  # not highlighted


def check_prediction(page, index):
    page.evaluate("index => Reveal.slide(index - 1)", index)
    page.keyboard.press("PageDown")
    expect(page.locator(".present h1")).to_have_text("Predict")
    expect(page.locator(".present .verdict")).to_be_hidden()
    page.keyboard.press("Space")
    expect(page.locator(".present .verdict")).to_be_visible()
    expect(page.locator(".present .verdict")).to_contain_text("Answer (c): To -20")
    for scheme in ("light", "dark"):
        page.emulate_media(color_scheme=scheme)
        assert not complaints(page)
    with page.expect_popup() as speaker_view:
        page.keyboard.press("s")
    speaker_view.value.get_by_text("Take a vote").wait_for()
    expect(page.locator(".notes pre").first).to_have_css("white-space", "pre-wrap")
