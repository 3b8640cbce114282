"""The released Page: a Draft that can switch between worked scenarios."""

from collections import defaultdict
from pathlib import Path
from typing import Any

from lockcompat.checklist.parameters import applicable
from lockcompat.checklist.questions import DETAILS
from lockcompat.checklist.result import Check, Decision, control_state
from lockcourse.checklist.draft import Draft
from lockcourse.checklist.evidence import EvidenceItem, Progress, gather
from lockcourse.checklist.migration.vocabulary import check, vocabulary
from lockcourse.checklist.model.loading import read
from lockcourse.checklist.records import Record
from lockcourse.checklist.saved import Saved, load
from lockcourse.ttl.files.typed import parse_duration, parse_number

OWN = "own"  #: the user's own scenario, which starts empty


def _entry_in(table: str) -> Any:
    """An attribute that is stored in one of the page's tables, under the current scenario."""
    return property(
        lambda page: getattr(page, table)[page.scenario],
        lambda page, value: getattr(page, table).update({page.scenario: value}),
    )


class Page(Draft):
    """A draft for each worked scenario, with the setters of models 2 and 3.

    `sheets`, `names` and `histories` hold the draft's attributes by scenario.
    """

    answers = _entry_in("sheets")
    typed = _entry_in("names")
    history = _entry_in("histories")

    def __init__(self, scenario: str = "S03", *, lang: str = "en") -> None:
        self.lang = lang
        self.sheets: dict[str, dict[str, Any]] = {OWN: {}}
        self.names: dict[str, dict[str, str]] = {OWN: {}}
        for key, entry in read(Path(__file__).with_name("scenarios.toml")).items():
            self.sheets[key], self.names[key] = entry["answers"], {"name": entry["name"]}
        self.histories: dict[str, list[dict[str, Any]]] = defaultdict(list)
        self._evidence: dict[str, tuple[EvidenceItem, ...]] = {}
        self.show(scenario)

    @property
    def decision(self) -> Decision:
        return Decision.of(check(self.answers)[0], lang=self.lang, history=self.history)

    def set(self, key: str, value: Any) -> None:
        if isinstance(value, str) and (number := vocabulary()["numbers"].get(key)):
            value = parse_duration(value) if number["unit"] == "ms" else parse_number(value)
        super().set(key, value)

    def record(self, form: str = "adr", **more: Any) -> Record:
        return super().record(form, **{"evidence": self.shown, **more})

    def load(self, source: str) -> Saved:
        """Open a saved record as the user's own scenario. An unreadable one changes nothing."""
        saved = load(source, lang=self.lang)
        if saved.decision is not None:
            self.show(OWN)
        self.restore(saved)
        return saved

    def show(self, scenario: str) -> None:
        """Switch to another sheet. The current one keeps its contents."""
        if scenario not in self.sheets:
            raise KeyError(f"Unknown scenario {scenario!r}. Choose from: {', '.join(self.sheets)}.")
        self.scenario = scenario

    def control(self, name: str) -> str:
        return control_state(self.decision.answers, name)

    def set_control(self, name: str, state: str) -> None:
        answers = self.decision.answers
        controls = vocabulary()["lists"]["controls"]
        states = {key: state if key == name else control_state(answers, key) for key in controls}
        for key, wanted in (("controls", "exists"), ("controls_planned", "planned")):
            self.set(key, [control for control in states if states[control] == wanted])

    def answer_check(self, check: Check, *, true: bool) -> None:
        self.set(check.key, "yes" if true else check.value)

    def answer_try(self, *, helps: bool) -> None:
        decision = self.decision
        key = "would_help" if helps else "would_not_help"
        self.set(key, sorted({*decision.answers.get(key, ()), decision.variant}))

    def set_confidence(self, key: str, how: str) -> None:
        self.set("confidence", {**self.decision.answers.get("confidence", {}), key: how})

    def details(self) -> tuple[str, ...]:
        answers = self.decision.answers
        return tuple(
            key for key, (parent, after) in DETAILS.items() if answers.get(parent) in after
        )

    def numbers(self) -> tuple[str, ...]:
        formulas = applicable(self.decision.recommendation)
        return tuple(
            key for key in vocabulary()["numbers"] if any(key in one.value for one in formulas)
        )

    @property
    def next_question(self) -> str:
        return self.decision.next_question

    @property
    def built(self) -> Decision:
        chosen = self.typed.get("chosen")
        return self.decision.instead(chosen) if chosen else self.decision

    @property
    def shown(self) -> tuple[EvidenceItem, ...]:
        return self._evidence.get(repr(self.built), ()) if self._evidence else ()

    def run_evidence(self, progress: Progress | None = None) -> tuple[EvidenceItem, ...]:
        self._evidence[repr(self.built)] = gather(self.built, progress)
        return self.shown
