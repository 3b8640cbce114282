"""Settings, such as a TTL, that the released checklist API computes from measurements.

Times are in milliseconds. Formulas are selected by the released design IDs, such as D09.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from lockcompat.checklist.formulas import expression, known
from lockcourse.checklist.model import Recommendation
from lockcourse.checklist.model.loading import read
from lockcourse.checklist.model.schema import Answers

Numbers = dict[str, float]
_REDIS_LOCKS = ("D09", "D10", "D11")
#: Designs that can recognize a repeated request by an idempotency key.
_DEDUPLICATING = ("D01", "D02", "D03", "D08", "D12")


@dataclass(frozen=True, slots=True)
class Parameter:
    """A computed setting.

    Attributes:
        value: None if an input is missing or the formula is undefined.
        inputs: the inputs that the formula used.
        assumed: the optional inputs that defaulted to 0.
        missing: the required inputs that were not given.
        notes: message keys for warnings, such as "no_end" for an unbounded wait.
    """

    id: str
    value: float | None
    unit: str
    formula: str
    inputs: Mapping[str, float]
    assumed: tuple[str, ...] = ()
    missing: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()

    @property
    def shown(self) -> str:
        """The value with its unit, such as "3 days" or "0.25", or "open" if it is undetermined."""
        if self.value is None:
            return "open"
        if self.unit == "ms":
            return duration(self.value)
        return f"{self.value:,.0f} {self.unit}" if self.unit else f"{self.value:.3g}"


#: The units of a duration, largest first, as (threshold_ms, unit_ms, label).
_UNITS = (
    (172_800_000, 86_400_000, "days"),
    (7_200_000, 3_600_000, "h"),
    (120_000, 60_000, "min"),
    (1_000, 1_000, "s"),
)


def duration(ms: float) -> str:
    """Format a duration. If that rounds it, show the exact value first: "92,950 ms (93 s)"."""
    for threshold, size, name in _UNITS:
        if ms >= threshold:
            rounded = f"{ms / size:.3g}"
            text = f"{rounded} {name}"
            return text if abs(float(rounded) * size - ms) < 0.5 else f"{ms:,.0f} ms ({text})"
    return f"{ms:,.0f} ms"


@dataclass(frozen=True)
class Formula:
    """An entry of parameters.toml. `needs` lists the required inputs, `takes` the optional ones."""

    id: str
    unit: str
    when: Sequence[str]
    text: str
    value: str
    needs: Sequence[str] = ()
    takes: Sequence[str] = ()
    note: str = ""

    def compute(self, numbers: Numbers) -> float | None:
        """The value, or None if it is undefined."""
        return known(expression(self.value)(dict.fromkeys(self.takes, 0) | numbers))


@cache
def _formulas() -> list[Formula]:
    return [Formula(**entry) for entry in read(Path(__file__).with_suffix(".toml"))["formulas"]]


def traits(result: Recommendation) -> set[str]:
    """The properties of a design that select its formulas, as in `when` of parameters.toml.

    "own_key" means that the application stores idempotency keys, and "remote_key" that an external
    service does. A mode is a design's variant; `lockcourse.checklist.view.strings` names the
    designs.
    """
    if result.pattern is None:
        return set()
    design, _, mode = result.variant.partition(" ")
    facts, busy = result.facts, result.facts["if_busy"]
    redis = design in _REDIS_LOCKS
    lease = redis or mode in ("LEASE_ROW", "SEQUENCER")
    renewed = design == "D10" or (lease and design != "D09" and facts["duration"] == "long")
    slots = design == "D15" or mode == "PLACES"
    has_idempotency_key = design in _DEDUPLICATING and mode not in ("VERSION", "REASSERT")
    found = {
        "redis": redis,
        "lease": lease,
        "renewed": renewed,
        "fixed": lease and not renewed,
        "queues": busy != "skip",
        "own_key": has_idempotency_key,
        "remote_key": design in ("D08", "D12") and facts["receiver_dedupes"] == "yes",
        "transaction": design in ("D03", "D05", "D07") or mode == "ADVISORY",
        "slots" if slots else "exclusive": True,
        "polls" if lease and busy == "wait" else "blocks": True,
    }
    return {"any", design, busy, *(name for name, holds in found.items() if holds)}


def applicable(result: Recommendation) -> list[Formula]:
    """The formulas for a design."""
    present = traits(result)
    return [formula for formula in _formulas() if present.issuperset(formula.when)]


def parameters(result: Recommendation, given: Answers) -> tuple[Parameter, ...]:
    """Evaluate the formulas in order, so that each can use the earlier results."""
    numbers: Numbers = {key: n for key, n in given.items() if isinstance(n, int | float)}
    found = []
    for formula in applicable(result):
        found.append(_evaluate(formula, numbers))
        if found[-1].value is not None:
            numbers[formula.id] = found[-1].value
    return tuple(found)


def _evaluate(formula: Formula, n: Numbers) -> Parameter:
    missing = tuple(
        need for need in formula.needs if not any(key in n for key in need.split(" or "))
    )
    value = None if missing else formula.compute(n)
    inputs = {key: n[key] for key in n if _mentions(formula, key)}
    assumed = () if missing else tuple(key for key in formula.takes if key not in n)
    return Parameter(
        formula.id,
        value,
        formula.unit,
        formula.text,
        inputs,
        assumed,
        missing,
        tuple(_notes(formula, value, n)),
    )


def _mentions(formula: Formula, key: str) -> bool:
    """Whether the text of a formula mentions this input."""
    return key in formula.text.replace(",", " ").replace("(", " ").replace(")", " ").split()


def _notes(formula: Formula, value: float | None, n: Numbers) -> list[str]:
    if value is None:
        endless = formula.id in ("queue_wait_ms", "optimistic_attempts") and n.get("load", 0) >= 1
        return ["no_end"] if endless else []
    checks = {
        "ttl_ms": ("blocks_too_long", value > n.get("recover_ms", math.inf)),
        "tolerated_pause_ms": ("pause_too_long", value < n.get("pause_ms", 0)),
        "wait_limit_ms": ("no_time_to_wait", value <= 0),
        "optimistic_attempts": ("too_many_tries", value > 1.5),
    }
    note, applies = checks.get(formula.id, (formula.note, bool(formula.note)))
    return [note] if applies else []
