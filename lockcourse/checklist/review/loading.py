"""Reads the causes, locks, symptoms, costs and gaps. An unknown field or cause is an error."""

from dataclasses import dataclass, field, replace
from functools import cache
from itertools import chain, zip_longest
from pathlib import Path

from lockcourse.checklist.model.loading import read
from lockcourse.checklist.model.schema import Condition
from lockcourse.checklist.review import listings

FOLDER = Path(__file__).parent
PRIORITIES = ("high", "medium", "low")


@dataclass(frozen=True)
class Cause:
    """One reason why a lock fails. causes.toml describes the fields."""

    id: str
    title: str
    tell: str
    fix: str
    code: str = ""
    syntax: str = ""
    recipe: str = ""
    sign: str = ""
    steps: list[str] = field(default_factory=list)
    is_shared: bool = False  #: whether its code belongs to a pattern, whose tests run it


@dataclass(frozen=True)
class Lock:
    """A library's lock.

    Attributes:
        line: the code by which its users recognize it.
        right: what the library already does right.
        causes: those that can affect it, in its own words.
        ranking: the likely causes of each symptom. Its file has those that differ from the usual.
        settles: for some of the six questions, the library's `answer` if it has one, and `why`.
        framework: the checklist's name for its framework, if the lock implies one.
        job_steps: what some of its fixes also need in a queued job.
    """

    name: str
    line: str
    right: str
    causes: dict[str, Cause]
    ranking: dict[str, list[str]] = field(default_factory=dict)
    settles: dict[str, dict[str, str]] = field(default_factory=dict)
    framework: str = ""
    job_steps: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Symptom:
    """What people see. questions.toml describes the fields."""

    label: str
    causes: list[str]
    recipes: list[str] = field(default_factory=list)
    either: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Cost:
    """What an overlap costs. questions.toml describes the fields."""

    label: str
    invariant: str
    lock: dict[str, str]
    recipes: list[str] = field(default_factory=list)
    more_recipes: list[str] = field(default_factory=list)


@cache
def causes() -> dict[str, Cause]:
    """Every cause, in words that suit any library."""
    return {key: Cause(key, **entry) for key, entry in read(FOLDER / "causes.toml").items()}


@cache
def lock(name: str) -> Lock:
    """Read a lock's file, in which each cause replaces some fields of the general one.

    With `like = "other_lock"`, a cause starts from that lock's version instead. The fixes of
    `in_a_job.causes` could make a queued job fail, so they also get `in_a_job.steps`.

    A cause can take its code and steps from a pattern, or from a recipe's first fix:

        listing = { pattern = "redis_lock", variant = "requeue", framework = "symfony" }
        snippet = { recipe = "same_job_twice_at_once", framework = "laravel" }
    """
    table = dict(read(FOLDER / "locks" / f"{name}.toml"))
    syntax, own = table.pop("syntax", ""), {}
    for key, entry in table.pop("causes").items():
        fields = dict(entry)
        like = fields.pop("like", "")
        base = lock(like).causes[key] if like else replace(causes()[key], syntax=syntax)
        if source := fields.pop("listing", None):
            fields["code"], fields["steps"] = listings.listing(**source)
            fields["is_shared"] = True
        if source := fields.pop("snippet", None):
            fields["code"], fields["steps"] = listings.snippet(**source)
        fields["code"] = fields.get("code", base.code).strip()
        own[key] = replace(base, **fields)
    if in_a_job := table.pop("in_a_job", None):
        table["job_steps"] = in_a_job["steps"]
        for key in in_a_job["causes"]:
            own[key] = replace(own[key], steps=[*own[key].steps, *in_a_job["steps"]])
    table["ranking"] = _ranking(table.get("ranking", {}), own)
    return Lock(causes=own, **table)


def _ranking(given: dict[str, list[str]], own: dict[str, Cause]) -> dict[str, list[str]]:
    """Complete a lock's ranking. A symptom that is `either` of two alternates between theirs."""
    ranking = dict(given)
    for name, symptom in _symptoms().items():
        alternating = chain.from_iterable(zip_longest(*(ranking[one] for one in symptom.either)))
        usual = dict.fromkeys([*symptom.causes, *alternating])
        ranking.setdefault(name, [key for key in usual if key in own])
    return ranking


@cache
def _symptoms() -> dict[str, Symptom]:
    entries = read(FOLDER / "questions.toml")["symptoms"]
    return {key: Symptom(**entry) for key, entry in entries.items()}


@dataclass(frozen=True)
class Opening:
    """The three questions with which a review starts, and what their choices mean."""

    questions: dict[str, str]
    locks: dict[str, Lock]
    symptoms: dict[str, Symptom]
    costs: dict[str, Cost]
    texts: dict[str, str]
    harmless: dict[str, str]
    row_lock: dict[str, str]
    row_lock_check: dict[str, str]


@cache
def opening() -> Opening:
    table = read(FOLDER / "questions.toml")
    return Opening(
        table["questions"],
        {name: lock(name) for name in table["locks"]},
        _symptoms(),
        {key: Cost(**entry) for key, entry in table["costs"].items()},
        table["texts"],
        table["harmless"],
        table["row_lock"],
        table["row_lock_check"],
    )


@cache
def setup_steps() -> dict[str, str]:
    """The steps that a screen shows only once, each with the key of its label in `texts`."""
    jobs = {step: "job_steps" for one in opening().locks.values() for step in one.job_steps}
    clients = read(FOLDER / "questions.toml")["setup"]["client_steps"]
    return jobs | dict.fromkeys(clients, "client_steps")


@dataclass(frozen=True)
class Question:
    """A review question. `choices` maps each value to its label."""

    id: str
    question: str
    choices: dict[str, str]
    find_out: str = ""  #: what to do if you do not know the answer


@dataclass(frozen=True)
class Gap:
    """A weakness of a lock. It is not `confirmed` if it depends on an unknown answer."""

    id: str
    priority: str
    title: str
    risk: str
    fix: str
    pattern: str
    chapter: str
    when: Condition
    confirmed: bool = True
    cause: str = ""  #: the entry of causes.toml that supplies its fix


@dataclass(frozen=True)
class Verdict:
    """Whether the lock protects the work, if every answer in `when` is known."""

    when: Condition
    lock: dict[str, str]


@dataclass(frozen=True)
class Form:
    """The questions, every possible gap, and the text for a review that finds none."""

    questions: list[Question]
    gaps: list[Gap]
    no_gaps: str
    verdicts: list[Verdict]
    search_words: list[str]
    search_names: str = ""


@cache
def form() -> Form:
    """The review form, with its gaps in order of priority."""
    data = read(FOLDER / "gaps.toml")
    for entry in data["gaps"]:
        if "cause" in entry:
            entry["fix"] = causes()[entry["cause"]].fix
    gaps = [Gap(**entry) for entry in data["gaps"]]
    gaps.sort(key=lambda gap: PRIORITIES.index(gap.priority))
    questions = [Question(**entry) for entry in data["questions"]]
    verdicts = [Verdict(**entry) for entry in data["verdicts"]]
    return Form(
        questions, gaps, data["no_gaps"], verdicts, data["search_words"], data["search_names"]
    )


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
