"""The review of an existing lock: `locklab decide --review`."""

from collections.abc import Mapping

from lockcourse.checklist.dialogue.prompts import DONT_KNOW, Command, Prompts
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.model.schema import NO_RECIPE, RECIPE, UNKNOWN
from lockcourse.checklist.review import documents
from lockcourse.checklist.review.gaps import Question, form
from lockcourse.checklist.review.loading import opening
from lockcourse.checklist.review.result import (
    View,
    has_symptom,
    lock_of,
    opening_questions,
    review_view,
    settled,
)
from lockcourse.checklist.view.markdown import brief
from lockcourse.checklist.view.strings import strings
from lockcourse.checklist.view.text import printable
from locklab.engine.model.errors import LabkitError

_FROM_LIBRARY = {"library": "Start from our lock library and what we see instead"}


def review_lock(prompts: Prompts, interactive: bool, description: str = "") -> dict[str, str]:
    """Review a lock. Return the answers with which the checklist continues, if it does.

    A script gets the six questions and nothing else, unless it asks to start from its library.
    """
    answers = _interview(prompts, from_library=interactive)
    if "lock" in answers:
        return show_review(prompts, answers, description)
    prompts.say("\n" + documents.review_text(review_view(answers)))
    return {}


def show_review(
    prompts: Prompts, answers: Mapping[str, str], description: str = ""
) -> dict[str, str]:
    """Show a review's result and its menu. Return what `review_lock` does."""
    view = review_view(answers)
    prompts.say("\n" + documents.review_text(view))
    while (choice := _next_action(prompts, view)) not in ("q", "b"):
        if choice == "other":
            prompts.say("\n" + documents.section_text(view, "other"))
        elif choice == "copy":
            prompts.say("\n" + brief(printable(description), [documents.review_markdown(view)]))
        elif choice == "s":
            _save(prompts, answers)
        else:
            framework = lock_of(answers).framework
            return {RECIPE: choice} | ({"stack_framework": framework} if framework else {})
    return review_lock(prompts, True, description) if choice == "b" else {}


def _interview(prompts: Prompts, from_library: bool) -> dict[str, str]:
    """Ask the questions. `s` gives the result early."""
    first = opening_questions() if from_library else []
    answers: dict[str, str] = {}
    while True:
        questions = first if has_symptom(answers) else first + form().questions
        if len(answers) == len(questions):
            return answers
        question = questions[len(answers)]
        try:
            answer = _ask(prompts, question, answers)
        except Command as command:
            if str(command) == "s":
                return answers
            if str(command) == "q" or not answers:
                raise
            answers.popitem()
        else:
            if answer in _FROM_LIBRARY:
                return _interview(prompts, from_library=True)
            answers[question.id] = answer


def _ask(prompts: Prompts, question: Question, answers: Mapping[str, str]) -> str:
    if question.id in opening().questions:
        return prompts.choose(question.question, question.choices)
    why = lock_of(answers).settles.get(question.id, {}).get("why", "")
    options = question.choices | DONT_KNOW | ({} if answers else _FROM_LIBRARY)
    default = settled(answers).get(question.id, UNKNOWN)
    if default != UNKNOWN:
        options[default] += " (filled in for you: press Enter)"
    return prompts.choose(f"{question.question} {why}".strip(), options, default=default)


def _next_action(prompts: Prompts, view: View) -> str:
    texts = opening().texts
    options = {"q": "Finish", "s": "Save the review", "copy": strings()["brief"]["label"]}
    if "other" in view["sections"]:
        options["other"] = "Show the other causes"
    of_causes = [one["recipe"] for one in view["sections"].get("likely", []) if one["recipe"]]
    recipes = {key: catalogue().recipes[key].symptom for key in view["recipes"] + of_causes}
    recipes[NO_RECIPE] = texts["another"]
    headings = {next(iter(recipes)): f"{texts['design']}:"}
    try:
        return prompts.choose("What next?", options | recipes, headings=headings)
    except Command as command:
        return str(command)
    except EOFError:  # The review itself is finished.
        return "q"


def _save(prompts: Prompts, answers: Mapping[str, str]) -> None:
    name = prompts.line("File name [lock-review]: ") or "lock-review"
    try:
        files = documents.saved_review(answers).save(name)
    except LabkitError as error:
        prompts.say(str(error))
    else:
        prompts.say(f"Saved {', '.join(map(str, files))}.")
