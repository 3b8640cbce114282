"""Matches answers against preconditions."""

from collections.abc import Iterator

from lockcourse.checklist.model.loading import catalogue
from lockcourse.checklist.model.schema import REJECTED, UNKNOWN, Answers, Condition, Use

Values = dict[str, str]


def established(answers: Answers) -> Values:
    """The facts that need no further question. "I don't know" becomes the cautious value."""
    values = {}
    for key, fact in catalogue().facts.items():
        if key in answers:
            values[key] = fact.cautious if answers[key] == UNKNOWN else answers[key]
        elif fact.kind == "assumption":
            values[key] = fact.typical
    return values


def completed(answers: Answers) -> Values:
    """A value for every fact, with typical values for unanswered questions."""
    model = catalogue()
    values = {key: fact.typical for key, fact in model.facts.items()}
    if answers.get("family") in model.families:
        values["problem"] = model.families[answers["family"]][0]
    return values | established(answers)


def possible(condition: Condition, values: Values) -> bool:
    """Whether no value contradicts the condition. With complete values, whether it holds."""
    for key, allowed in condition.items():
        if key in values and values[key] not in allowed:
            return False
    return True


def candidates(role: str, values: Values, answers: Answers) -> Iterator[Use]:
    """The uses that have not been ruled out, simplest first."""
    rejected = answers.get(REJECTED, ())
    for use in catalogue().uses[role]:
        if use.pattern not in rejected and possible(use.when, values):
            yield use


def undecided(values: Values, answers: Answers, role: str = "main") -> Iterator[str]:
    """The missing facts on which the result depends, those of the simplest candidate first."""
    model = catalogue()
    seen = set()
    for use in candidates(role, values, answers):
        missing = _missing(use.when, values)
        yield from missing
        if role == "main" and (use.pattern, use.loser) not in seen:
            seen.add((use.pattern, use.loser))
            for need, condition in model.patterns[use.pattern].needs.items():
                if possible(condition, values):
                    yield from _missing(condition, values)
                    yield from undecided(values, answers, need)
            for loser in model.losers:
                if use.loser == "configurable" and possible(loser.when, values):
                    yield from _missing(loser.when, values)
        if not missing:
            return


def _missing(condition: Condition, values: Values) -> list[str]:
    return [key for key in condition if key not in values]
