"""Matplotlib charts of race frequency and run durations, each with a text equivalent."""

from __future__ import annotations

import io
from collections.abc import Mapping
from typing import Any

from lockcourse.ttl.calculation import TtlChoice

#: Okabe-Ito colours that are dark enough for lines and text on white.
BLUE, ORANGE = "#0072B2", "#D55E00"


class Chart:
    """A rendered figure and its text equivalent, which the notebook tests compare.

    Attributes:
        png: the image, on an opaque white background so that it is legible in dark themes.
        text: the plotted data as plain text.
    """

    def __init__(self, figure: Any, text: str) -> None:
        buffer = io.BytesIO()
        # No "Software" entry: it would change with every version of matplotlib.
        figure.savefig(buffer, format="png", metadata={"Software": None}, facecolor="white")
        self.png = buffer.getvalue()
        self.text = text

    def _repr_mimebundle_(self, **_: Any) -> dict[str, Any]:
        return {"text/plain": self.text, "image/png": self.png}

    def __repr__(self) -> str:
        return self.text


def collisions_chart(hits: Mapping[float, int], *, runs: int, share: float) -> Chart:
    """Plot how often a race occurs against the length of the gap between GET and SET.

    Args:
        hits: for each gap in ms, the number of runs in which both workers acquired the lock.
        runs: the number of random runs per gap.
        share: the fraction of schedules that fail. It is independent of the gap, so it is drawn as
            a horizontal line.
    """
    from matplotlib.figure import Figure

    figure = Figure(figsize=(7, 3.2), dpi=100, layout="constrained")
    axes = figure.subplots()
    gaps = list(hits)
    percent = [100 * hits[gap] / runs for gap in gaps]
    axes.plot(gaps, percent, color=BLUE, marker="o", linewidth=2)
    axes.axhline(100 * share, color=ORANGE, linestyle="--", linewidth=2)
    axes.annotate(
        "share of schedules",
        (gaps[0], 100 * share),
        (0, 5),
        textcoords="offset points",
        color=ORANGE,
    )
    axes.annotate(
        "share of random arrivals",
        (gaps[-1], percent[-1]),
        (-8, 8),
        ha="right",
        textcoords="offset points",
        color=BLUE,
    )
    axes.annotate(
        f"{gaps[0]:g} ms: {hits[gaps[0]]} of {runs:,}",
        (gaps[0], percent[0]),
        (10, 30),
        textcoords="offset points",
        color=BLUE,
    )
    axes.set_xlabel("gap between GET and SET (ms)")
    axes.set_ylabel("both acquired the lock (%)")
    axes.set_ylim(0, 100)
    axes.grid(alpha=0.3)
    axes.spines[["top", "right"]].set_visible(False)
    lines = [
        f"gap {gap:>4} ms: both acquired the lock {count:>5,} times in {runs:,} arrivals"
        for gap, count in hits.items()
    ]
    lines.append(f"share of schedules that fail, for any gap: {share:.0%}")
    return Chart(figure, "\n".join(lines))


def durations_chart(choice: TtlChoice) -> Chart:
    """Plot a log-log histogram of run durations, marking the quantiles and the TTL."""
    import numpy as np
    from matplotlib.figure import Figure

    figure = Figure(figsize=(7, 3), dpi=100, layout="constrained")
    axes = figure.subplots()
    ordered = choice.durations.ordered
    counts, edges = np.histogram(np.log10(ordered), bins=40)
    axes.stairs(counts, 10**edges, fill=True, color=BLUE, alpha=0.6)
    marks = {quantile.name: quantile.value for quantile in choice.quantiles[:3]}
    marks["TTL"] = choice.ttl_ms
    for name, duration_ms in marks.items():
        colour, dashes = (ORANGE, "-") if name == "TTL" else ("black", ":")
        axes.axvline(
            duration_ms, color=colour, linestyle=dashes, linewidth=2 if name == "TTL" else 1
        )
        label_offset = (-26 if name == "TTL" else 3, -10)
        axes.annotate(
            name,
            (duration_ms, 1),
            label_offset,
            xycoords=("data", "axes fraction"),
            textcoords="offset points",
            color=colour,
        )
    axes.set(xscale="log", yscale="log", xlabel="duration of a run (ms)", ylabel="runs")
    axes.set_ylim(0.5, 4 * np.max(counts))  # leave room for bars of height 1 and for labels
    for axis in (axes.xaxis, axes.yaxis):
        axis.set_major_formatter("{x:,g}")
    axes.spines[["top", "right"]].set_visible(False)
    summary = ", ".join(f"{name} {duration_ms:,.0f} ms" for name, duration_ms in marks.items())
    return Chart(figure, f"{choice.histogram}\n{summary}")
