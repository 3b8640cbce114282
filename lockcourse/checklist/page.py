"""A checklist being filled in: the state behind the notebook widget and the terminal."""

from pathlib import Path
from typing import Any

from lockcompat.checklist.page import OWN, LegacyPage
from lockcourse.checklist.decided import Decision
from lockcourse.checklist.migration.vocabulary import check, vocabulary
from lockcourse.checklist.model import deny
from lockcourse.checklist.model.schema import Fact
from lockcourse.checklist.records import Record, record
from lockcourse.checklist.saved import Saved, load
from lockcourse.checklist.view.document import FREE_TEXT_FIELDS
from lockcourse.ttl.files.typed import parse_duration, parse_number

__all__ = ["OWN", "Page"]


class Page(LegacyPage):
    """Answers, free text and the decision that follows. `Page("own")` starts empty.

    The base class keeps the answers (`sheets`) and the free text (`names`) of each example
    scenario and of the user's own (`OWN`), and the evidence that was last displayed (`shown`).

    >>> page = Page("own")
    >>> page.set("problem", "oversell")
    >>> page.decision.pattern
    'conditional_update'
    """

    @property
    def answers(self) -> dict[str, Any]:
        """The answers as given, including invalid ones."""
        return self.sheets[self.scenario]

    @property
    def typed(self) -> dict[str, str]:
        """The record's free-text fields, such as `name`."""
        return self.names[self.scenario]

    @property
    def history(self) -> list[dict[str, Any]]:
        """The earlier records of this decision."""
        return self.histories.setdefault(self.scenario, [])

    @property
    def decision(self) -> Decision:
        """The decision for the valid answers."""
        return Decision.of(check(self.answers)[0], lang=self.lang, history=self.history)

    @property
    def questions(self) -> tuple[Fact, ...]:
        """The questions to ask next."""
        return self.decision.questions

    @property
    def problems(self) -> dict[str, str]:
        """An error message for each invalid answer."""
        return {problem.key: problem.sentence for problem in check(self.answers)[1]}

    def set(self, key: str, value: Any) -> None:
        """Set an answer or a free-text field. An empty string clears it."""
        if isinstance(value, str) and (number := vocabulary()["numbers"].get(key)):
            value = parse_duration(value) if number["unit"] == "ms" else parse_number(value)
        if key in FREE_TEXT_FIELDS:
            self.typed[key] = value
        elif value in ("", None):
            self.answers.pop(key, None)
        else:
            self.answers[key] = value

    def deny(self, fact: str) -> None:
        """Deny a precondition of the recommendation, so that the next pattern takes over."""
        before = self.decision.migrated  # the answers, translated to the current questions
        after = deny(before, fact)
        self.answers.update({key: after[key] for key in after if after[key] != before.get(key)})

    def record(self, form: str = "adr", **more: Any) -> Record:
        """The decision record. Its JSON also keeps the invalid answers."""
        decision = self.decision
        unused = {key: value for key, value in self.answers.items() if key not in decision.answers}
        more = {**self.typed, "evidence": self.shown, **more}
        return record(decision, form=form, unused=unused, **more)

    def save(self, path: str | Path, form: str = "adr", **more: Any) -> tuple[Path, ...]:
        """Write the record as Markdown and JSON. Existing files are never overwritten."""
        return self.record(form, **more).save(path)

    def load(self, source: str) -> Saved:
        """Open a saved record. An unreadable one changes nothing."""
        saved = load(source, lang=self.lang)
        if saved.decision is not None:
            self.sheets[OWN] = saved.answers | saved.unused
            self.names[OWN] = dict(saved.typed)
            self.histories[OWN] = [dict(entry) for entry in saved.decision.history]
            self.show(OWN)
        return saved
