"""The review that starts from a library and a symptom: its result, terminal and saved record."""

import json
from itertools import product
from pathlib import Path

import pytest

from lockcourse.checklist import check_file, terminal
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.review import manual
from lockcourse.checklist.review.documents import review_text
from lockcourse.checklist.review.gaps import asks_about_a_lock, form
from lockcourse.checklist.review.loading import causes, opening
from lockcourse.checklist.review.result import review_view
from tests.lockcourse.checklist.test_terminal import converse
from tests.project.source import ROOT

SYMPTOMS = [key for key in opening().symptoms if key != "none"]
STUCK_JOB = ["=WithoutOverlapping", "=stays busy", "=Wasted work"]


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def ids(section, **answers):
    return [finding["id"] for finding in review_view(answers)["sections"].get(section, [])]


def test_every_reference_exists():
    model, choices = opening(), {one.id: one.choices for one in form().questions}
    for entry in [*model.symptoms.values(), *model.costs.values()]:
        assert set(entry.recipes) <= set(catalogue().recipes)
    assert {key for one in model.symptoms.values() for key in one.causes} == set(causes())
    for lock in model.locks.values():
        assert {cause.recipe for cause in lock.causes.values()} <= {"", *catalogue().recipes}
        for symptom, ranking in lock.ranking.items():
            assert symptom in SYMPTOMS and set(ranking) <= set(lock.causes)
        for question, note in lock.settles.items():
            assert note["why"] and note.get("answer") in [None, *choices[question]]


def test_at_most_four_causes_lead_and_all_others_follow():
    for lock, symptom in product(opening().locks, SYMPTOMS):
        likely, other = (ids(key, lock=lock, symptom=symptom) for key in ("likely", "other"))
        assert 1 <= len(likely) <= 4
        assert sorted(likely + other) == sorted(opening().locks[lock].causes)
        if symptom in ("stuck", "vanished"):
            assert "abandoned" in likely


@pytest.mark.parametrize(
    ("cost", "verdict"),
    [
        ("waste", "fix"),
        ("tolerable", "fix"),
        ("database", "not_enough"),
        ("external", "not_enough"),
        ("unknown", "undecided"),
    ],
)
def test_the_cost_gives_the_verdict_and_damage_leads_on_to_a_design(cost, verdict):
    view = review_view({"lock": "symfony", "symptom": "overlap", "cost": cost})
    assert view["lock"]["verdict"] == verdict
    assert bool(view["recipes"]) == (verdict == "not_enough")


@pytest.mark.parametrize(
    ("lock", "symptom", "sign"),
    [
        ("by_hand", "overlap", "when Redis is down"),
        ("by_hand", "overlap", "heartbeat"),
        ("laravel_lock", "twice", "swallows `LockTimeoutException`"),
        ("laravel_scheduler", "twice", "cache:clear"),
        ("laravel_scheduler", "vanished", "staging"),
        ("other", "twice", "no lock at all"),
    ],
)
def test_a_reported_cause_is_among_the_likely_ones(lock, symptom, sign):
    likely = review_view({"lock": lock, "symptom": symptom})["sections"]["likely"]
    assert any(sign in cause["tell"] for cause in likely)


def test_another_library_gets_no_code():
    assert not any(cause.code for cause in opening().locks["other"].causes.values())


def test_an_unknown_answer_gets_a_way_to_find_out_unless_the_library_settles_it():
    answers = {"lock": "laravel_lock", "cost": "waste"}
    assert ids("unknown", **answers) == ["acquire", "pause", "waiting"]
    assert ids("gaps", **answers) == []


def test_the_reader_can_overrule_the_library_and_gets_its_own_fix():
    text = review_text(review_view({"lock": "laravel_lock", "cost": "waste", "owner": "none"}))
    assert "[medium] A worker can release" in text and "$lock->release()" in text


@pytest.mark.parametrize(
    "search", ["charged twice despite the lock", "LockNotOwnedError", "why did my lock fail"]
)
def test_a_search_about_a_failed_lock_offers_the_review(search):
    assert asks_about_a_lock(search)


def test_the_manual_page_is_current():
    assert (ROOT / "docs/why-did-my-lock-fail.md").read_text("utf-8") == manual.page()


def test_a_review_is_saved_reopened_and_checked():
    code, text = converse(*STUCK_JOB, "s", "", "=Finish", start="review", interactive=True)
    assert code == 0 and "expireAfter" in text
    code, reopened = converse("=other causes", run=terminal.reopen, path="lock-review.md")
    assert code == 0 and reopened.partition("What next?")[0] in text and "Other causes:" in reopened
    assert check_file("lock-review.json")[0] == 0

    record = json.loads(Path("lock-review.json").read_text())
    for change, code in [({"result": {}}, 1), ({"model": 2}, 2), ({"answers": {"lock": []}}, 2)]:
        Path("edited.json").write_text(json.dumps(record | change))
        assert check_file("edited.json")[0] == code


def test_enter_accepts_what_is_filled_in():
    replies = ["=Cache::lock", "=Nothing has", "=Wasted work", "", "1", "", "1", "", "1"]
    assert "Your Redis lock is enough." in converse(*replies, start="review", interactive=True)[1]


def test_a_script_can_start_from_its_library_and_continue_to_a_situation():
    replies = ["=our lock library", "=Cache::lock", "=same time", "=wrong balance", "=last item"]
    _, text = converse(*replies, start="review")
    unsaved = json.loads(text.splitlines()[-1])
    assert unsaved["answers"] == {"recipe": "last_item_oversold", "stack_framework": "laravel"}
