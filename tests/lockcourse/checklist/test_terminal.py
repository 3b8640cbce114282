"""Conversations with `locklab decide`."""

import json
import re
from pathlib import Path

import pytest

from lockcourse.checklist import check_file, load, terminal
from lockcourse.checklist.draft import Draft
from lockcourse.checklist.model import catalogue
from locklab.command.report.advice import Advice
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_view

pytestmark = pytest.mark.slow

#: From the first menu to the result of a recipe with code, and the answers to the stack questions.
DEADLOCK = ("1213", "=Under load", "=only use the database")
LARAVEL = ("=Laravel", "=MySQL", "=Redis is available")


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))


def converse(*replies, run=terminal.run, **options):
    """A reply that starts with "=" picks the option with that text."""
    output, pending = [], list(replies)

    def ask(prompt):
        if not pending:
            raise EOFError
        reply = pending.pop(0)
        if reply.startswith("="):
            return re.findall(rf"(\d+)  .*{reply[1:]}", "\n".join(output))[-1]
        return reply

    return run(ask=ask, say=output.append, **options), "\n".join(output)


def test_a_repeated_webhook_ends_in_a_saved_record():
    Path("wallet.md").write_text("mine")
    code, text = converse(
        "=happens twice",
        "=processed twice",
        "=None of these",
        "=only our database",
        "=change is applied twice",
        "=No status",
        "=same identifier",
        "=Laravel",
        "=MySQL",
        "",
        "=Save",
        "Wallet",
        "",
        "second",
    )
    assert code == 0 and "\nIdempotent consumer\n" in text and "DB::" in text
    assert Path("wallet.md").read_text() == "mine"
    code, lines = check_file("second-plan.md")
    assert code == 0 and "only the design" in lines[-1]
    assert "\nIdempotent consumer\n" in converse(run=terminal.reopen, path="second.md")[1]


@pytest.mark.parametrize("recipe", ["vote_counted_twice", "invoice_number_repeated"])
def test_an_added_choice_leaves_the_released_numbers_alone(recipe):
    text = converse(catalogue().recipes[recipe].symptom, "1", "5")[1]
    assert "3  I don't know\n  4  This is not my situation\n  5  " in text
    assert "Your situation is now" in text and "\n  6  None of these" in text


def test_none_of_these_leaves_a_recipe_for_a_neighbour_the_search_or_the_general_questions():
    replies = ("cache stampede", "=When a cached value", "=None of these")
    assert "Review it" not in converse(*replies)[1].partition("closer to your situation")[2]
    assert '{"recipe": "busy_while_working"}' in converse(*replies, "=While one slow")[1]
    assert converse(*replies, "b")[1].count("What is rebuilt?") == 2
    assert converse(*replies, "=Search again")[1].count("Which is your situation?") == 2
    assert "What kind of problem" in converse(*replies, "=None of these")[1]


@pytest.mark.parametrize(
    "replies",
    [
        ("zzzz", "=Review it"),
        ("php redis lock two requests both get through", "=Review it"),
        ("stale lock after a crash", "=After a crash or", "=Skip the diagnosis", "=find the cause"),
        ("cache stampede with a lock", "=When a cached value", "=None of these", "=Review it"),
    ],
)
def test_a_lock_owner_reaches_the_review(replies):
    assert "Which lock do you use?" in converse(*replies)[1]


def test_one_word_searches():
    assert re.search("Pattern: Single.flight", converse("stampede")[1])
    assert "Nothing matches" in converse(start="zzzz")[1]


@pytest.mark.parametrize("pattern", sorted({advice.pattern for advice in Advice} - {""}))
def test_the_command_in_a_checkers_report_opens_its_pattern(pattern):
    text = converse("=Laravel", "=MySQL", start=pattern)[1]
    assert catalogue().patterns[pattern].name in text and "To check that it fits" in text
    assert "Which is your situation?" not in text


def test_browsing_shows_a_pattern_and_its_code():
    _, text = converse(
        "=Conditional update\n", "=Django", "=SQLite", "=complete code", start="browse"
    )
    assert "(models.Model)" in text and "def " in text


def test_a_review_without_a_symptom_asks_the_six_questions():
    opening = "=Another library", "=Valkey", "=Nothing has", "=I don't know"
    code, text = converse(*opening, "2", "4", "", "1", "4", "1", start="review")
    assert code == 0 and "1. [high] Only the lock" in text and "Still to find out:" in text


def test_denying_an_assumption_changes_the_result():
    page = Draft()
    page.answers.update(problem="lost_update", change_kind="edit", all_writers="no")
    while page.questions:
        page.set(page.questions[0].id, page.questions[0].typical)
    assert page.decision.pattern == "partial_update"
    converse("=not true: The writers", page=page)
    assert page.decision.pattern != "partial_update"


def test_quitting_prints_one_line_that_resumes_the_interview():
    line = converse("=limit or rule", "q")[1].splitlines()[-1]
    assert "result" not in line
    Path("resume.json").write_text(line)
    assert "More is used" in converse(run=terminal.reopen, path="resume.json")[1]


def test_bad_input_going_back_and_quitting_keep_the_answers():
    code, text = converse("b", "99", "?", "1", "\u00b2", "b", "3", "q")
    assert code == 1 and '"family": "limit"' in text and "Type a number from 1" in text


def test_the_first_menu_asks_for_a_description_and_keeps_its_released_numbers():
    text = converse()[1]
    assert "Describe what goes wrong" in text
    for option in ("1  Something happens twice", "8  Browse the patterns", "9  Review a lock"):
        assert option in text


def test_none_of_these_leads_to_the_general_interview():
    text = converse("deadlock", "=None of these", "=Requests block")[1]
    assert "What kind of problem" in text and "Which is closest?" in text


def test_an_empty_search_offers_the_groups_and_another_search():
    assert "What starts the migration?" in converse("zzzz", "=Files and", "=same migration")[1]
    assert "Under load" in converse("zzzz", "1213")[1]


def test_a_general_problem_from_the_search_first_lists_its_situations():
    replies = ("deadlock", "=General problem")
    assert "SQLite reports" in converse(*replies)[1].partition("Is one of these")[2]
    assert '{"problem": "deadlock"}' in converse(*replies, "=None of these")[1]
    assert '{"recipe": "deadlock_found"}' in converse(*replies, "=Under load")[1]
    assert converse(*replies, "b")[1].count("Which is your situation?") == 2


def test_a_problem_from_a_family_lists_its_situations():
    family, recipe = ("=limit or rule", "=More is used"), '{"recipe": "last_item_oversold"}'
    assert recipe in converse("deadlock", "=None of these", *family, "=buy the last item")[1]
    assert recipe in converse(*family, "b", family[1], "=buy the last item")[1]


def test_combining_rules_does_not_roll_back_a_counted_attempt():
    page = Draft()
    page.answers.update(next(paths("attempt_limit_bypassed")))
    second = ("=I will describe", "1213", "=Under load", "=only use the database")
    closing = " ".join(converse(*second, page=page)[1].split()).partition("tested together")[2]
    assert re.search("a counted attempt[^.]* must stay committed", closing)
    assert "roll it back" not in closing


def test_a_rule_that_another_fix_covers_is_dropped_with_the_reason():
    every_path = (path for recipe in catalogue().recipes for path in paths(recipe))
    page = Draft()
    page.answers.update(next(one for one in every_path if result_view(one)["case"]["replaces"]))
    covered = catalogue().recipes[page.decision.view["case"]["replaces"][0]]
    known = next(paths(covered.id))
    replies = [
        str(list(catalogue().answerable[key].choices).index(value) + 1)
        for key, value in known.items()
        if "." in key
    ]
    text = converse("=I will describe", covered.symptom, "1", *replies, page=page)[1]
    assert "needs no fix of its own" in " ".join(text.split())
    assert "Rule 2 of 2" not in text


def test_the_details_are_one_key_away():
    assert "Tempting, but wrong" not in converse(*DEADLOCK, *LARAVEL)[1]
    assert "Tempting, but wrong" in converse(*DEADLOCK, *LARAVEL, "=limits and details")[1]


def test_a_team_adds_its_own_words_to_the_record():
    own = ("=Add your invariant", "No order is lost.", "", "Add the retry", "Checkout team")
    assert converse(*DEADLOCK, *LARAVEL, *own, "=Save", "Orders", "")[0] == 0
    saved = json.loads(Path("orders.json").read_text("utf-8"))
    assert (saved["invariant"], saved["owner"]) == ("No order is lost.", "Checkout team")
    assert "writers" not in saved


def test_the_situations_can_be_browsed_by_group():
    text = converse("=situations by group", "=Files and", "=same migration")[1]
    assert "What starts the migration?" in text


def test_the_catalogue_lists_variants_under_their_pattern():
    text = converse(start="browse")[1]
    assert text.index("The essentials") < text.index("Unique constraint")
    model = catalogue()
    for key, variant in model.variants.items():
        above = text[: text.index(f"  - {variant.name}\n")]
        assert re.findall(r"\d  (\w.*)", above)[-1] == model.patterns[key.partition("/")[0]].name


def test_a_redirect_shows_the_new_symptom_and_can_be_refused():
    replies = ("lock wait timeout", "=queue up behind", "=large import, purge")
    assert "Your situation is now: A large import" in converse(*replies)[1]
    text = converse(*replies, "=not my situation")[1]
    assert text.count("Which is your situation?") == 2 and "To continue later" not in text


def test_going_back_returns_to_the_search_results_and_then_to_the_first_menu():
    text = converse(*DEADLOCK[:2], "b", "b")[1]
    assert text.count("Which is your situation?") == text.count("Describe what goes wrong") == 2


def test_two_rules_are_shown_and_saved_together():
    second = ("=I will describe", "large import blocks the site", "=A large import")
    second += ("=changes or deletes many",)
    Path("shop.md").write_text("mine")
    code, text = converse(*DEADLOCK, *LARAVEL, *second, "=Save", "Shop", "", "purge")
    assert code == 0 and text.count("\nFramework\nChoose Laravel") == 1
    assert re.search("Rule 1 of 2: .*deadlock.*Rule 2 of 2: .*batch", text, re.S)
    assert "cannot share a transaction" in " ".join(text.split())
    saved = json.loads(Path("purge.json").read_text())
    patterns = [one["result"]["pattern"] for one in (saved, *saved["also"])]
    assert patterns == ["transaction", "batched_write"]
    assert Path("shop.md").read_text() == "mine"


def test_any_situation_can_be_a_second_rule_and_quitting_keeps_both():
    replies = (*DEADLOCK, *LARAVEL, "=I will describe", "split brain", "=Two database servers")
    assert len(load(converse(*replies, "q")[1].splitlines()[-1]).others) == 1
    text = converse(*replies, "b", "b", "b", "q")[1]
    assert "also" not in text.splitlines()[-1] and "deadlock_found" in text.splitlines()[-1]


def test_the_stack_is_remembered_only_on_request_and_can_be_changed():
    converse(*DEADLOCK, *LARAVEL)
    assert list(Path().iterdir()) == []
    file = Path("new/stack.json")
    converse(*DEADLOCK, *LARAVEL, stack_file=file)
    assert "Your stack: Laravel; MySQL" in converse(*DEADLOCK, stack_file=file)[1]
    converse(*DEADLOCK, "=Change my stack", "=Django", "=PostgreSQL", "2", stack_file=file)
    assert "Your stack: Django; PostgreSQL" in converse(*DEADLOCK, stack_file=file)[1]


def test_a_situation_that_names_its_database_overrides_the_earlier_one():
    other = ("=not my situation", "database is locked", "=SQLite reports", "=On a local disk")
    saved = load(converse(*DEADLOCK, *LARAVEL, *other)[1].splitlines()[-1])
    assert saved.decision.view["parts"][0]["database"] == "sqlite"


def test_a_records_own_stack_wins():
    converse(*DEADLOCK, *LARAVEL, "=Save", "", "")
    file = Path("stack.json")
    file.write_text('{"stack_framework": "django"}')
    text = converse(run=terminal.reopen, path="decision.json", stack_file=file)[1]
    assert "Your stack: Laravel" in text and "django" in file.read_text()


@pytest.mark.parametrize("content", [b"\xff{", b"[1]", b'{"stack_framework": ["cobol"]}'])
def test_a_damaged_stack_file_is_replaced(content):
    file = Path("stack.json")
    file.write_bytes(content)
    assert "Your stack: Laravel" in converse(*DEADLOCK, *LARAVEL, stack_file=file)[1]
    assert json.loads(file.read_text())["stack_framework"] == "laravel"


def test_an_unwritable_stack_file_is_reported_once():
    Path("folder").write_text("a file")
    text = converse(*DEADLOCK, *LARAVEL, stack_file=Path("folder/stack.json"))[1]
    assert text.count("could not be written") == 1 and "Your stack: Laravel" in text


def test_the_text_for_a_colleague_has_the_description_the_answers_and_the_complete_code():
    _, text = converse(*DEADLOCK, *LARAVEL, "=Copy for a colleague")
    brief = text.split("Help me to fix a concurrency problem.")[1]
    assert brief.startswith("\n\n    1213\n\nA checklist that has not seen my code")
    assert "Under load" in brief and "<?php" in brief and "A Redis lock" in brief


def test_an_empty_line_does_not_choose_a_framework():
    text = converse(*DEADLOCK, "", *LARAVEL)[1]
    assert "Type a number from 1 to 7" in text and "Your stack: Laravel; MySQL" in text
