"""Chapter 09b's dashboards, which show the metrics of each incident but not its cause."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from labkit.charts import BLUE, ORANGE, Chart
from lockcourse.incidents import DURATION_S, Incident, MeasuredLock, Metrics, measure

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_BAR_S = 10
#: A single waiting purchase must not look like a spike.
_MIN_BACKLOG_SCALE = 10
_ONSET_S = DURATION_S // 2
#: The label and the relative height of each row.
_ROWS = {"hold time (s)": 2, "busy": 1, "lost locks": 1, "errors": 1}
#: These follow only if purchases have to wait, because they would be empty otherwise.
_WAITING_ROWS = {"wait for the\nlock (s)": 1.5, "purchases\nstill waiting": 1.5}


def incident_dashboards(with_lock: MeasuredLock) -> Chart:
    """Send each incident's traffic through `with_lock`, then print and plot its metrics."""
    from matplotlib.figure import Figure

    runs = {f"Incident {incident.value}": measure(with_lock, incident) for incident in Incident}
    has_waits = any(run.not_served or any(run.values("wait")) for run in runs.values())
    rows = _ROWS | _WAITING_ROWS if has_waits else _ROWS
    figure = Figure(figsize=(8.6, 4.9 if has_waits else 3.8), dpi=100)
    # Fixed margins, because an automatic layout of this many plots takes seconds.
    figure.subplots_adjust(left=0.16, right=0.98, top=0.93, bottom=0.12, wspace=0.13, hspace=0.25)
    grid = figure.subplots(
        len(rows), len(runs), sharex=True, sharey="row", height_ratios=list(rows.values())
    )
    for column, (title, metrics) in zip(grid.T, runs.items(), strict=True):
        column[0].set_title(title)
        _plot_lock(column[: len(_ROWS)], metrics)
        if has_waits:
            _plot_waiting(column[len(_ROWS) :], metrics)
        column[-1].set(xlabel="seconds", xlim=(0, DURATION_S), xticks=[0, _ONSET_S, DURATION_S])
    for axes in grid.flat:
        axes.axvspan(_ONSET_S, DURATION_S, color="0.92", zorder=0)
        axes.spines[["top", "right"]].set_visible(False)
    for axes, label in zip(grid[:, 0], rows, strict=True):
        axes.set_ylabel(label, rotation=0, ha="right", va="center")
        axes.yaxis.set_label_coords(-0.21, 0.5)
        axes.set_ylim(0, max(1, 1.1 * axes.get_ylim()[1]))
        axes.locator_params("y", integer=True, nbins=3)

    # Every run starts with the same traffic, so one baseline describes them all.
    lines = [f"First {_ONSET_S} s: {runs['Incident 1'].between(0, _ONSET_S)}"]
    lines += [f"{title}: {run.between(_ONSET_S, DURATION_S)}" for title, run in runs.items()]
    summary = "\n".join(lines)
    print(summary)
    return Chart(figure, f"Four dashboards, each with an incident in its second half.\n{summary}")


def _plot_lock(column: Sequence[Axes], metrics: Metrics) -> None:
    held, *counters = column
    _plot_durations(held, metrics, "held")
    if ttls := metrics.values("ttl"):
        held.plot(metrics.times("ttl"), ttls, color=ORANGE)
        held.annotate("TTL", (0, ttls[0]), (4, 3), textcoords="offset points")
    for axes, name in zip(counters, ("busy", "lost", "error"), strict=True):
        axes.hist(metrics.times(name), range(0, DURATION_S + 1, _BAR_S), rwidth=0.8, color=BLUE)


def _plot_waiting(column: Sequence[Axes], metrics: Metrics) -> None:
    wait, backlog = column
    _plot_durations(wait, metrics, "wait")
    backlog.fill_between(list(metrics.backlog), list(metrics.backlog.values()), color=BLUE)
    backlog.update_datalim([(0, _MIN_BACKLOG_SCALE)])


def _plot_durations(axes: Axes, metrics: Metrics, name: str) -> None:
    values = metrics.values(name)
    axes.plot(metrics.times(name), values, ".", color=BLUE, markersize=5, clip_on=False)
    if not values:
        axes.text(0.5, 0.5, "not recorded", ha="center", transform=axes.transAxes)
