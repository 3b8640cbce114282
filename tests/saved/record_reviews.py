"""Record the reviews of a lock that a commit saves, in the terminal and on the website."""

from contextlib import chdir
from pathlib import Path
from typing import Any

from playwright.sync_api import Page, sync_playwright
from record_saved import export, saved

#: The opening answers. A review without a symptom continues with six more questions.
OPENINGS = {
    "symptom": {"lock": "laravel_job", "store": "file", "symptom": "stuck", "cost": "database"},
    "six-questions": {"lock": "redis_py", "symptom": "none", "cost": "waste"},
}


def reviews(site: Path, scratch: Path) -> dict[str, Any]:
    """Return every possible answer, and each kind of review as the terminal and `site` save it."""
    from lockcourse.checklist.model import UNKNOWN
    from lockcourse.checklist.review.loading import form, opening_questions, parts_of
    from lockcourse.command.checkup import chromium
    from tests.browser.conftest import QUIET

    six = {one.id: [*one.choices, UNKNOWN] for one in form().questions}
    choices = {one.id: [*one.choices] for one in opening_questions()} | six
    # The last real choices overrule what the library fills in, so losing one changes the result.
    overruled = {key: values[-2] for key, values in six.items()}
    # The terminal lists the two locks of Laravel's scheduler in a second menu.
    menus = choices | {"lock": list(parts_of(""))}
    terminal, website = {}, {}
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium(), args=QUIET)
        for kind, opening in OPENINGS.items():
            rest = overruled if opening["symptom"] == "none" else {}
            terminal[kind] = in_terminal(opening | rest, menus, scratch / kind)
            with browser.new_page() as page:
                page.goto((site / "notebooks/10c-your-own-case.html").as_uri())
                website[kind] = in_chapter(page, opening, rest)
    terminal["stopped-early"] = in_terminal({"lock": "symfony"}, menus, scratch / "stopped-early")
    return {"choices": choices, "terminal": terminal, "website": website}


def in_terminal(
    answers: dict[str, str], menus: dict[str, list[str]], folder: Path
) -> dict[str, Any]:
    """Type these answers into `locklab decide --review`, and save under the default name."""
    from lockcourse.checklist import terminal

    replies = [str(menus[key].index(value) + 1) for key, value in answers.items()]
    if "symptom" not in answers:
        replies.append("s")  # shows the result early
    replies += ["s", "", "q"]
    folder.mkdir()
    with chdir(folder):
        terminal.run(lambda _: replies.pop(0), lambda _: None, start="review")
    return saved(answers, folder)


def in_chapter(page: Page, opening: dict[str, str], rest: dict[str, str]) -> dict[str, Any]:
    """Fill in a review, and return its files, each screen's link, the storage and its export."""
    checklist, links, files = page.locator("lab-checklist"), {}, {}

    def press(name: str) -> None:
        checklist.get_by_role("button", name=name).click()

    def link() -> str:
        address = checklist.get_by_role("link", name="on its own page").get_attribute("href")
        return address.rpartition("/")[2]

    def submit(answers: dict[str, str]) -> None:
        for key, value in answers.items():
            checklist.locator(f"[name={key}][value={value}]").check()
        checklist.locator("form button.primary").click()

    checklist.scroll_into_view_if_needed()
    press("Review a lock")
    submit(opening)
    if rest:
        submit(rest)
    press("Change the answers")
    links["opening"] = link()
    submit({})
    if rest:
        links["six-questions"] = link()
        submit({})
    links["result"] = link()
    for name in "lock-review.md", "lock-review.json":
        with page.expect_download() as event:
            press(f"Download {name}")
        files[name] = event.value.path().read_text("utf-8")
    return {
        "value": opening | rest,
        "files": files,
        "links": links,
        "storage": page.evaluate("({...localStorage})"),
        "export": export(page, {}),
    }
