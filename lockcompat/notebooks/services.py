"""Simulated lock dashboards for the diagnosis exercise in earlier editions of chapter 09.

Each covers 30 minutes, and any incident begins halfway through. Readers' notebooks submit the keys
of `CAUSES` as answers, so their wording must not change.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Any

from labkit.charts import BLUE, ORANGE, Chart
from lockcourse.bugs.contention import contend
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import table

MINUTES, CHANGES_AT = 30, 15
BASELINE: dict[str, Any] = {"arrivals_per_s": 5, "hold_ms": 50, "budget_ms": 2_000, "ttl_ms": 1_000}
#: An outage is modelled as a lock that is never released: either way, no request acquires it.
OUTAGE: dict[str, Any] = {"hold_ms": 60_000, "ttl_ms": 3_600_000, "spread": 0}

#: The simulation settings that each incident overrides.
CAUSES: dict[str, dict[str, Any]] = {
    "healthy": {},
    "more traffic": {"arrivals_per_s": 14},
    "more work inside the lock": {"hold_ms": 140},
    "a lease that is too short": {"ttl_ms": 120},
    "Redis does not answer": OUTAGE,
}
#: The incident behind each service. Charts show only the letter, to hide the answer.
SYSTEMS = dict(
    zip(
        "ABCDE",
        (
            "more traffic",
            "healthy",
            "Redis does not answer",
            "more work inside the lock",
            "a lease that is too short",
        ),
        strict=True,
    )
)


@dataclass(frozen=True)
class Signals:
    """One minute of the metrics that `locklab.locks.metrics` collects.

    Attributes:
        busy: acquisition attempts that found the lock held.
        unknown: acquisition attempts that timed out.
        held_ms: the mean hold time, or 0 if the lock was never released.
        expired: leases that expired before the work finished.
    """

    busy: int
    unknown: int
    held_ms: int
    expired: int


def _simulate_minute(cause: str, number: int) -> Signals:
    changed = CAUSES[cause] if number >= CHANGES_AT else {}
    result = contend(**{**BASELINE, **changed, "seed": number})
    failed = result.attempts - result.done
    is_outage = changed is OUTAGE
    return Signals(
        0 if is_outage else failed,
        failed if is_outage else 0,
        0 if is_outage else round(result.held_ms),
        result.expired_leases,
    )


@cache
def half_an_hour(cause: str) -> tuple[Signals, ...]:
    """Simulate an incident and return the metrics for each of the 30 minutes."""
    return tuple(_simulate_minute(cause, number) for number in range(MINUTES))


def dashboard(system: str) -> Chart:
    """Plot the four metrics of a service, "A" to "E".

    Raises:
        LabkitError: when there is no such service.
    """
    from matplotlib.figure import Figure

    if system not in SYSTEMS:
        raise LabkitError(f'There is no service "{system}". Choose from: {", ".join(SYSTEMS)}.')
    minutes = half_an_hour(SYSTEMS[system])
    figure = Figure(figsize=(9, 2.4), dpi=100, layout="constrained")
    panels = {
        "busy / min": "busy",
        "timeouts / min": "unknown",
        "hold time (ms)": "held_ms",
        "expired / min": "expired",
    }
    for axes, (title, name) in zip(figure.subplots(1, 4), panels.items(), strict=True):
        values = [getattr(minute, name) for minute in minutes]
        axes.plot(values, color=ORANGE if name == "expired" else BLUE)
        axes.set(title=title, ylim=(0, max(10, 1.2 * max(values))), xlabel="minute")
        axes.spines[["top", "right"]].set_visible(False)
    figure.suptitle(f"Service {system}")
    return Chart(figure, _data_table(system, minutes, panels))


def _data_table(system: str, minutes: tuple[Signals, ...], panels: dict[str, str]) -> str:
    rows: list[tuple[str, ...]] = [(f"service {system}", *panels)]
    for when, part in (("before", minutes[:CHANGES_AT]), ("after", minutes[CHANGES_AT:])):
        means = [
            sum(getattr(minute, name) for minute in part) / len(part) for name in panels.values()
        ]
        rows.append((when, *(f"{mean:,.0f}" for mean in means)))
    return "\n".join(table(rows))
