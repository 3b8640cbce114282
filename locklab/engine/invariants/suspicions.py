"""What a monitor concludes about one step, and how it remembers a step that it cannot judge."""

from enum import Enum, auto
from typing import NamedTuple

from locklab.engine.model.verdict import Doubt, Reason


class Judgement(Enum):
    HARMLESS = auto()
    UNCLEAR = auto()
    VIOLATION = auto()


class Suspicion(NamedTuple):
    """An unclear step. Unlike a `Doubt`, it is hashable, so it can be part of a state."""

    reason: Reason
    worker: str
    key: str
    hint: str | None = None

    def as_doubt(self) -> Doubt:
        return Doubt(self.reason, {"worker": self.worker, "key": self.key}, hint=self.hint)
