"""A pattern's conditions and complete code without prompts: `locklab decide PATTERN --framework`.

The interview shows only the steps that follow from the user's answers. Here only the stack is
known, so a step that depends on another answer is printed with its condition.
"""

import difflib
import re
from collections.abc import Collection, Iterable, Iterator

from lockcourse.checklist.code.rendering import Code
from lockcourse.checklist.code.texts import Conditional, Loser, load_text
from lockcourse.checklist.mechanisms import pattern_groups
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.model.schema import RECIPE, Fix, Use
from lockcourse.checklist.model.selection import Values, possible
from lockcourse.checklist.view.result import View, pattern_view, with_shared_steps
from lockcourse.checklist.view.strings import strings
from lockcourse.checklist.view.text import code_text, pattern_text, wrapped
from locklab.engine.model.errors import LabkitError

_STATED_ELSEWHERE = ("problem", "stack_framework", "stack_database")
_LIST_HINT = "To list the patterns, give only --framework and --database."


def printout(pattern: str, framework: str | None, database: str | None, mode: str | None) -> str:
    """Return everything about a pattern or variant, or list the patterns if `pattern` is empty.

    Raises:
        LabkitError: a value is missing or unknown, or the pattern does not suit the stack.
    """
    model = catalogue()
    stack = {
        f"stack_{name}": _option(name, value, model.facts[f"stack_{name}"].choices)
        for name, value in (("framework", framework), ("database", database))
    }
    if not pattern:
        if mode is not None:
            raise LabkitError(f"--mode needs a pattern. {_LIST_HINT}")
        return "\n".join(_index(stack))
    key = re.sub("[- ]", "_", pattern.lower())
    if key not in model.patterns_and_variants:
        suggestion = _suggestion(key, model.patterns_and_variants)
        raise LabkitError(f"there is no pattern {pattern!r}.{suggestion} {_LIST_HINT}")
    if not _uses(key, stack):
        raise LabkitError(
            f"{key} does not suit --framework {framework} --database {database}. {_LIST_HINT}"
        )
    modes = _modes(key)
    default = next(iter(modes))
    mode = _option("mode", default if mode is None else mode, modes)
    return _pattern(key, stack, mode if _has_code(modes[mode], stack) else default)


def _option(name: str, value: str | None, choices: Collection[str]) -> str:
    listed = f"Choose from: {', '.join(choices)}."
    if value is None:
        raise LabkitError(f"add --{name}, because the code depends on it. {listed}")
    if value.lower() not in choices:
        raise LabkitError(f"--{name} cannot be {value!r}.{_suggestion(value, choices)} {listed}")
    return value.lower()


def _suggestion(value: str, choices: Iterable[str]) -> str:
    matches = difflib.get_close_matches(value.lower(), list(choices), n=1, cutoff=0.75)
    return f" Did you mean {matches[0]}?" if matches else ""


def _index(stack: Values) -> Iterator[str]:
    model = catalogue()
    yield "To print a pattern, add its ID to this command."
    for group in pattern_groups():
        entries = [
            wrapped(f" - {one.id}: {one.name}")
            for key in group.patterns
            for one in (model.patterns[key], *model.variants_of(key))
            if _uses(one.id, stack)
        ]
        if entries:
            yield from ("", wrapped(f"{group.title}. {group.summary}"), *entries)


def _uses(key: str, stack: Values) -> list[Use]:
    """The sets of preconditions under which the checklist recommends this code on this stack."""
    uses = (use for role in catalogue().uses.values() for use in role)
    return [use for use in uses if use.code == key and possible(use.when, stack)]


def _modes(key: str) -> dict[str, Loser]:
    """The forms of a listing by name, the default first."""
    modes: dict[str, Loser] = {}
    for loser in reversed(load_text(key).losers):
        modes.setdefault(loser.variant or "default", loser)
    return modes


def _has_code(loser: Loser, stack: Values) -> bool:
    """Whether the framework's listing has this mode."""
    frameworks = loser.when.get("framework")
    return not frameworks or stack["stack_framework"] in frameworks


def _pattern(key: str, stack: Values, mode: str) -> str:
    part = _part(key, stack, _modes(key)[mode])
    if stack["stack_database"] == "none" and Code(**part["code"]).schema:
        modes = f" Its modes are: {', '.join(_modes(key))}." if len(_modes(key)) > 1 else ""
        raise LabkitError(f"this code for {key} needs a database.{modes}")
    blocks = [
        "This advice applies only if your case meets the preconditions that follow it.",
        pattern_text(part | {"key_lines": [], "transaction": "", "caveat": ""}),
        _preconditions(_uses(key, stack)),
        _section("Risks that need a second pattern", _companions(key, stack)),
        _section("Other code for this pattern", _alternatives(key, stack, mode)),
        code_text(part),
        part["code"]["commands"] if stack["stack_framework"] == "other" else "",
    ]
    return "\n\n".join(block.rstrip() for block in blocks if block)


def _part(key: str, stack: Values, loser: Loser) -> View:
    text = load_text(key)
    known = stack | {name.removeprefix("stack_"): value for name, value in stack.items()}
    known["variant"] = loser.variant
    if any("loser" in one.when for one in text.losers):
        known["loser"] = loser.when.get("loser", [loser.variant])[0]
    selecting = {fact: values[0] for fact, values in loser.when.items()}
    summary, verify = loser.summary or text.summary, _recipes_test(key, loser)
    fix = Fix({}, "", summary, "", code=key, variant=loser.variant, verify=verify)
    part = pattern_view(key, known | selecting, fix=fix)
    known |= {fact: value for fact, value in selecting.items() if len(loser.when[fact]) == 1}
    part["steps"] = list(_with_conditions(text.steps, known))
    part["notes"] = list(_with_conditions(text.notes, known))
    return with_shared_steps(part, stack)


def _recipes_test(key: str, loser: Loser) -> str:
    """How to verify a mode that exists for one recipe, if the pattern's own test does not fit."""
    recipes = (catalogue().recipes[name] for name in loser.when.get(RECIPE, ()))
    return next((fix.verify for one in recipes for fix in one.fixes if fix.code == key), "")


def _with_conditions(texts: Iterable[Conditional], known: Values) -> Iterator[str]:
    for one in texts:
        when = {fact: list(values) for fact, values in one.when.items()}
        if possible(when, known) and known.get(RECIPE) not in one.except_in:
            conditions = [_answers(fact, when[fact]) for fact in when if fact not in known]
            yield f"{one.text} (When: {'; and '.join(conditions)}.)" if conditions else one.text


def _answers(fact: str, values: Collection[str]) -> str:
    """Quote the answers of the interview that these values stand for."""
    if fact == "loser":
        return f"the losing worker is to {' or '.join(values).replace('_', ' ')}"
    choices = catalogue().answerable[fact].choices
    return " or ".join(
        f'"{one.label.rstrip(".")}"' for key, one in choices.items() if key in values
    )


def _preconditions(uses: list[Use]) -> str:
    """What all uses require, and what each problem adds. Every combination would fill pages."""
    shared, problems = _required(uses), []
    for key, problem in catalogue().facts["problem"].choices.items():
        if solving := [use for use in uses if key in use.when.get("problem", ())]:
            more = "; and ".join(one for one in _required(solving) if one not in shared)
            problems.append(f"{problem.label}. (When: {more}.)" if more else f"{problem.label}.")
    sections = [
        _section("Preconditions", shared),
        _section("Problems that it can solve", problems),
        "Your case may have further preconditions. `locklab decide` alone asks about them.",
    ]
    return "\n".join(filter(None, sections))


def _required(uses: list[Use]) -> list[str]:
    """The answers without which none of the uses applies."""
    required = []
    for key, fact in catalogue().facts.items():
        values = {value for use in uses for value in use.when.get(key, fact.choices)}
        if values != set(fact.choices) and key not in _STATED_ELSEWHERE:
            required.append(_answers(key, values))
    return required


def _companions(key: str, stack: Values) -> Iterator[str]:
    model = catalogue()
    for need in model.patterns_and_variants[key].needs:
        codes = dict.fromkeys(use.code for use in model.uses[need] if possible(use.when, stack))
        yield strings()["unasked_needs"][need] + (f" See {', '.join(codes)}." if codes else "")


def _alternatives(key: str, stack: Values, shown: str) -> Iterator[str]:
    model = catalogue()
    for mode, loser in _modes(key).items():
        if mode != shown and _has_code(loser, stack):
            yield f"--mode {mode}: {loser.purpose or loser.text}"
    yield from (f"{one.id}: {one.name}" for one in model.variants_of(key) if _uses(one.id, stack))


def _section(title: str, sentences: Iterable[str]) -> str:
    lines = [wrapped(f" - {sentence}") for sentence in sentences]
    return "\n".join([f"{title}:", *lines]) if lines else ""
