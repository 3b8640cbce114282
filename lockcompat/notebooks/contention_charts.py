"""Charts of how a lock's hold time affects requests, for earlier editions of chapter 06."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Any

from labkit.charts import BLUE, ORANGE, Chart
from lockcourse.bugs.contention import Contention, contend, mean_wait_ms
from locklab.engine.model.formatting import table


def lost_requests_chart(holds_ms: Sequence[int], **setting: Any) -> Chart:
    """Plot the share of requests that give up, for each mean hold time and three retry budgets."""
    from matplotlib.figure import Figure

    figure = Figure(figsize=(7, 3.2), dpi=100, layout="constrained")
    axes = figure.subplots()
    rows = [("requests lost at hold time", *(f"{hold} ms" for hold in holds_ms))]
    for label, budget_ms, style, color in (
        ("fail fast", 0, "s-", ORANGE),
        ("retry for 0.5 s", 500, "o-", BLUE),
        ("retry for 2 s", 2_000, "^--", "black"),
    ):
        runs = [contend(hold_ms=hold, budget_ms=budget_ms, **setting) for hold in holds_ms]
        lost = [100 * run.gave_up / max(1, run.arrivals) for run in runs]
        axes.plot(holds_ms, lost, style, color=color, label=label)
        rows.append((label, *(f"{percent:.0f}%" for percent in lost)))
    axes.set(xlabel="mean hold time (ms)", ylabel="requests lost (%)", xticks=holds_ms)
    axes.spines[["top", "right"]].set_visible(False)
    axes.legend(frameon=False)
    return Chart(figure, "\n".join(table(rows)))


def contention_chart(holds_ms: Sequence[int], **setting: Any) -> Chart:
    """Plot throughput, waiting time and expired leases against the hold time.

    Args:
        holds_ms: mean hold times, in ascending order.
        setting: as for `contend`, but the default is ten minutes of queued requests.
    """
    from matplotlib.figure import Figure

    setting = {"queue": True, "seconds": 600, **setting}
    runs = [contend(hold_ms=hold, **setting) for hold in holds_ms]
    theory = [
        mean_wait_ms(run.setting.arrivals_per_s, run.setting.hold_ms, run.setting.spread)
        for run in runs
    ]
    figure = Figure(figsize=(9, 3), dpi=100, layout="constrained")
    throughput, wait, expired = figure.subplots(1, 3)
    arrival_rates = [run.arrivals / run.setting.seconds for run in runs]
    throughput.plot(holds_ms, arrival_rates, "k:", label="arrived")
    throughput.plot(holds_ms, [run.done_per_s for run in runs], "o-", color=BLUE, label="completed")
    throughput.set(title="requests per second", ylim=(0, 1.2 * max(arrival_rates)))
    wait.plot(holds_ms, [ms or math.nan for ms in theory], "k--", label="M/G/1")
    wait.plot(holds_ms, [run.waits.mean for run in runs], "o-", color=BLUE, label="mean")
    wait.plot(holds_ms, [run.waits.p95 for run in runs], "s-", color=ORANGE, label="p95")
    wait.set(title="wait (ms)", yscale="log")
    expired.plot(
        holds_ms, [run.expired_leases for run in runs], "s-", color=ORANGE, label="requests"
    )
    expired.set(title="expired leases")
    for axes in (throughput, wait, expired):
        _style_axes(axes, 1_000 / runs[0].setting.arrivals_per_s)
    return Chart(figure, _data_table(runs, theory))


def _style_axes(axes: Any, saturation_ms: float) -> None:
    axes.axvline(saturation_ms, color="black", alpha=0.3)
    axes.annotate(
        "100% utilization",
        (saturation_ms, 0.02),
        (3, 0),
        xycoords=("data", "axes fraction"),
        textcoords="offset points",
        rotation=90,
        alpha=0.6,
    )
    axes.set_xlabel("hold time (ms)")
    axes.spines[["top", "right"]].set_visible(False)
    axes.legend(frameon=False)


def _data_table(runs: Sequence[Contention], theory: Sequence[float | None]) -> str:
    rows: list[tuple[str, ...]] = [
        ("hold time", "utilization", "completed/s", "mean wait", "M/G/1 mean", "p95", "expired")
    ]
    for run, predicted_ms in zip(runs, theory, strict=True):
        setting, waits = run.setting, run.waits
        rows.append(
            (
                f"{setting.hold_ms:g} ms",
                f"{setting.load:.0%}",
                f"{run.done_per_s:.1f}",
                f"{waits.mean:,.0f} ms",
                "unbounded" if predicted_ms is None else f"{predicted_ms:,.0f} ms",
                f"{waits.p95:,} ms",
                str(run.expired_leases),
            )
        )
    return "\n".join(table(rows))
