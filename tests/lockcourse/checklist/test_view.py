"""How the result combines a pattern with its companions and the reader's stack."""

import re

from lockcourse.checklist.code.texts import load_text
from lockcourse.checklist.model import UNKNOWN, catalogue, next_questions
from lockcourse.checklist.model.schema import Fix
from lockcourse.checklist.view.markdown import pull_request
from lockcourse.checklist.view.result import pattern_view
from lockcourse.checklist.view.text import first_screen_text
from tests.lockcourse.checklist.recipes.paths import paths
from tests.lockcourse.checklist.views import result_text, result_view


def test_a_companion_removes_the_limit_that_it_solves_and_adds_all_of_its_own():
    alone = result_view({"problem": "oversell", "retried": "no"})
    combined = result_view({"problem": "oversell", "retried": "yes"})
    assert "operation ID" in alone["limits"][0]
    assert combined["limits"] == alone["limits"][1:] + combined["parts"][1]["limits"][1:]
    assert combined["notes"] == alone["notes"]


def reservation(framework, summary="Summary.", **texts):
    fix = Fix({}, "Invariant.", summary, "Tempting.", "reservation", **texts)
    facts = {"stack_framework": framework, "stack_database": "mysql"}
    return pattern_view("reservation", facts, fix=fix)


def test_a_fix_can_replace_the_verification():
    assert reservation("laravel")["verify"]
    part = reservation("laravel", verify="Try.")
    assert (part["verify"], part["test"], part["command"]) == ("Try.", "Try.", "")


def test_a_text_depends_on_the_framework_and_names_functions_in_its_language():
    summary = [
        {"when": {"framework": ["django"]}, "text": "For Django."},
        "Schedule `expire_reservations()`, not `session_start()`.",
    ]
    assert reservation("django", summary)["summary"] == "For Django."
    assert reservation("python", summary)["summary"] == summary[1]
    for_laravel = reservation("laravel", summary)["summary"]
    assert for_laravel == "Schedule `expireReservations()`, not `session_start()`."


def test_a_fix_renames_the_code_the_migration_and_the_command_alike():
    fix = Fix({}, "", "", "", "unique_constraint", names={"user": "customer"})
    facts = {"stack_framework": "laravel", "stack_database": "mysql"}
    part = pattern_view(fix.code, facts, fix=fix)
    migration, imports, function = part["key_lines"]
    assert "Schema::table('customers'" in migration["source"]
    assert "Customer::" in function["source"] and "use App\\Models\\Customer;" in imports["copy"]
    assert "FROM customers" in part["command"]


def companion_texts(recipe):
    leads = [result_view(path)["lead"] for path in paths(recipe)]
    return {companion["text"] for lead in leads for companion in lead["companions"]}


def test_the_first_screen_says_where_to_reverse_a_debit():
    places = {"sendOrReconcile": "only in the result callback", "sendAtMostOnce": "in `send`"}
    for recipe in "refunded_twice", "payout_sent_twice":
        texts = [text for text in companion_texts(recipe) if "`debit()`" in text]
        for sender, place in places.items():
            [text] = [text for text in texts if sender in text]
            assert f"`reverseDebit()` {place}" in text


def test_a_slots_delivery_id_does_not_depend_on_a_time_zone():
    for recipe in "cron_on_every_server", "once_per_period":
        [text] = [text for text in companion_texts(recipe) if "`fee-" in text]
        assert re.search(r"`fee-\d{10}-", text)


def test_slots_in_the_database_need_no_redis_setup():
    views = [result_view(path) for path in paths("cron_on_every_server")]
    texts = [text for text in map(result_text, views) if "runDueSlots" in text]
    assert texts and "protectRedisLocks" not in "".join(texts)


def test_every_companion_has_a_summary_for_that_role():
    for role, uses in catalogue().uses.items():
        assert role in ("main", "recipe") or all(load_text(use.pattern).companion for use in uses)


def test_laravel_gets_a_migration_and_instructions_for_reference_code():
    part = pattern_view("fenced_lease", {"stack_framework": "laravel", "stack_database": "mysql"})
    assert "reference code" in part["caption"] and "connectedPdo()" in part["caption"]
    assert "extends Migration" in part["code"]["migration"]


def test_redis_code_has_no_sql_caveat():
    answers = {"problem": "rate", "stack_database": "none", "stack_framework": "python"}
    assert not result_view(answers)["parts"][0]["caveat"]


def test_a_finished_interview_lists_only_questions_that_were_asked():
    answers = {"problem": "job_overlap"}
    while screen := next_questions(answers):
        answers |= {fact.id: UNKNOWN for fact in screen}
    questions = result_view(answers)["open_questions"]
    assert questions and all(one["fact"] in answers and "?" in one["text"] for one in questions)


def test_the_general_interview_folds_away_none_of_a_patterns_steps():
    view = result_view({"problem": "oversell"})
    assert view["steps"] and view["lead"]["steps"] == view["steps"]
    assert f"\n - {view['steps'][0][:40]}" in first_screen_text(view)


def test_an_unknown_answer_is_named_under_the_heading_and_makes_the_verdict_conditional():
    question = catalogue().answerable["job_queued_many_times.job"]
    answers = next(paths("job_queued_many_times"))
    known = result_view(answers | {question.id: question.cautious})
    unknown = result_view(answers | {question.id: UNKNOWN})
    assert (unknown["result"], unknown["lead"]["code"]) == (known["result"], known["lead"]["code"])
    verdict = known["lead"]["lock"]["headline"]
    assert verdict == "A Redis lock is not enough."
    for text in first_screen_text(unknown), pull_request(unknown, {}, ""):
        opening, _, rest = " ".join(text.split()).partition(unknown["lead"]["cause"])
        assert question.question in opening and question.choices[question.cautious].label in opening
        assert f"If the assumed answer is right: {verdict}" in rest


def test_a_refusal_assumes_no_answer():
    view = result_view({"problem": UNKNOWN})
    assert view["refusal"] and "assume" not in first_screen_text(view)
