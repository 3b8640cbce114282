"""The export and import of everything that the website has saved."""

import json
import re

import pytest
from playwright.sync_api import expect

from tests.saved.recordings import distinct, recorded

pytestmark = [pytest.mark.browser, pytest.mark.slow]
CELL = "locklab:code:00-start-here:cell-12"
QUIZ = "locklab:quiz:Ship an order"
SOLVED = "locklab:progress:two-for-one.solved"
MARKUP = "<img src=x onerror=alert(1)> Größe 😀"
FILL_STORAGE = """room => {
    localStorage.room = "x".repeat(room);
    for (let size = 2 ** 23; size >= 1; size /= 2) {
        try { localStorage[`filler${size}`] = "x".repeat(size); } catch {}
    }
    delete localStorage.room;
}"""


@pytest.fixture
def start(browser, book):
    """Open the progress dialog with this storage. As a file, a chapter loads no editor."""
    errors = []
    with browser.new_page(viewport={"width": 360, "height": 640}) as page:
        page.set_default_timeout(300_000)
        page.emulate_media(reduced_motion="reduce")
        page.on("pageerror", lambda error: errors.append(str(error)))

        def open_with(storage):
            page.goto((book / "_static/widgets.css").as_uri())
            page.evaluate(
                "all => { localStorage.clear(); Object.assign(localStorage, all) }", storage
            )
            page.goto((book / "notebooks/00-start-here.html").as_uri())
            page.get_by_role("button", name="Progress").press("Enter")
            return page

        yield open_with
    assert errors == []


def stored(page):
    """The storage, without other sites' entries, and with the drafts parsed."""
    entries = page.evaluate("Object.entries(localStorage).filter(([key]) => /^lock/.test(key))")
    return {key: json.loads(text) if ":code:" in key else text for key, text in entries}


def backup(entries, **changes):
    content = {"format": "locklab-saved-work", "version": 1, "entries": entries} | changes
    return json.dumps(content, indent=2, ensure_ascii=False)


def export(page):
    with page.expect_download() as download:
        page.get_by_role("dialog").get_by_role("button", name="Export my work").press("Enter")
    return download.value.path().read_text("utf-8")


def import_(page, content):
    """Import text, bytes or a path, and return the report."""
    status = page.locator("dialog lab-backup [role=status]")
    status.evaluate("status => status.replaceChildren()")
    file = content.encode() if isinstance(content, str) else content
    if isinstance(file, bytes):
        file = {"name": "work.json", "mimeType": "text/plain", "buffer": file}
    with page.expect_file_chooser() as chooser:
        page.locator("dialog button", has_text="Import a file").press("Enter")
    chooser.value.set_files(file)
    status.locator("p").first.wait_for()
    return status.inner_text()


def test_everything_that_a_release_saved_moves_to_an_empty_browser(start):
    saved = {"lock-lab-draft": "recipe=last_item_oversold"}
    for release in recorded("website").values():
        saved |= {key: values[0] for key, values in release["storage"].items()}
        saved |= release["job"]["storage"]
    page = start(saved | {"another-site": "secret"})
    before, file = stored(page), export(page)
    assert json.loads(file)["entries"] == before and len(before) == len(saved)

    page = start({})
    assert re.fullmatch(r"(?s)Added .*\d+ edited cells.*\d+ quiz answers.*", import_(page, file))
    assert stored(page) == before
    expect(page.locator("dialog samp")).to_contain_text("00 ✓")
    expect(page.locator(f'[data-key="{CELL}"] .lab-code')).to_have_text(before[CELL]["text"])
    assert import_(page, file) == "This browser already has everything that is in the file."


def test_the_file_that_each_release_exported_restores_its_storage(start):
    """test_saved_data.py checks that the pages show this storage."""
    page, releases = start({}), recorded("website")
    for commit in sorted(releases.keys() - {"641deabd"}):
        release = releases[commit]
        page.evaluate("localStorage.clear()")
        assert import_(page, release["export"]).startswith("Added "), commit
        restored = stored(page)
        assert restored == json.loads(release["export"])["entries"], commit
        assert restored.keys() == {*release["storage"], *release["job"]["storage"]}, commit


REVIEWS = {commit: one["website"]["six-questions"] for commit, one in recorded("reviews").items()}
UNDATED = {commit: json.loads(one["export"]) | {"exported": ""} for commit, one in REVIEWS.items()}


def test_the_file_that_each_release_exported_restores_its_lock_review(start):
    page = start({})
    for commit in distinct(UNDATED):
        page.evaluate("localStorage.clear()")
        assert import_(page, REVIEWS[commit]["export"]).startswith("Added "), commit
        assert stored(page) == REVIEWS[commit]["storage"], commit


def test_an_import_keeps_the_browsers_work_and_offers_the_files(start):
    own = {QUIZ: "1", "locklab:checklist": "name=Mine", "lock-lab-draft": ""}
    draft = {"text": "mine", "starter": "s", "earlier": ["old"], "later_field": 1}
    page = start(own | {CELL: json.dumps(draft)})
    added = {SOLVED: "1", "lock-lab-draft": "name=Theirs"}
    theirs = {QUIZ: "yes", "locklab:checklist": "name=Theirs"}
    file = backup(added | theirs | {CELL: {"text": MARKUP, "earlier": ["old", "mine", "older"]}})
    report = import_(page, file)
    assert "Added progress on 1 challenge or exercise and 1 checklist draft." in report
    assert "other code for 1 edited cell" in report
    assert "differs in 1 quiz answer, so this browser's version" in report
    merged = own | added | {CELL: draft | {"earlier": ["old", "older", MARKUP]}}
    assert stored(page) == merged
    assert "Added" not in import_(page, file) and stored(page) == merged

    page.keyboard.press("Escape")
    cell = page.locator(f'[data-key="{CELL}"]')
    cell.locator("[name=restore]").dispatch_event("click")
    assert cell.locator(".lab-code").text_content() == MARKUP
    assert "mine" in stored(page)[CELL]["earlier"]


def test_reports_count_the_readers_work_and_last_until_it_changes(start):
    def with_case(name):
        return {"lock-lab-draft": f"name={name}", "locklab:checklist": f"name={name}&view=record"}

    page = start(with_case("Mine") | {SOLVED: "1", SOLVED.replace("solved", "tried"): "1"})
    status, before = page.locator("dialog lab-backup [role=status]"), stored(page)
    export(page)
    assert "Exported progress on 1 challenge or exercise and 1 checklist draft as" in (
        status.inner_text()
    )
    file = backup(with_case("Theirs"))
    report = import_(page, file)
    assert report.startswith("Added 1 checklist draft.") and "differs" not in report
    assert import_(page, file).startswith("This browser already has everything")
    ((key, value),) = stored(page).items() - before.items()
    assert re.fullmatch(r"lock-lab-draft:\d+", key) and value == "name=Theirs"

    page.once("dialog", lambda question: question.accept())
    page.get_by_role("dialog").get_by_role("button", name="Start again").press("Enter")
    assert status.inner_text() == ""


def test_the_quiz_page_keeps_its_answers_with_the_readers_other_work(start, book):
    def open_quiz():
        page.goto((book / "quiz.html").as_uri())
        return page.locator("#score").inner_text()

    page = start({QUIZ: "1"})  # from chapter 00, whose answers this page must not reveal
    page.on("dialog", lambda question: question.accept())
    assert open_quiz() == ""
    change = page.get_by_role("region", name="Ship an order")
    change.get_by_role("button", name="Merge it", exact=True).press("Enter")
    score = "You have answered 1 of 6, with 0 correct."
    assert open_quiz() == score and change.locator(".mark").inner_text() == "✗ Not quite."
    saved = stored(page)
    assert saved == {QUIZ: "1", f"{QUIZ}:page": "yes"}
    page.get_by_role("button", name="Start this quiz again").press("Enter")
    assert stored(page) == {QUIZ: "1"} and change.locator(".answer").is_hidden()
    page.evaluate(FILL_STORAGE, 0)
    change.get_by_role("button", name="Merge it", exact=True).press("Enter")
    assert "lasts only until you leave the page" in change.inner_text()

    file = export(start(saved))
    page.get_by_role("dialog").get_by_role("button", name="Start again").press("Enter")
    assert stored(page) == {}
    assert import_(page, file) == "Added 2 quiz answers."
    assert open_quiz() == score


def test_a_bad_file_is_explained_and_changes_nothing(start, tmp_path):
    page = start({QUIZ: "1"})
    (huge := tmp_path / "huge.json").write_bytes(b" " * 20_000_001)
    good = {SOLVED: "1", CELL: {"text": "Größe"}}
    file = backup(good)
    record = next(iter(recorded("website").values()))["job"]["records"][0]
    for content, problem in [
        (b"", "It is empty."),
        ("\ufeff\r\n", "It is empty."),
        ("# Decision record", "It is not JSON."),
        (b"\x89PNG\r\n\x1a\n\0", "It is not UTF-8 or UTF-16 text."),
        (file[:70], "It is cut off."),
        (file[:-2], "It is cut off."),
        (file.replace('"1",', '"1",,'), "Its JSON is damaged"),
        (file.encode("cp1252"), "It is not UTF-8 or UTF-16 text. Save it as UTF-8."),
        (file.encode().partition(b"\xb6")[0], "It is cut off."),  # inside the ö
        (json.dumps(record), "It is a decision record."),
        ("null", "not an export of this site"),
        (backup(good, version=2), "It has format version 2"),
        (backup(good, version="1"), '"version" is missing or invalid'),
        (backup([]), '"entries" are missing or invalid'),
        (backup(good | {MARKUP: "1"}), f'"{MARKUP}" does not belong to this site'),
        (backup(good | {QUIZ: 1}), f'"{QUIZ}" must be a string'),
        (backup(good | {CELL: None}), "must be an object"),
        (backup(good | {CELL: {"text": 5}}), 'strings as its "text"'),
        (backup(good | {CELL: {"earlier": "x"}}), 'list of strings as its "earlier"'),
        (huge, "larger than 20 MB"),
    ]:
        report = import_(page, content)
        assert problem in report and report.endswith("Nothing has been changed.")
        assert stored(page) == {QUIZ: "1"}


def test_a_file_can_be_utf_8_or_utf_16_and_contain_a_replacement_character(start):
    page, draft = start({}), {"text": f"{MARKUP} Größe \ufffd"}
    for encoding in ("utf-8", "utf-8-sig", "utf-16-le", "utf-16-be"):
        key, mark = f"{CELL}-{encoding}", "\ufeff" * ("16" in encoding)
        text = mark + backup({key: draft}).replace("\n", "\r\n")
        assert import_(page, text.encode(encoding)) == "Added 1 edited cell."
        assert stored(page)[key] == draft


def test_with_full_storage_an_import_changes_nothing_and_an_export_has_unsaved_work(start):
    page = start({CELL: json.dumps({"text": "mine", "earlier": ["old"]})})
    before = stored(page)
    page.evaluate(FILL_STORAGE, 1000)
    file = backup({SOLVED: "1", CELL: {"text": "theirs"}, f"{CELL}0": {"text": "x" * 5000}})
    assert "It does not fit" in import_(page, file)
    assert stored(page) == before

    page.evaluate("localStorage.more = 'x'.repeat(995)")
    page.locator(f'[data-key="{CELL}"] [name=reset]').dispatch_event("click")
    page.locator('[data-title="Ship an order"] [value=yes]').dispatch_event("click")
    assert stored(page) == before
    warning = page.get_by_role("dialog").get_by_text("lasts only until you leave the page")
    assert warning.bounding_box()["y"] < page.locator("dialog [name=export]").bounding_box()["y"]
    entries = json.loads(export(page))["entries"]
    assert entries[QUIZ] == "yes" and entries[CELL]["earlier"] == ["old", "mine"]


@pytest.mark.parametrize("damaged", ['{"earlier":"x"}', '{"text":5,"earlier":[null,"x"]}'])
def test_a_damaged_draft_keeps_what_can_be_read_and_does_not_spoil_an_export(start, damaged):
    page = start({CELL: damaged, f"{CELL}0": "[", f"{CELL}1": "5"})
    file = export(page)
    cell = page.locator(f'[data-key="{CELL}"]')
    cell.locator("[name=restore]").dispatch_event("click")
    assert cell.locator(".lab-code").text_content() == "x"
    assert import_(start({}), file) == "Added 1 edited cell."
