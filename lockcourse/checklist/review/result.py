"""The result of a review, as data that the page and the terminal only display.

With a symptom, it lists that symptom's causes. Without one, it lists the gaps that the six
questions reveal. web/logic/review.js is a port of this module.
"""

from collections.abc import Mapping
from dataclasses import asdict
from typing import Any

from lockcourse.checklist.model.schema import UNKNOWN
from lockcourse.checklist.review.gaps import PRIORITIES, Gap, Question, form, review, verdict
from lockcourse.checklist.review.loading import Cause, Lock, opening
from lockcourse.checklist.view.lock_verdict import lock_verdict
from locklab.engine.model.errors import LabkitError

View = dict[str, Any]
NO_SYMPTOM, ANY_LOCK = "none", "other"
LIKELY_CAUSES = 4
RECORD_HEADER = {"format": "lock lab review", "model": 1}


def opening_questions() -> list[Question]:
    """Which lock people use, what they see, and what an overlap costs."""
    model = opening()
    choices = {
        "lock": {
            key: f"{lock.name}: `{lock.line}`" if lock.line else lock.name
            for key, lock in model.locks.items()
        },
        "symptom": {key: symptom.label for key, symptom in model.symptoms.items()},
        "cost": {key: cost.label for key, cost in model.costs.items()},
    }
    return [Question(key, text, choices[key]) for key, text in model.questions.items()]


def lock_of(answers: Mapping[str, str]) -> Lock:
    return opening().locks[answers.get("lock", ANY_LOCK)]


def has_symptom(answers: Mapping[str, str]) -> bool:
    return answers.get("symptom", NO_SYMPTOM) != NO_SYMPTOM


def settled(answers: Mapping[str, str]) -> dict[str, str]:
    """The answers to the six questions that follow from the cost and the library."""
    notes = lock_of(answers).settles
    known = {key: note["answer"] for key, note in notes.items() if "answer" in note}
    if answers.get("cost", UNKNOWN) != UNKNOWN:
        known["invariant"] = opening().costs[answers["cost"]].invariant
    return known


def review_view(answers: Mapping[str, str]) -> View:
    """The verdict, the `sections` of findings, and the `recipes` to continue with."""
    model, lock, questions = opening(), lock_of(answers), opening_questions()
    if has_symptom(answers):
        cost = model.costs[answers.get("cost", UNKNOWN)]
        judged, recipes = lock_verdict(cost.lock), cost.recipes
        sections = _causes(lock, answers["symptom"])
    else:
        questions += form().questions
        answers = {**settled(answers), **answers}
        six = {one.id: answers.get(one.id, UNKNOWN) for one in form().questions}
        judged, sections = verdict(six), _gaps(lock, six)
        is_enough = judged["verdict"] != "not_enough"
        recipes = [] if is_enough else model.costs[six["invariant"]].recipes
    return {
        "lock": judged,
        "right": lock.right if "lock" in answers else "",
        "sections": {key: findings for key, findings in sections.items() if findings},
        "recipes": recipes,
        "answers": [
            [one.question, one.choices[answers[one.id]]]
            for one in questions
            if answers.get(one.id) in one.choices
        ],
    }


def review_record(answers: Mapping[str, str]) -> View:
    """What a saved review holds: its answers, and enough to notice that the result has changed."""
    view = review_view(answers)
    shown = (findings for key, findings in view["sections"].items() if key != "other")
    findings = [finding["id"] for section in shown for finding in section]
    result = {"verdict": view["lock"]["verdict"], "findings": findings}
    return {**RECORD_HEADER, "answers": dict(answers), "result": result}


def check_review(record: View) -> None:
    """Raise a `LabkitError` if a saved review is damaged, or comes from a newer release."""
    advice = "Update Lock Lab, or restore the file from version control."
    if record.get("model") != RECORD_HEADER["model"] or not isinstance(record.get("answers"), dict):
        raise LabkitError(f'This review needs "model": 1 and an "answers" object. {advice}')
    choices = {one.id: [*one.choices] for one in opening_questions()}
    choices |= {one.id: [*one.choices, UNKNOWN] for one in form().questions}
    for key, value in record["answers"].items():
        if value not in choices.get(key, []):
            raise LabkitError(f"This review has an unknown answer to {key!r:.40}. {advice}")


def review_data() -> View:
    """Everything that the page needs for a review."""
    return {
        **asdict(opening()),
        **asdict(form()),
        "opening": [asdict(question) for question in opening_questions()],
        "priorities": PRIORITIES,
        "likely_causes": LIKELY_CAUSES,
        "record": RECORD_HEADER,
    }


def _causes(lock: Lock, symptom: str) -> dict[str, list[View]]:
    ranking = lock.ranking.get(symptom, opening().symptoms[symptom].causes)
    ranked = [key for key in ranking if key in lock.causes]
    findings = [asdict(lock.causes[key]) for key in dict.fromkeys([*ranked, *lock.causes])]
    likely = min(LIKELY_CAUSES, len(ranked))
    return {"likely": findings[:likely], "other": findings[likely:]}


def _gaps(lock: Lock, answers: Mapping[str, str]) -> dict[str, list[View]]:
    """A confirmed gap gets a fix. A possible one only makes its unknown answers worth finding."""
    gaps = review(answers)
    open_questions = {key for gap in gaps for key in gap.when if answers[key] == UNKNOWN}
    return {
        "gaps": [_gap(gap, lock.causes.get(gap.cause)) for gap in gaps if gap.confirmed],
        "unknown": [
            {"id": one.id, "title": one.question, "tell": _how_to_find_out(one, lock)}
            for one in form().questions
            if one.id in open_questions
        ],
    }


def _gap(gap: Gap, cause: Cause | None) -> View:
    own_fix = {"fix": cause.fix, "code": cause.code, "syntax": cause.syntax} if cause else {}
    return asdict(gap) | own_fix


def _how_to_find_out(question: Question, lock: Lock) -> str:
    return f"{lock.settles.get(question.id, {}).get('why', '')} {question.find_out}".strip()
