"""Every result says what to watch in production, in terms of the code that it shows."""

import re
from collections.abc import Iterator
from itertools import product

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.rendering import SOURCE_FIELDS
from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.decision import Decision
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.model.schema import Answers, Fix
from lockcourse.checklist.records import record
from lockcourse.checklist.view.lead import View, listings
from lockcourse.checklist.view.result import pattern_view
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view

#: Every framework on MySQL, and every other database once.
STACKS = [
    {"stack_framework": framework, "stack_database": database}
    for framework, database in [
        *product(catalogue().facts["stack_framework"].choices, ["mysql"]),
        *[("laravel", "postgresql"), ("symfony", "mariadb"), ("django", "sqlite")],
    ]
]
MYSQL_NAMES = {"Lock wait timeout exceeded", "Deadlock found", "read_only"}
#: What a framework or database produces by itself, so that the code need not contain it.
OWN_NAMES = {
    "laravel": {
        *("failed_jobs", "php artisan queue:retry", "LockTimeoutException"),
        *("ModelNotFoundException", "UniqueConstraintViolationException"),
        *("MaxAttemptsExceededException", "TimeoutExceededException"),
    },
    "django": {"DoesNotExist", "DatabaseError"},
    "mysql": MYSQL_NAMES,
    "mariadb": MYSQL_NAMES,
    "postgresql": {
        *("log_lock_waits", "still waiting for", "deadlock detected"),
        "could not serialize access",
    },
    "sqlite": {"database is locked", "PRAGMA integrity_check", "ok"},
}
#: Situations whose fixes name their stack, whatever the reader has chosen.
NAMED_STACKS = {
    "session_data_lost": {"named": "laravel"},
    "sqlite_database_locked": {"named": "sqlite"},
}
#: Those of Redis and OAuth.
COMMON_NAMES = {"INFO", "evicted_keys", "invalid_grant"}
#: Names that a step or the summary tells the reader to add.
ADDED_NAMES = {"queued_at", "busy_until"}


def unknown_names(line: str, code: str, stack: Answers) -> list[str]:
    """What the line quotes, although neither the code nor the stack has it."""
    known = COMMON_NAMES.union(*(OWN_NAMES.get(value, ()) for value in stack.values()))
    quoted = (name for name in re.findall("`(.+?)`", line) if name not in known)
    # A name must be whole, so `stock` is not found in `take_stock`.
    return [name for name in quoted if not re.search(_as_word(name.removesuffix(")")), code)]


def _as_word(name: str) -> str:
    before, after = (r"\b" if re.match(r"\w", end) else "" for end in (name[0], name[-1]))
    return before + re.escape(name) + after


def listing_code(part: View) -> str:
    return "\n".join(part["code"][field] for field in SOURCE_FIELDS)


def shown_code(view: View) -> str:
    lead = view["lead"]
    instructions = " ".join([lead["summary"], *lead["steps"]])
    added = [name for name in ADDED_NAMES if f"`{name}`" in instructions]
    blocks = [block["copy"] for block in lead["code"]]
    return "\n".join([*blocks, *map(listing_code, listings(view)), *added])


def watch_faults(view: View, stack: Answers) -> Iterator[str]:
    """test_every_result.py applies this to each result."""
    lead, named_stack = view["lead"], NAMED_STACKS.get(view["case"]["recipe"], {})
    if not re.search("[Aa]lert", lead["watch"]):
        yield "There is nothing to alert on."
    for name in unknown_names(lead["watch"], shown_code(view), stack | named_stack):
        yield f"The code has no `{name}` to watch."
    for text in [*view["steps"], *view["notes"], *(one["text"] for one in lead["companions"])]:
        if re.search("[Aa]lert (on|if|when) ", text):
            yield f"This belongs in `watch`: {text}"


@pytest.mark.slow
@pytest.mark.usefixtures("cached_listings")
@pytest.mark.parametrize("pattern", code_ids())
def test_every_listing_names_only_what_its_code_has(pattern: str) -> None:
    text, faults = load_text(pattern), set()
    for loser, stack in product(text.losers, STACKS):
        facts = {fact: values[0] for fact, values in loser.when.items()} | stack
        part = pattern_view(pattern, facts, fix=Fix({}, "", "", "", pattern, variant=loser.variant))
        code = " ".join([listing_code(part), *ADDED_NAMES])
        assert re.search("[Aa]lert", part["watch"])
        names = unknown_names(part["watch"], code, stack)
        faults |= {(part["variant"], stack["stack_framework"], name) for name in names}
    assert not faults


def test_a_fix_without_code_has_a_line_for_every_stack() -> None:
    for recipe in catalogue().recipes.values():
        for fix in (fix for fix in recipe.fixes if not fix.code):
            assert fix.watch and isinstance(fix.watch[-1], str), (recipe.id, fix.title)


def test_the_line_has_the_situations_nouns_on_the_screen_and_once_in_the_record() -> None:
    advice = next(
        decision
        for decision in map(Decision, paths("room_type_overbooked"))
        if decision.pattern == "conditional_update"
    )
    line = "Alert on any row in `nights` whose `free_rooms` is below 0"
    texts = [advice.first_screen, advice._repr_markdown_() or ""]
    for text in texts + [record(advice, form=form).markdown for form in ("pr", "adr")]:
        words = " ".join(text.split())
        assert words.count("Watch in production:") == words.count(line) == 1


def test_a_companion_adds_its_line_only_if_it_can_park_work() -> None:
    views = [result_view(path) for path in paths("charged_twice")]
    views += [result_view(path) for path in paths("payout_sent_twice")]
    companions = {
        (part["code_id"], part["watch"] in view["lead"]["watch"])
        for view in views
        for part in view["parts"][1:]
    }
    assert {("reconciliation", True), ("request_token", False)} <= companions
    assert not {("reconciliation", False), ("request_token", True)} & companions
