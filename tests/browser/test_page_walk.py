"""A seeded random walk through the page's actions, which must never lose or contradict an input.

The walk only clicks, types and reads the screen and the address, as a user can. A failure lists
the actions that led to it.
"""

import random
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import parse_qsl

import pytest
from playwright.sync_api import Page

from lockcourse.checklist.model import catalogue
from lockcourse.checklist.model.case import case_of
from lockcourse.checklist.review.result import overrules_result
from tests.browser import test_decision_page
from tests.browser.test_saved_data import HIDE
from tests.lockcourse.checklist.views import result_view

pytestmark = pytest.mark.browser
visit = test_decision_page.visit

SITUATIONS = ("lock_expires_mid_job", "same_job_twice_at_once", "last_item_oversold")
STACKS = {"stack_framework": ("laravel", "symfony"), "stack_database": ("mysql", "postgresql")}
#: The record's fields, in the order of the form.
FIELDS = ("name", "invariant", "writers", "next_step", "owner")
#: More rules only make each step slower.
MAX_RULES = 3
SEED, STEPS = 1, 120
#: For each action that is one click: its weight, and the selector and text of its buttons.
CLICKS = {
    "answer": (30, ".choices [value]:is(:first-child, :nth-child(2))", ""),
    "reject": (2, "button", "This is not my situation"),
    "choose a neighbour": (20, ".question .options button", ""),
    "add a rule": (4, ".second-rule button", ""),
    "switch rule": (3, ".toolbar button", "Switch to"),
    "remove a rule": (1, ".toolbar button", "Remove this rule"),
    "open the review": (5, "button", "Review it|Review a lock|Change the answers"),
    "get a design": (15, ".review button", "Get a complete design"),
    "choose a protection": (15, ".design + .options button", ""),
}
HELPERS = """{
    const all = (selector) => [...document.querySelectorAll(`#page ${selector}`)];
    const buttons = (selector, text) =>
        all(selector).filter((one) => new RegExp(text).test(one.textContent));
    const {pushState} = history;
    let pushes = 0;
    history.pushState = (...entry) => { pushes++; pushState.apply(history, entry); };
    window.walk = {
        click(selector, text, choice) {
            const found = buttons(selector, text);
            found[Math.floor(choice * found.length)].click();
        },
        fill(selector, index, value) {
            const input = Object.assign(all(selector)[index], {value});
            for (const type of ["input", "change"]) input.dispatchEvent(new Event(type));
        },
        submit(values) {
            for (const [name, value] of Object.entries(values)) {
                all(`form [name=${name}][value=${value}]`)[0]?.click();
            }
            for (const {name} of all("form [type=radio]:enabled")) {
                if (!all(`[name=${name}]:checked`).length) all(`[name=${name}]`)[0].click();
            }
            all("form .primary")[0].click();
        },
        back: () => new Promise((done) => {
            addEventListener("popstate", () => done(), {once: true});
            history.back();
        }),
        read: (clicks) => ({
            fragment: location.hash.slice(1),
            pushes: [pushes, pushes = 0][0],
            clicks: Object.keys(clicks).filter((key) => buttons(...clicks[key].slice(1)).length),
            can_go_back: buttons(".toolbar button", "← Back").length > 0,
            can_start_over: buttons(".toolbar button", "Start over").length > 0,
            can_search: all(".describe").length > 0,
            form: all("form [type=radio]")[0]?.name ?? "",
            checked_lock: all("[name=lock]:checked")[0]?.value ?? "",
            texts: all(".record input").map((input) => input.value),
            offers: all(":is(.hits, .question, .review, .second-rule) .options b").map(
                (title) => title.textContent),
            verdicts: all(".result .lock-verdict > p > b").map((one) => one.textContent),
        }),
    };
}"""


def rules_in(fragment: str) -> list[dict[str, str]]:
    parameters = parse_qsl(fragment)
    return [dict(parameters), *(dict(parse_qsl(one)) for key, one in parameters if key == "also")]


def answers_of(rule: dict[str, str]) -> dict[str, str]:
    return {key: value for key, value in rule.items() if key in catalogue().answerable}


def review_of(rule: dict[str, str]) -> dict[str, str]:
    return dict(pair.split(":") for pair in rule.get("review", "").split(",") if pair)


def situation_of(rule: dict[str, str]) -> str:
    recipe = case_of(answers_of(rule)).recipe
    return recipe.id if recipe else ""


def symptom(recipe: str) -> str:
    return catalogue().recipes[recipe].symptom.replace("`", "")


@dataclass
class Walk:
    """The user, and what they have told the page.

    Attributes:
        entries, steps: how often the browser's and the page's Back stay within this decision.
            `steps` is None while the page has no earlier screen, so Back withdraws an answer.
    """

    page: Page
    rng: random.Random
    screen: dict[str, Any] = field(default_factory=dict)
    log: list[str] = field(default_factory=list)
    texts: dict[str, str] = field(default_factory=dict)
    database: str = ""
    lock: str = ""
    rejected: set[str] = field(default_factory=set)
    entries: int = 0
    steps: int | None = None

    def call(self, helper: str, *arguments: object) -> None:
        """Act, and read the screen that follows."""
        script = """async ([helper, given, clicks]) => {
            await walk[helper]?.(...given);
            return walk.read(clicks);
        }"""
        self.screen = self.page.evaluate(script, [helper, list(arguments), CLICKS])
        self.entries += self.screen["pushes"]
        if self.steps is not None:
            self.steps += self.screen["pushes"]

    def step(self) -> None:
        screen = self.screen
        has_content = any(situation_of(one) or review_of(one) for one in self.rules)
        others: list[tuple[Callable[[], None], int, object]] = [
            (self.search, 20, screen["can_search"]),
            (self.submit, 30, screen["form"]),
            (self.type, 5, screen["texts"]),
            (self.switch_stack, 3, screen["texts"]),
            (self.back, 4, screen["can_go_back"] and self.steps != 0),
            (self.browser_back, 3, self.entries),
            (self.reload, 1, True),
            (self.start_over_and_continue, 1, screen["can_start_over"] and has_content),
        ]
        actions = {action.__name__: action for action, _, is_possible in others if is_possible}
        weights = {action.__name__: weight for action, weight, is_possible in others if is_possible}
        weights |= {name: CLICKS[name][0] for name in screen["clicks"]}
        if len(self.rules) >= MAX_RULES:
            weights.pop("add a rule", None)
        (name,) = self.rng.choices(list(weights), list(weights.values()))
        self.log.append(name)
        if name in actions:
            actions[name]()
        else:
            self.click(name)

    @property
    def rules(self) -> list[dict[str, str]]:
        return rules_in(self.screen["fragment"])

    def click(self, name: str) -> None:
        view = self.rules[0].get("view", "")
        if name == "choose a neighbour" and view.startswith("near/"):
            self.rejected.add(view.removeprefix("near/"))
        self.call("click", *CLICKS[name][1:], self.rng.random())

    def search(self) -> None:
        recipe = self.rng.choice([*SITUATIONS, *sorted(self.rejected)])
        self.call("fill", ".describe textarea", 0, symptom(recipe))
        self.check_that_no_rejected_situation_is_offered()
        self.call("click", ".hits button", "^(?!Is our lock)", 0)

    def submit(self) -> None:
        values = {"stack_framework": "laravel", "stack_database": self.database or "mysql"}
        if self.screen["form"] == "lock":
            self.lock = self.rng.choice(["laravel_lock", "by_hand"])
            cost = self.rng.choice(["waste", "waste", "database"])
            values = {"lock": self.lock, "store": "redis", "symptom": "overlap", "cost": cost}
        self.call("submit", values)

    def type(self) -> None:
        name = self.rng.choice(FIELDS)
        self.texts[name] = f"Text & more {len(self.log)}"
        self.call("fill", ".record input", FIELDS.index(name), self.texts[name])

    def switch_stack(self) -> None:
        key = self.rng.choice(list(STACKS))
        value = self.rng.choice(STACKS[key])
        if key == "stack_database":
            self.database = value
        self.call("fill", f"select[name={key}]", 0, value)

    def back(self) -> None:
        steps = self.steps
        self.call("click", ".toolbar button", "← Back", 0)
        self.steps = steps and steps - 1

    def browser_back(self) -> None:
        self.entries, self.steps = self.entries - 1, None
        self.call("back")

    def reload(self) -> None:
        self.page.reload()
        self.page.locator("#page h1").wait_for(state="attached")
        self.steps = None
        self.call("nothing")

    def start_over_and_continue(self) -> None:
        self.call("click", ".toolbar button", "Start over", 0)
        self.call("click", ".drafts button", "Continue with them", 0)
        self.entries = self.steps = 0

    def check(self) -> None:
        # Going back to a situation, or choosing it after all, takes its rejection back.
        self.rejected -= {situation_of(rule) for rule in self.rules}
        self.check_the_text()
        self.check_that_there_is_one_stack()
        self.check_the_reviewed_lock()
        self.check_that_no_rejected_situation_is_offered()
        self.check_that_there_is_one_verdict()

    def check_the_text(self) -> None:
        stored = {key: rule[key] for rule in self.rules for key in FIELDS if key in rule}
        assert stored == self.texts
        assert self.screen["texts"] in ([], [self.texts.get(key, "") for key in FIELDS])

    def check_that_there_is_one_stack(self) -> None:
        for key in STACKS:
            values = {rule[key] for rule in self.rules if key in rule}
            if key == "stack_database" and self.database:
                values.add(self.database)
            assert len(values) <= 1

    def check_the_reviewed_lock(self) -> None:
        reviews = {rule["review"] for rule in self.rules if "review" in rule}
        assert [review_of({"review": one})["lock"] for one in reviews] == [self.lock] * len(reviews)
        assert len(reviews) == bool(self.lock)
        if self.screen["form"] == "lock" and self.lock:
            assert self.screen["checked_lock"] == self.lock

    def check_that_no_rejected_situation_is_offered(self) -> None:
        assert not set(self.screen["offers"]) & set(map(symptom, self.rejected))

    def check_that_there_is_one_verdict(self) -> None:
        if not self.screen["texts"]:
            return
        verdicts = " ".join(self.screen["verdicts"])
        if "is the fix" in verdicts:
            assert not re.search("not needed|not enough|would not help", verdicts)
            assert all(review_of(rule).get("cost") != "database" for rule in self.rules)
        for rule in self.rules:
            if (review := review_of(rule)) and situation_of(rule):
                lock = result_view(answers_of(rule))["lead"]["lock"]
                assert not overrules_result(review, answers_of(rule), lock)


def test_no_action_loses_or_contradicts_an_input(visit: Callable[..., Page]) -> None:
    page, errors = visit(), []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on("console", lambda message: message.type == "error" and errors.append(message.text))
    page.add_init_script(HIDE + HELPERS)
    walk = Walk(page, random.Random(SEED))
    walk.reload()
    try:
        for _ in range(STEPS):
            walk.step()
            assert errors == []
            walk.check()
    except AssertionError as error:
        error.add_note(f"Actions: {', '.join(walk.log)}\nAddress: #{walk.screen['fragment']}")
        raise
