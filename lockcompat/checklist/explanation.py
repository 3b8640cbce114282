"""Decision.explanation: the texts of the result under their released names."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from lockcompat.checklist.identifiers import tables
from lockcompat.checklist.parameters import Parameter
from lockcompat.checklist.questions import question, released_keys
from lockcourse.checklist.evidence import Sentence
from lockcourse.checklist.model import catalogue
from lockcourse.checklist.view.strings import design_name

if TYPE_CHECKING:
    from lockcompat.checklist.result import Change, Decision

#: Failure -> words that mark the guarantees and limits which concern it.
FAILURES = {
    "crash": ("crash",),
    "pause": ("pause", "stall", "expire"),
    "redis_down": ("redis",),
    "reply_lost": ("timeout", "reply"),
    "failover": ("failover", "replica"),
    "stale_release": ("release", "stale"),
    "duplicate": ("retry", "repeat", "duplicate", "twice"),
}


@dataclass(frozen=True)
class Finding:
    """A warning, its severity and the facts that it concerns."""

    id: str
    level: str
    sentence: Sentence
    about: tuple[str, ...]


class Explanation:
    """A decision in words."""

    def __init__(self, decision: Decision) -> None:
        self.decision = decision
        view = decision.view
        self.name: str = view["title"]
        self.why = Sentence(self._text("why"))
        self.ensures = Sentence(self._text("guarantees"))
        self.not_ensured = Sentence(self._text("limits"))
        self.worst = self._sentences("limits")[0]
        self.then = self.policy = self._text("loser")
        self.companions = tuple(map(Sentence, [*self._sentences("summary")[1:], *view["notes"]]))
        self.tests = tuple(part["test"] for part in view["parts"])
        self.metrics = tuple(metric for part in view["parts"] for metric in part["metrics"])
        self.counted = " ".join(one["text"] for one in view["open_questions"])
        self.people_differ = tuple(one["text"] for one in view["assumptions"])
        self.never: str = view["refusal"]
        self.other_choice = tuple(map(self.design, decision.alternatives))
        self.cheapest = self.instead = next(iter(self.other_choice), "No other design fits.")
        self.cost = (f"Components to operate: {', '.join(decision.components) or 'none'}",)
        self.to_build = ", ".join(decision.to_build).replace("_", " ")
        self.controls = tuple(
            (name, state, f"{name.replace('_', ' ')}: {state}")
            for name, state in decision.controls.items()
        )
        self.contradictions = tuple(
            (keys, f"Your measurements override the answer to {keys[0]}.")
            for keys in decision.contradictions.values()
        )

    def _sentences(self, field: str) -> list[str]:
        found: list[str] = []
        for part in self.decision.view["parts"]:
            found += part[field] if isinstance(part[field], list) else [part[field]]
        return found or [self.decision.view["refusal"]]

    def _text(self, field: str) -> str:
        return " ".join(self._sentences(field))

    @property
    def failures(self) -> dict[str, Sentence]:
        stated = [*self._sentences("guarantees"), *self._sentences("limits")]
        return {
            failure: Sentence(
                " ".join(text for text in stated if any(word in text.lower() for word in words))
                or "The pattern states no guarantee for this failure."
            )
            for failure, words in FAILURES.items()
        }

    @property
    def findings(self) -> tuple[Finding, ...]:
        decision = self.decision
        needs = catalogue().patterns[decision.pattern].needs if decision.pattern else {}
        pairs = zip(decision.recommendation.unmet_needs, decision.view["warnings"], strict=True)
        found = [Finding(key, "block", Sentence(text), tuple(needs[key])) for key, text in pairs]
        found += [
            Finding(one["id"], one["level"], Sentence(one["text"]), tuple(one["about"]))
            for one in tables()["warnings"]
            if one["id"] in decision.warnings
        ]
        return tuple(sorted(found, key=lambda finding: finding.level != "block"))

    @property
    def why_not(self) -> dict[str, str]:
        facts, values = catalogue().facts, self.decision.recommendation.facts
        return {
            design: f"Ruled out by this answer: {facts[key].choices[values[key]].label}."
            if key in facts
            else "The recommendation fits these answers better."
            for design, key in self.decision.why_not.items()
        }

    @property
    def changes(self) -> tuple[str, ...]:
        return tuple(map(self.change, self.decision.ways_out or self.decision.reachable))

    @property
    def next_question(self) -> str:
        key = self.decision.next_question or next(iter(self.decision.open_questions), "")
        return self.ask(key) if key else "No open question would change the result."

    @property
    def check(self) -> str:
        check = self.decision.check
        return self.ask(check.key) if check else ""

    @property
    def answers(self) -> dict[str, str]:
        return {
            "What goes wrong?": self.decision.view["problem"],
            "What prevents it?": self._text("summary"),
            "What is guaranteed?": self.ensures.text,
            "What can still go wrong?": self.not_ensured.text,
            "What does the losing worker do?": self.policy,
            "How do you test it?": self._text("test"),
        }

    def change(self, change: Change, *, design: bool = True) -> str:
        answer = f"{self.ask(change.key)} {change.key}={change.value}"
        pattern = catalogue().patterns.get(change.rule)
        name = f"{change.design[:3]} {pattern.name}" if pattern else self.design(change.design)
        return f"{answer} -> {name}" if design else answer

    def design(self, id: str) -> str:
        return f"{id[:3]} {design_name(id)}"

    def variant(self, id: str, mode: str) -> str:
        return f"{self.design(id)} ({mode})" if mode else self.design(id)

    def ask(self, key: str) -> str:
        return question(key)

    def words(self, key: str) -> str:
        facts = catalogue().facts.values()
        return next((one.help for one in facts if key in (one.id, released_keys().get(one.id))), "")

    def contradicting(self, key: str) -> list[str]:
        return [sentence for keys, sentence in self.contradictions if key in keys]

    beside = contradicting

    def parameter(self, parameter: Parameter) -> str:
        missing = f" (needs {', '.join(parameter.missing)})" if parameter.missing else ""
        assumed = f" (assumed 0: {', '.join(parameter.assumed)})" if parameter.assumed else ""
        return f"{parameter.id}: {parameter.shown} = {parameter.formula}{missing}{assumed}"

    def summary(self) -> str:
        return str(self.decision)
