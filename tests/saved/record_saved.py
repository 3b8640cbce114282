"""Record what a commit saves for its users, by letting its own code save everything once."""

import importlib
import json
import pkgutil
import re
import shutil
from contextlib import chdir
from pathlib import Path
from typing import Any
from unittest.mock import patch
from urllib.parse import urlencode

from playwright.sync_api import Page, sync_playwright

#: Uses every control of a chapter in turn, and returns the values that each key has had.
USE_EVERY_CONTROL = """() => {
    const saved = {};
    const use = (selector, action) => document.querySelectorAll(selector).forEach((element) => {
        localStorage.clear();
        dispatchEvent(new Event("storage"));
        action(element);
        for (const [key, value] of Object.entries(localStorage)) (saved[key] ??= []).push(value);
    });
    use("lab-prediction input", (choice) => {
        choice.click();
        choice.form.requestSubmit();
    });
    use(":is(lab-review .current, lab-quiz section) button", (button) => button.click());
    use("lab-practice [name=language]", (button) => button.click());
    for (const state of ["tried", "solved"]) {
        use("lab-progress-button [data-item]", ({dataset}) => document.dispatchEvent(
            new CustomEvent("lab:progress", {detail: {id: dataset.item, state}})));
    }
    use("lab-cell", ({dataset}) => {
        const draft = new CellDraft(dataset.key, "# starter", () => {});
        draft.edit(`# earlier ${dataset.file}`);
        draft.reset();
        draft.edit(`# edited ${dataset.file}`);
    });
    localStorage.clear();
    return saved;
}"""
#: The name of an operation.
NAME = "Sell a ticket & charge 100 %"
#: What a team adds to a record.
TEAM_FIELDS = {
    "invariant": "sold <= seats & no seat is sold twice",
    "writers": 'App\\Jobs\\Sell, and the "admin" pages',
    "next_step": "Add the index by 1 März (#12)",
    "owner": "Zoë + Ben",
}


def saved(value: Any, folder: Path) -> dict[str, Any]:
    """Return the text of each file by its path, beside the value that the files stand for."""
    paths = [path for path in folder.rglob("*") if path.is_file()]
    texts = {path.relative_to(folder).as_posix(): path.read_text("utf-8") for path in paths}
    return {"value": value, "files": texts}


def recipes() -> dict[str, Any]:
    """Return the IDs and values that a record or a link can hold, besides the general facts."""
    from lockcourse.checklist.model import UNKNOWN, catalogue
    from lockcourse.checklist.review.loading import form

    model = catalogue()
    return {
        "recipes": {
            recipe.id: {one.fact.id: [*one.fact.choices, UNKNOWN] for one in recipe.questions}
            for recipe in model.recipes.values()
        },
        "patterns": sorted(model.patterns),
        "variants": sorted(model.patterns_and_variants.keys() - model.patterns.keys()),
        "review": {one.id: [*one.choices, UNKNOWN] for one in form().questions},
    }


def finished_links() -> list[str]:
    """Return a link's fragment for the end of each path through a recipe's own questions.

    Any other question, such as the stack, gets its typical answer if the interview asks it.
    """
    from lockcourse.checklist.model import catalogue
    from lockcourse.checklist.model.interview import next_questions

    links = []
    pending = [{"recipe": recipe} for recipe in catalogue().recipes]
    while pending:
        answers = pending.pop()
        questions = next_questions(answers)
        if not questions:
            links.append(urlencode(answers))
        for question in questions[:1]:
            is_own = question.id.startswith(f"{answers['recipe']}.")
            values = question.choices if is_own else [question.typical]
            pending += [answers | {question.id: value} for value in values]
    return sorted(links)


def files(root: Path, scratch: Path) -> dict[str, Any]:
    """Return everything that the workbook and the terminal save."""
    from lockcourse.checklist import decide, record
    from lockcourse.checklist.dialogue import saved_stack
    from lockcourse.exercises import settings
    from lockcourse.exercises.databases import CHOICES
    from lockcourse.workbook import copies, progress

    def choice(key: str, chosen: settings.Settings) -> dict[str, Any]:
        (scratch / key).mkdir()
        settings.save(scratch / key / settings.FILE, chosen)
        return saved(key, scratch / key)

    states = []
    shutil.copytree(root / "notebooks", scratch / "notebooks")
    copies.update(scratch / "notebooks", scratch / "copies")
    for state in progress.TRIED, progress.SOLVED:
        for item_id in progress.items():
            progress.save(scratch / state, item_id, state)
        shutil.copy(scratch / "copies" / copies.RECORD, scratch / state)
        states.append(saved(progress.load(scratch / state), scratch / state))

    stack = {"stack_framework": "django", "stack_database": "postgresql", "stack_redis": "no"}
    with patch.dict("os.environ", XDG_CONFIG_HOME=str(scratch / "config")):
        saved_stack.save_stack(saved_stack.stack_file(), stack)

    answers = stack | {"recipe": "single_use_code", "single_use_code.storage": "database"}
    answers |= {"rejected_patterns": ["conditional_update"]}
    typed = {"name": NAME, "chosen": "D02_ATOMIC_STATEMENT", "because": "It is simpler."}
    typed |= {"decided_by": "Zoë", "date": "2026-01-31", "link": "https://example.com/pull/1"}
    typed |= TEAM_FIELDS
    written = record(decide(answers), form="pr", **typed)
    return {
        "choices": [choices(key, scratch / f"choices-{key}") for key in settings.LANGUAGES],
        "database": [choice(key, settings.Settings(key, settings.PHP)) for key in CHOICES],
        "language": [choice(key, settings.Settings("mysql", key)) for key in settings.LANGUAGES],
        "practice": [practice(key, scratch / f"practice-{key}") for key in settings.LANGUAGES],
        "progress": states,
        "stack": saved(stack, scratch / "config"),
        "record": {
            "value": {"answers": answers, "typed": typed},
            "files": {"decision.json": written.json},
        },
    }


def choices(language: str, folder: Path) -> dict[str, Any]:
    """Answer every prediction, begin the opening quiz, finish the closing one, and show PHP."""
    import labkit
    from labkit.stepper import _show_language
    from lockcourse.exercises import settings
    from lockcourse.workbook import copies

    folder.mkdir()
    (folder / copies.RECORD).touch()
    settings.save(folder / settings.FILE, settings.Settings("mysql", language))
    with chdir(folder):
        _show_language(settings.PHP)
        value = {"predictions": predictions(), "opening": vote(3), "closing": vote(6, closing=True)}
        score = re.search(
            r"You scored \d of 6", labkit.merge_or_not(answers=True).children[-1].value
        )
    return saved(value | {"score": score[0]}, folder)


def predictions() -> dict[str, bool]:
    """Choose the last answer to each prediction, and return whether it was correct."""
    import labkit
    from lockcourse import questions

    correct = {}
    for module in pkgutil.iter_modules(questions.__path__, f"{questions.__name__}."):
        for key in importlib.import_module(module.name).QUESTIONS:
            _, options, button, verdict = labkit.predict(key).children
            options.value = options.options[-1]
            button.click()
            correct[key] = "Not quite" not in verdict.value
    return correct


def vote(count: int, *, closing: bool = False) -> list[int | None]:
    """Merge and reject a quiz's first pull requests in turn, and return the blamed lines."""
    import labkit
    from labkit.merging import NO, YES

    ballots = labkit.merge_or_not(answers=closing).children[1::2][:count]
    for index, ballot in enumerate(ballots):
        ballot.verdict.value = NO if index % 2 else YES
        if index % 2:
            ballot.line.index = 1
    return [ballot.answer.line for ballot in ballots]


def practice(language: str, folder: Path) -> dict[str, Any]:
    """Answer every round correctly. The value has each round's blamed lines, or None to merge."""
    import labkit
    from lockcourse.bugs.rounds import ROUNDS

    rounds = {
        name: [None if one.safe else one.faulty_lines[-1] for one in content.snippets[language]]
        for name, content in ROUNDS.items()
    }
    folder.mkdir()
    for name, lines in rounds.items():
        with chdir(folder):
            cards = labkit.practice(name, language=language).cards
        for card, line in zip(cards, lines, strict=True):
            (card.reject if line else card.merge).click()
            for button in card.lines.children:
                if button.description == f"Line {line}":
                    button.click()
    return saved(rounds, folder)


def website(site: Path) -> dict[str, Any]:
    """Build the website, and return its pages and what a reader can save in them."""
    from lockcourse.command.checkup import chromium
    from lockcourse.publish.book.build import build
    from tests.browser.conftest import QUIET

    storage = {}
    build(site, "F04")
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=chromium(), args=QUIET).new_page()
        for chapter in [site / "quiz.html", *sorted(site.glob("notebooks/*.html"))]:
            page.goto(chapter.as_uri())
            storage |= page.evaluate(USE_EVERY_CONTROL)
        page.goto((site / "notebooks/10c-your-own-case.html").as_uri())
        job = job_with_two_rules(page)
        exported = export(page, {key: values[0] for key, values in storage.items()})
    return {
        "pages": sorted(path.relative_to(site).as_posix() for path in site.rglob("*.html")),
        "storage": {key: list(dict.fromkeys(values)) for key, values in storage.items()},
        "job": job,
        "export": exported,
    }


def export(page: Page, storage: dict[str, str]) -> str:
    """Add these entries to the storage, and return the file that "Export my work" writes."""
    page.evaluate("saved => Object.assign(localStorage, saved)", storage)
    page.reload()
    page.get_by_role("button", name="Progress").press("Enter")
    with page.expect_download() as event:
        page.get_by_role("dialog").get_by_role("button", name="Export my work").click()
    return event.value.path().read_text("utf-8")


def job_with_two_rules(page: Page) -> dict[str, Any]:
    """Fill in a chapter's checklist, and return its link, its records and the storage."""
    from lockcourse.checklist.model import catalogue
    from lockcourse.checklist.view.strings import strings

    checklist, files = page.locator("lab-checklist"), {}

    def answer() -> None:
        while (choices := checklist.locator(".choices button")).count():
            choices.first.click()

    def unfold() -> None:
        checklist.locator("details").evaluate_all("folds => folds.forEach(f => f.open = true)")

    def choose(recipe: str) -> None:
        symptom = catalogue().recipes[recipe].symptom
        checklist.get_by_label("Describe what goes wrong").fill(symptom)
        checklist.get_by_role("button", name=symptom).first.click()

    checklist.scroll_into_view_if_needed()
    choose("deadlock_found")
    for button in "This is not my situation", "Search again":  # The draft remembers that.
        checklist.get_by_role("button", name=button).click()
    choose("last_item_oversold")
    answer()
    checklist.get_by_label("Django").check()
    checklist.get_by_label("PostgreSQL").check()
    checklist.get_by_label("Redis is available").check()
    checklist.get_by_role("button", name="Continue").click()
    unfold()
    checklist.locator(".second-rule button").first.click()
    answer()
    unfold()
    checklist.get_by_label("Name of the operation").fill(NAME)
    for key, label in strings()["team_fields"].items():
        checklist.get_by_label(label).fill(TEAM_FIELDS[key])
    for file in "decision.md", "decision.json":
        with page.expect_download() as event:
            checklist.get_by_role("button", name=f"Download {file}").click()
        files[file] = event.value.path().read_text("utf-8")
    first = json.loads(files["decision.json"])
    others = first.pop("also")
    link = checklist.get_by_role("link", name="on its own page").get_attribute("href")
    return {
        "link": link.rpartition("/")[2],
        "records": [first, *others],
        "files": files,
        "storage": page.evaluate("({...localStorage})"),
    }
