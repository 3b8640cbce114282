"""The types of the catalogue. `dataclasses.asdict` turns them into JSON data for the page."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

MODEL_VERSION = 4
UNKNOWN = "unknown"
#: The answer that lists the patterns which the user has ruled out.
REJECTED = "rejected_patterns"

Answers = Mapping[str, Any]
#: Holds when every fact has one of its listed values.
Condition = dict[str, list[str]]


@dataclass(frozen=True)
class Choice:
    """One possible answer."""

    label: str
    example: str = ""


@dataclass(frozen=True)
class Fact:
    """Something about the user's system.

    Attributes:
        typical: the default answer, used in a provisional result until the user answers.
        cautious: the conservative answer that replaces "I don't know".
        kind: "question", "stack" (the language or database) or "assumption" (stated, not asked).
    """

    id: str
    question: str
    choices: dict[str, Choice]
    typical: str
    cautious: str
    help: str = ""
    kind: str = "question"


@dataclass(frozen=True)
class Pattern:
    """A pattern's identity, and how it combines with other patterns (its companions).

    Attributes:
        variant: its design ID in released records and JSON, such as "D06 ADVISORY".
        provides: the capabilities that it offers to other patterns.
        needs: each capability that a companion must provide, and under which condition.
    """

    id: str
    name: str
    synonyms: list[str]
    variant: str
    provides: list[str]
    needs: dict[str, Condition]


@dataclass(frozen=True)
class Use:
    """One set of preconditions under which a pattern solves a problem or meets a need.

    `loser` says what the worker that loses the race does. A lower `rank` is a simpler solution.
    """

    pattern: str
    rank: int
    variant: str
    loser: str
    when: Condition


@dataclass(frozen=True)
class Loser:
    """What the worker that loses the race for a lock does, such as waiting or skipping its job."""

    action: str
    when: Condition


@dataclass(frozen=True)
class Refusal:
    """A reason for giving no recommendation."""

    id: str
    variant: str
    reason: str
    when: Condition


@dataclass(frozen=True)
class Catalogue:
    """All routing data.

    Attributes:
        families: the groups of problems that the first question offers, with their members.
        uses: maps "main" and each need to its candidates, simplest first.
    """

    facts: dict[str, Fact]
    families: dict[str, list[str]]
    patterns: dict[str, Pattern]
    uses: dict[str, list[Use]]
    losers: list[Loser]
    refusals: list[Refusal]
