"""Runs the labelled situations through the questions.

Each line of labels.jsonl belongs to the shipped situation with the same ID. A model wrote all
labels, and the catalogue was developed against them, so this is not a blind trial.

    facts                   the answers that the story gives
    readings                further answers for each plausible reading, if there are several
    right, usable, harmful  design IDs
    also_right              patterns that fit but that the design IDs could not express

The labels record the facts in TRUE_UNLESS_DENIED mainly where they are false, so those default to
"yes". Any other question is answered with "I don't know". The worst reading counts.

The labels were written as model 3 answers. model-3-sample.jsonl keeps enough of them in that form
to use every step of the migration that the whole set used. A list there means several readings.
"""

import json
from collections import Counter
from functools import cache
from itertools import product
from pathlib import Path
from statistics import median

import pytest

from lockcourse.checklist.migration import migrate
from lockcourse.checklist.model import UNKNOWN, catalogue, next_questions, recommend
from lockcourse.checklist.model.validation import validate

pytestmark = pytest.mark.slow


def read_labels(name):
    lines = Path(__file__).with_name(name).read_text("utf-8").splitlines()
    return {one["id"]: one for one in map(json.loads, lines)}


SITUATIONS = read_labels("labels.jsonl")
GRADES = ("harmful", "wrong", "none", "usable", "right")
TRUE_UNLESS_DENIED = (
    "duplicate_tolerable",
    "full_rebuild",
    "late_ok",
    "lookup_is_final",
    "own_writer",
    "redis_loss_ok",
    "resend_repairs",
    "restartable",
)


def labelled(situation):
    return [situation["facts"] | reading for reading in situation.get("readings", [{}])]


def readings(situation, default="yes"):
    return [dict.fromkeys(TRUE_UNLESS_DENIED, default) | facts for facts in labelled(situation)]


def migrated(situation):
    """The distinct readings of a situation in its model 3 form."""
    given, distinct = situation["answers"], []
    conditions = {
        "denied": situation.get("untrue", []),
        "confirmed": situation.get("confirmed", []),
    }
    for values in product(*(one if isinstance(one, list) else [one] for one in given.values())):
        old = dict(zip(given, values, strict=True)) | conditions
        known = {key: value for key, value in migrate(old).answers.items() if value != UNKNOWN}
        if (facts := situation.get("facts", {}) | known) not in distinct:
            distinct.append(facts)
    return distinct


@cache
def _ask(step, answers):
    """Many interviews start alike, and most are the same for each kind of user."""
    return step(dict(answers))


def interview(facts):
    model = catalogue()
    family = next(key for key, listed in model.families.items() if facts["problem"] in listed)
    facts = facts | {"family": family}
    answers, screens = {}, []
    while True:
        while screen := _ask(next_questions, tuple(answers.items())):
            screens.append(screen)
            answers |= {fact.id: facts.get(fact.id, UNKNOWN) for fact in screen}
        result = _ask(recommend, tuple(answers.items()))
        denied = {
            one.fact: "no"
            for one in result.preconditions
            if one.fact not in answers and facts.get(one.fact) == "no"
        }
        if not denied:
            return result, screens
        answers |= denied


@cache
def interviews(name):
    return [interview(facts) for facts in readings(SITUATIONS[name])]


def grade(situation, result, additions=True):
    if result.pattern is None:
        bare = result.variant in ("D00", "D14", "D26")
        return next(
            (one for one in ("right", "usable") if bare and result.variant in situation[one]),
            "none",
        )
    for name in (result.variant, result.variant[:3]):
        for found in ("right", "usable", "harmful"):
            if name in situation[found]:
                return found
    return "right" if additions and result.pattern in situation.get("also_right", ()) else "wrong"


def worst(name, additions=True):
    grades = [grade(SITUATIONS[name], result, additions) for result, _ in interviews(name)]
    return min(grades, key=GRADES.index)


def words(screens):
    texts = []
    for screen in screens:
        for fact in screen:
            texts += [fact.question, fact.help]
            texts += [f"{choice.label} {choice.example}" for choice in fact.choices.values()]
    return len(" ".join(texts).split())


def test_model_3_answers_migrate_to_the_labelled_facts():
    sample = read_labels("model-3-sample.jsonl")
    assert {name: migrated(sample[name]) for name in sample} == {
        name: labelled(SITUATIONS[name]) for name in sample
    }


def test_every_label_is_a_valid_answer():
    """The interview would silently ignore a fact that no question asks for."""
    for situation in SITUATIONS.values():
        for facts in labelled(situation):
            validate(facts)


def test_no_advice_is_harmful():
    assert [name for name in SITUATIONS if worst(name) == "harmful"] == []


def test_no_advice_is_harmful_to_a_user_who_ignores_the_assumptions():
    assumed = {fact.id: "yes" for fact in catalogue().facts.values() if fact.kind == "assumption"}
    for name, situation in SITUATIONS.items():
        for facts in readings(situation):
            if facts | assumed != assumed | facts:
                assert grade(situation, interview(facts | assumed)[0]) != "harmful", name


def test_no_advice_is_harmful_to_a_user_who_cannot_answer_the_safety_questions():
    for name, situation in SITUATIONS.items():
        for facts in readings(situation, UNKNOWN):
            assert grade(situation, interview(facts)[0]) != "harmful", name


def test_nearly_all_advice_is_right_or_usable():
    counts = Counter(map(worst, SITUATIONS))
    assert counts["right"] + counts["usable"] >= 0.95 * len(SITUATIONS), counts


def test_the_typical_interview_is_short():
    paths = [interviews(name)[0][1] for name in SITUATIONS]
    assert median(map(len, paths)) <= 7  # six questions and the stack screen
    assert median(map(words, paths)) <= 500


def test_the_grader_recognizes_harmful_advice():
    lock = recommend({"problem": "job_overlap", "double_run": "wasteful"})
    assert grade(SITUATIONS["login-code-works-twice"], lock) == "harmful"
