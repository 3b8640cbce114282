"""Chapter 09's dashboards, which show the metrics of each incident but not its cause."""

from __future__ import annotations

from typing import TYPE_CHECKING

from labkit.charts import BLUE, ORANGE, Chart
from lockcourse.incidents import DURATION_S, Incident, MeasuredLock, Metrics, measure

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_BAR_S = 10
_ONSET_S = DURATION_S // 2
_COUNTERS = {"busy": "busy", "lost": "lost locks", "error": "errors"}


def incident_dashboards(with_lock: MeasuredLock) -> Chart:
    """Send each incident's traffic through `with_lock`, then print and plot what it records."""
    from matplotlib.figure import Figure

    runs = {f"Incident {incident.value}": measure(with_lock, incident) for incident in Incident}
    figure = Figure(figsize=(8, 4.6), dpi=100, layout="constrained")
    grid = figure.subplots(4, len(runs), sharex=True, sharey="row", height_ratios=[2, 1, 1, 1])
    for column, (title, metrics) in zip(grid.T, runs.items(), strict=True):
        column[0].set_title(title)
        _plot_hold_times(column[0], metrics)
        for axes, name in zip(column[1:], _COUNTERS, strict=True):
            axes.hist(metrics.times(name), range(0, DURATION_S + 1, _BAR_S), rwidth=0.8, color=BLUE)
        column[-1].set(xlabel="seconds", xlim=(0, DURATION_S), xticks=[0, _ONSET_S, DURATION_S])
    for axes in grid.flat:
        axes.axvspan(_ONSET_S, DURATION_S, color="0.92", zorder=0)
        axes.spines[["top", "right"]].set_visible(False)
    for axes, label in zip(grid[:, 0], ["hold time (s)", *_COUNTERS.values()], strict=True):
        axes.set(ylabel=label, ylim=(0, max(1, 1.1 * axes.get_ylim()[1])))
        axes.locator_params("y", integer=True)
    figure.align_ylabels()

    # Every run starts with the same traffic, so one baseline describes them all.
    lines = [f"First {_ONSET_S} s: {runs['Incident 1'].between(0, _ONSET_S)}"]
    lines += [f"{title}: {run.between(_ONSET_S, DURATION_S)}" for title, run in runs.items()]
    summary = "\n".join(lines)
    print(summary)
    return Chart(figure, f"Four dashboards, each with an incident in its second half.\n{summary}")


def _plot_hold_times(axes: Axes, metrics: Metrics) -> None:
    axes.plot(metrics.times("held"), metrics.values("held"), ".", color=BLUE, markersize=5)
    if ttls := metrics.values("ttl"):
        axes.plot(metrics.times("ttl"), ttls, color=ORANGE)
        axes.annotate("TTL", (0, ttls[0]), (4, 3), textcoords="offset points")
