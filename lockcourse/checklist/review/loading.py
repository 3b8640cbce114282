"""Reads the causes, locks, symptoms and costs. An unknown field or cause is an error."""

from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path

from lockcourse.checklist.model.loading import read

FOLDER = Path(__file__).parent


@dataclass(frozen=True)
class Cause:
    """One reason why a lock fails: a way to `tell`, and the `fix` with its `code`."""

    id: str
    title: str
    tell: str
    fix: str
    code: str = ""
    syntax: str = ""
    recipe: str = ""


@dataclass(frozen=True)
class Lock:
    """A library's lock.

    Attributes:
        line: the code by which its users recognize it.
        right: what the library already does right.
        causes: those that can affect it, in its own words.
        ranking: the likely causes of a symptom, where they differ from the symptom's own.
        settles: for some of the six questions, the library's `answer` if it has one, and `why`.
        framework: the checklist's name for its framework, if the lock implies one.
    """

    name: str
    line: str
    right: str
    causes: dict[str, Cause]
    ranking: dict[str, list[str]] = field(default_factory=dict)
    settles: dict[str, dict[str, str]] = field(default_factory=dict)
    framework: str = ""


@dataclass(frozen=True)
class Symptom:
    """What people see. questions.toml describes the fields."""

    label: str
    causes: list[str]
    recipes: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Cost:
    """What an overlap costs. questions.toml describes the fields."""

    label: str
    invariant: str
    lock: dict[str, str]
    recipes: list[str] = field(default_factory=list)


@cache
def causes() -> dict[str, Cause]:
    """Every cause, in words that suit any library."""
    return {key: Cause(key, **entry) for key, entry in read(FOLDER / "causes.toml").items()}


@cache
def lock(name: str) -> Lock:
    """Read a lock's file, in which each cause replaces some fields of the general one.

    With `like = "other_lock"`, a cause starts from that lock's version instead.
    """
    table = dict(read(FOLDER / "locks" / f"{name}.toml"))
    syntax, own = table.pop("syntax", ""), {}
    for key, entry in table.pop("causes").items():
        fields = dict(entry)
        like = fields.pop("like", "")
        base = lock(like).causes[key] if like else replace(causes()[key], syntax=syntax)
        own[key] = replace(base, **{name: text.strip() for name, text in fields.items()})
    return Lock(causes=own, **table)


@dataclass(frozen=True)
class Opening:
    """The three questions with which a review starts, and what their choices mean."""

    questions: dict[str, str]
    locks: dict[str, Lock]
    symptoms: dict[str, Symptom]
    costs: dict[str, Cost]
    texts: dict[str, str]


@cache
def opening() -> Opening:
    table = read(FOLDER / "questions.toml")
    return Opening(
        table["questions"],
        {name: lock(name) for name in table["locks"]},
        {key: Symptom(**entry) for key, entry in table["symptoms"].items()},
        {key: Cost(**entry) for key, entry in table["costs"].items()},
        table["texts"],
    )
