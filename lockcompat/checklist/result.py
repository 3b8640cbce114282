"""The released Decision: Advice with the design IDs and question keys of models 2 and 3."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from types import MappingProxyType
from typing import Self

from lockcompat.checklist import questions
from lockcompat.checklist.explanation import Explanation
from lockcompat.checklist.identifiers import listed_ids, matching, tables
from lockcompat.checklist.parameters import Parameter, parameters
from lockcourse.checklist.advice import Advice
from lockcourse.checklist.evidence import Evidence, gather
from lockcourse.checklist.migration import migrate
from lockcourse.checklist.migration.numbers import mean_ms
from lockcourse.checklist.migration.vocabulary import check
from lockcourse.checklist.model import MODEL_VERSION, UNKNOWN, Recommendation, catalogue, recommend
from lockcourse.checklist.model.schema import Answers, Use
from lockcourse.checklist.model.selection import candidates, established
from lockcourse.checklist.view.document import History, stored_rule
from lockcourse.checklist.view.result import View, record_fields
from lockcourse.checklist.view.strings import design_id, strings
from locklab.engine.model.errors import LabkitError


@dataclass(frozen=True)
class Change:
    """One answer that would change the result."""

    key: str
    value: str
    design: str
    rule: str
    mode: str = ""


@dataclass(frozen=True)
class Check:
    """An assumption to confirm. Denying it sets `key` to `value`."""

    id: str
    when: str
    key: str = ""
    value: str = ""


@dataclass(frozen=True)
class Design:
    """A design's IDs and complexity rank."""

    id: str
    short: str
    rank: int
    worst: str
    tests: tuple[str, ...]
    metrics: tuple[str, ...]


def control_state(answers: Answers, name: str) -> str:
    """Return "exists", "planned" or ""."""
    if name in answers.get("controls", ()):
        return "exists"
    return "planned" if name in answers.get("controls_planned", ()) else ""


@dataclass(frozen=True, repr=False)
class Decision(Advice):
    """A recommendation. Print it for the one-screen result; see `Advice` for its parts."""

    answers: Answers
    used: questions.Used
    design: str
    mode: str
    rule: str
    warnings: tuple[str, ...]
    blockers: tuple[str, ...]
    contradictions: Mapping[str, tuple[str, ...]]
    controls: Mapping[str, str]
    facts: Mapping[str, int]
    lang: str = "en"
    model: int = MODEL_VERSION
    history: History = ()
    override: Recommendation | None = None

    @classmethod
    def of(cls, answers: Answers, *, lang: str = "en", history: History = ()) -> Self:
        """Evaluate answers. `history` holds the earlier records of this decision."""
        if lang != "en":
            raise LabkitError(f"The checklist is not available in {lang!r}. Use 'en'.")
        result = recommend(migrate(answers).answers)
        return cls._build(check(answers)[0], result, history)

    @classmethod
    def _build(cls, answers: Answers, result: Recommendation, history: History) -> Self:
        ids, used = record_fields(result), questions.used(answers, result.facts)
        controls = {
            name: control_state(answers, name) or "missing"
            for name in listed_ids("controls", result.variant, answers)
        }
        load = answers.get("arrivals_per_s", 0) * (mean_ms(answers) or 0) / 1000
        state = {
            "saturated": "yes" if load >= 0.8 else "no",
            "missing_control": "yes" if set(controls.values()) - {"exists"} else "no",
        }
        warnings = [
            one
            for one in matching("warnings", result.variant, {**answers, **state})
            if questions.is_released(answers) or "saturated" in one["when"]
        ]
        blockers = tuple(one["id"] for one in warnings if one["level"] == "block")
        return cls(
            answers=MappingProxyType(answers),
            used=used,
            design=ids["design"],
            mode=ids["mode"],
            rule=stored_rule(answers, history) or ids["rule"],
            warnings=result.unmet_needs + tuple(one["id"] for one in warnings),
            blockers=result.unmet_needs + blockers,
            contradictions={f"measured_{key}": (key,) for key in used.computed},
            controls=controls,
            facts={
                f"{key}={value}": int(used.values[key] == value)
                for key, values in questions.choices(answers).items()
                for value in values
            },
            history=tuple(history),
            override=result,
        )

    def __repr__(self) -> str:
        return f"<Decision {self.design}{self.mode and ' ' + self.mode}, rule {self.rule}>"

    @cached_property
    def evidence(self) -> Evidence:
        """The bug and its fix, run through the model checker on first use."""
        return gather(self)

    @cached_property
    def recommendation(self) -> Recommendation:
        return self.override or super().recommendation

    @cached_property
    def explanation(self) -> Explanation:
        return Explanation(self)

    @property
    def variant(self) -> str:
        return self.recommendation.variant

    @property
    def card(self) -> Design:
        use = self.closest_use(self.design)
        short, rank = self.design[:3], use.rank if use else 0
        entry = tables()["designs"][short]
        tests, metrics = tuple(entry["tests"]), tuple(entry["metrics"])
        return Design(self.design, short, rank, entry["worst"], tests, metrics)

    @property
    def open_question(self) -> str:
        """The next unanswered question in the caller's vocabulary, or "". None is asked twice."""
        if not questions.is_released(self.answers):
            return next((fact.id for fact in self.questions), "")
        keys = [questions.released_keys().get(key, "") for key in self.open_questions]
        if self.answers.get("shape") == "other":
            keys.insert(0, "near")
        return next(
            (key for key in keys if key in self.used.unknown and key not in self.answers), ""
        )

    @property
    def next_question(self) -> str:
        return self.open_question

    @cached_property
    def outcomes(self) -> tuple[tuple[str, str], ...]:
        """The designs and modes that the open questions leave possible."""
        answers, variants = self.migrated, {self.variant}
        known = established({key: value for key, value in answers.items() if value != UNKNOWN})
        for use in () if self.certain else candidates("main", known, answers):
            variants.add(use.variant)
            if use.when.keys() <= known.keys():
                break
        return tuple((variant[:3], variant[4:]) for variant in sorted(variants))

    @property
    def possible(self) -> tuple[str, ...]:
        return tuple(sorted({design_id(short) for short, _ in self.outcomes}))

    @cached_property
    def _neighbors(self) -> list[tuple[Change, bool]]:
        """The result of each single different answer, and whether it differs in any way."""
        found, current = [], record_fields(self.recommendation)
        for key, values in questions.choices(self.answers).items():
            for value in values:
                ids = record_fields(recommend(migrate({**self.answers, key: value}).answers))
                change = Change(key, value, ids["design"], ids["rule"], ids["mode"])
                found.append((change, ids != current))
        return found

    @property
    def what_if(self) -> tuple[Change, ...]:
        return tuple(change for change, _ in self._neighbors if change.design != self.design)

    @property
    def reachable(self) -> tuple[Change, ...]:
        """The changes of design or mode that keep the problem and the place of the data."""
        return tuple(
            change
            for change, _ in self._neighbors
            if (change.design, change.mode) != (self.design, self.mode)
            and change.key not in ("shape", "scope", "family", "problem", "writes")
        )

    @property
    def ways_out(self) -> tuple[Change, ...]:
        changes = self.reachable if self.variant == "D14" else ()
        return tuple(change for change in changes if change.rule in catalogue().patterns)

    @property
    def relevance(self) -> Mapping[str, str]:
        """Question -> whether it can change the "design", only "details", or "nothing"."""
        found = dict.fromkeys(self.used.values, "nothing")
        found |= {change.key: "details" for change, differs in self._neighbors if differs}
        keys = [change.key for change in (*self.what_if, *self.reachable)]
        return found | dict.fromkeys(filter(None, [*keys, self.open_question]), "design")

    @property
    def check(self) -> Check | None:
        """The first assumption that has been neither confirmed nor denied."""
        for one in self.recommendation.preconditions:
            fact = catalogue().facts[one.fact]
            assumed = one.fact not in self.migrated and one.fact not in questions.released_keys()
            if assumed and fact.typical == "yes":
                return Check(one.fact, f"design={self.design[:3]}", one.fact, "no")
        return None

    @property
    def needs_no_lock(self) -> bool:
        return self.design.startswith("D26")

    @property
    def untried(self) -> bool:
        return bool(self.pattern) and self.variant not in self.answers.get("would_help", ())

    @property
    def nearest(self) -> Self | None:
        """If the user has ruled out every pattern, the one that fitted best."""
        ruled_out = {"would_not_help", "rejected_patterns"} & self.answers.keys()
        if self.pattern or not ruled_out:
            return None
        return self.of({key: value for key, value in self.answers.items() if key not in ruled_out})

    @property
    def to_build(self) -> tuple[str, ...]:
        return tuple(name for name, state in self.controls.items() if state != "exists")

    @property
    def parameters(self) -> tuple[Parameter, ...]:
        return parameters(self.recommendation, self.answers)

    @property
    def tests(self) -> tuple[str, ...]:
        return self._applicable(self.card.tests)

    @property
    def metrics(self) -> tuple[str, ...]:
        return self._applicable(self.card.metrics)

    def _applicable(self, ids: tuple[str, ...]) -> tuple[str, ...]:
        omitted = listed_ids("omitted", self.variant, self.answers)
        return tuple(name for name in ids if name not in omitted)

    @property
    def record_fields(self) -> dict[str, list[str]]:
        """The fields of a record's result that track controls, for released answers only."""
        if not questions.is_released(self.answers):
            return {}
        return {"blockers": list(self.blockers), "to_build": list(self.to_build)}

    @property
    def stored_result(self) -> View:
        return super().stored_result | self.record_fields | {"answers_used": dict(self.used.values)}

    def chosen_instead(self, design: str) -> str:
        if not design or (other := self.instead(design)) is self:
            return ""
        return (
            f"\n## Chosen instead\n\nRecommended: {self.title}.\n\n"
            f"Chosen: {other.title}. {self.explanation.why_not[other.design]}\n\n"
            f"With it, these risks remain: {other.explanation.not_ensured}\n"
        )

    def changed_controls(self, stored: Answers) -> list[str]:
        """The controls that were ticked or unticked after this result was stored."""
        before = stored.get("to_build")
        if not self.record_fields or not isinstance(before, list):
            return []
        if "pattern" in stored and not before:  # The browser page does not track controls.
            return []
        return [name for name in self.controls if (name in before) != (name in self.to_build)]

    @property
    def alternatives(self) -> tuple[str, ...]:
        """The other designs whose preconditions hold, simplest first."""
        uses = candidates("main", self.recommendation.facts, self.migrated)
        designs = dict.fromkeys(design_id(use.variant[:3]) for use in uses)
        return tuple(design for design in designs if design != self.design)

    @property
    def components(self) -> tuple[str, ...]:
        parts = self.view["parts"]
        needed = {
            "database": any(part["database"] for part in parts),
            "redis": any("redis" in part["code"]["source"].lower() for part in parts),
            "receiver": self.pattern in ("conditional_write", "idempotency_key"),
            "queue": self.mode == "BROKER",
            "worker": self.design[:3] in ("D08", "D12"),
            "consensus": self.design[:3] == "D13",
            "people": self.mode in ("LOOKUP", "AT_MOST_ONCE"),
        }
        return tuple(name for name in needed if needed[name])

    def cost(self, design: str = "") -> tuple[int, int]:
        """The number of additional components to operate, and the complexity rank."""
        other = self.instead(design or self.design)
        present = {"database"} if "database" in self.recommendation.facts["writes"] else set()
        return len(set(other.components) - present), other.card.rank

    @property
    def why_not(self) -> dict[str, str]:
        """Design -> the fact that rules it out, or "earlier_rule" if it was only ranked lower."""
        found = {}
        for design in map(design_id, strings()["designs"]):
            if design != self.design:
                use = self.closest_use(design)
                found[design] = next(iter(self._violated(use) if use else ()), "earlier_rule")
        return found

    def _violated(self, use: Use) -> list[str]:
        facts = self.recommendation.facts
        return [key for key, allowed in use.when.items() if facts[key] not in allowed]

    def closest_use(self, design: str) -> Use | None:
        """The use of a design with the fewest preconditions that do not hold."""
        uses = (use for use in catalogue().uses["main"] if use.variant[:3] == design[:3])
        return min(uses, key=lambda use: len(self._violated(use)), default=None)

    def instead(self, design: str) -> Self:
        """The same answers with another design, whether or not its preconditions hold."""
        if design_id(design[:3]) == self.design:
            return self
        result = Recommendation(None, design[:3], self.recommendation.facts, (), False)
        if use := self.closest_use(design):
            loser = "requeue" if use.loser == "configurable" else use.loser
            result = replace(result, pattern=use.pattern, variant=use.variant, loser=loser)
        else:
            refusals = [one for one in catalogue().refusals if one.variant == design[:3]]
            result = replace(result, refusal=refusals[-1])
        return self._build(dict(self.answers), result, ())
