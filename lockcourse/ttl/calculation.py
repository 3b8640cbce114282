"""Recommend a lock TTL from measured run durations.

A short TTL expires during slow runs, and a long one blocks other workers after a crash. This module
estimates both costs for a range of TTLs. It recommends the longest TTL that the allowed recovery
time permits, because a sample can miss a rare pause. It adds renewal unless that TTL covers twice
the longest run, or an enforced time limit. For work that cannot renew, it recommends timeouts
instead. The estimates assume independent, typical runs.

The checklist in `lockcourse.checklist` shares the `ttl` formula and `CLOCK_ERROR`.
"""

import math
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from importlib.resources import files
from typing import Any

from lockcourse.locks import SHORTEST_TTL_MS
from lockcourse.ttl.confidence import Quantile, proportion_bounds, quantile
from lockcourse.ttl.files.durations import Durations, read_durations
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.formatting import fill, table

CLOCK_ERROR = 0.01  #: the assumed drift between two clocks
DAY_S = 86_400
MAX_ROWS = 12
_OVERHEADS = ("pause_ms", "final_write_p99_ms", "redis_p999_ms")


@dataclass(frozen=True, slots=True)
class Row:
    """The costs of one candidate TTL.

    Attributes:
        ttl_ms: the TTL, which is also the longest that a crashed holder blocks other workers.
        expired_runs: the number of measured runs during which the lease would have expired.
        expiries_per_day: the expected number of such runs per day.
        expiries_per_day_low, expiries_per_day_high: its confidence bounds.
        waiting: the expected number of callers that arrive while a crashed holder has the lock.
    """

    ttl_ms: int
    expired_runs: int
    expiries_per_day: float
    expiries_per_day_low: float
    expiries_per_day_high: float
    waiting: float


@dataclass(frozen=True, eq=False)
class _Inputs:
    """The validated arguments of `choose_ttl`.

    Attributes:
        numbers: duration statistics and overheads.
    """

    durations: Durations
    numbers: Mapping[str, float]
    runs_per_day: float
    arrivals_per_s: float | None
    recover_ms: float
    harm: bool
    can_renew: bool

    @property
    def callers_per_s(self) -> float:
        """The arrival rate, which defaults to the daily average rate of runs."""
        return self.arrivals_per_s or self.runs_per_day / DAY_S

    @property
    def overhead_ms(self) -> float:
        """The time that a lease must cover in addition to the work itself."""
        return sum(self.numbers[name] for name in _OVERHEADS)

    def longest_run_ms(self, ttl_ms: float) -> float:
        """Return the longest run that fits in this TTL. This is the inverse of `ttl`."""
        return ttl_ms * (1 - CLOCK_ERROR) - self.overhead_ms

    def row(self, ttl_ms: int) -> Row:
        n, runs, longest = len(self.durations), self.runs_per_day, self.longest_run_ms(ttl_ms)
        fitting = bisect_right(self.durations.ordered, longest)
        if self.numbers.get("hard_cap_ms", math.inf) <= longest:
            fitting = n
        low, high = proportion_bounds(n - fitting, n)
        return Row(
            ttl_ms,
            n - fitting,
            runs * (n - fitting) / n,
            runs * low,
            runs * high,
            self.callers_per_s * ttl_ms / 1_000,
        )

    def validate_ttl(self, name: str, value: Any) -> int:
        """Check that the argument `name` is a TTL long enough to leave time for work."""
        ttl_ms = int(_validate_number(name, value))
        if ttl_ms < SHORTEST_TTL_MS or self.longest_run_ms(ttl_ms) <= 0:
            raise LabkitError(
                f"{name}={value:g}: a lease this short expires before any work is done. The "
                f"Redis round trip, the final write and pauses take {self.overhead_ms:g} ms here, "
                f"and the minimum TTL is {SHORTEST_TTL_MS} ms. Did you enter seconds instead of "
                "milliseconds?"
            )
        return ttl_ms

    def candidate_ttls(self, required_ttls: list[int]) -> list[int]:
        """Return the required TTLs, plus round values between the median run and the largest."""
        median = {**self.numbers, "work_bound_ms": self.numbers["work_p50_ms"]}
        shortest, longest = max(SHORTEST_TTL_MS, ttl(median)), max(required_ttls)
        powers = range(math.floor(math.log10(shortest)), math.ceil(math.log10(longest)) + 1)
        round_values: set[int] = set()
        for digits in ((1, 2, 5), (1,)):
            round_values = {
                d * 10**p for p in powers for d in digits if shortest <= d * 10**p <= longest
            }
            if len(round_values) < MAX_ROWS:
                break
        return sorted(round_values | set(required_ttls))


def _validate_flags(harm: object, can_renew: object) -> None:
    if not isinstance(harm, bool):
        raise LabkitError(
            f"harm={harm!r}: use True if overlapping runs damage data, or False if they only "
            "waste work."
        )
    if not isinstance(can_renew, bool):
        raise LabkitError(f"can_renew={can_renew!r}: expected True or False.")


def _validate_number(name: str, value: Any, minimum: float | None = None) -> float:
    """Check that the argument `name` is finite, and at least `minimum` or else positive."""
    is_finite = (
        isinstance(value, int | float) and not isinstance(value, bool) and math.isfinite(value)
    )
    if not is_finite or value < (minimum or 0) or (minimum is None and value == 0):
        expected = "0 or more" if minimum == 0 else "more than 0"
        raise LabkitError(f"{name}={value!r}: expected a number that is {expected}.")
    return float(value)


def _format_ms(value: float) -> str:
    return f"{value:,.0f} ms" if value >= 10 else f"{value:.3g} ms"


def _format_count(value: float) -> str:
    return f"{value:,.0f}" if value >= 10 or value == 0 else f"{value:.2g}"


# -- The explanation -------------------------------------------------------------------------------

#: Warn about outliers when the longest run is at least this multiple of the median.
LONG_TAIL = 20

Advice = tuple[str, tuple[str, ...], tuple[str, ...]]


def advise(
    inputs: _Inputs, quantiles: tuple[Quantile, ...], settings: Mapping[str, float]
) -> Advice:
    """Return the recommendation, its reasons and any suggested design changes."""
    ttl_ms = f"{settings['ttl_ms']:,.0f} ms"
    if _needs_renewal(settings):
        summary = f"Recommended: TTL {ttl_ms}, renewed every {settings['renew_every_ms']:,.0f} ms"
    elif _is_tight(settings):
        summary = f"Recommended: TTL {ttl_ms}, with timeouts on the work"
    else:
        summary = f"Recommended: TTL {ttl_ms}, without renewal"
    summary += ". The storage must also reject stale writes." if inputs.harm else "."
    reasons = (
        _explain_formula(settings),
        *_explain_recovery(inputs, settings),
        *_caveats(inputs, quantiles),
    )
    return summary, tuple(reasons), tuple(_design_changes(inputs, settings))


def _is_tight(settings: Mapping[str, float]) -> bool:
    """Whether the allowed recovery time leaves too little room for a slow run."""
    return settings["full_run_ttl_ms"] > settings["ttl_ms"]


def _needs_renewal(settings: Mapping[str, float]) -> bool:
    return "renew_every_ms" in settings


def _explain_formula(settings: Mapping[str, float]) -> str:
    bound = (
        f"the hard time limit ({settings['hard_cap_ms']:,.0f} ms)"
        if "hard_cap_ms" in settings
        else f"twice the longest run (2 x {settings['work_max_ms']:,.0f} ms)"
    )
    return (
        f"Without renewal, the lease needs at least {settings['full_run_ttl_ms']:,.0f} ms. That is "
        f"{bound}, plus {settings['pause_ms']:g} ms for extra pauses, "
        f"{settings['final_write_p99_ms']:g} ms for the final write, "
        f"{settings['redis_p999_ms']:g} ms for the Redis round trip and {CLOCK_ERROR:.0%} "
        "for clock drift."
    )


def _explain_recovery(inputs: _Inputs, settings: Mapping[str, float]) -> Iterator[str]:
    allowed = f"You allow {inputs.recover_ms:,.0f} ms"
    if _is_tight(settings):
        yield f"After a crash, that would block other workers for too long. {allowed}."
    else:
        yield (
            f"{allowed} for recovery after a crash. Use that limit as the TTL, because your "
            "measurements can miss a rare pause."
        )
    if _needs_renewal(settings):
        yield (
            "Use that limit as the TTL and renew the lease. The holder should stop working "
            f"{settings['stop_after_ms']:,.0f} ms after sending its last successful renewal."
        )
        return
    yield (
        f"The holder should stop working {settings['holder_deadline_ms']:,.0f} ms after "
        "sending the acquire command, even if it has not finished."
    )


def _caveats(inputs: _Inputs, quantiles: tuple[Quantile, ...]) -> Iterator[str]:
    """Yield warnings about the limits of the sample and the assumptions made."""
    n, cap = len(inputs.durations), inputs.numbers.get("hard_cap_ms", math.inf)
    aborted = n - bisect_right(inputs.durations.ordered, cap)
    if aborted:
        yield (
            f"The time limit would have aborted {aborted:,} of the {n:,} runs, which would "
            "need a retry."
        )
    unbounded = [f"{q.name} (needs {q.needed:,})" for q in quantiles if q.high is None]
    if unbounded:
        guess = " Until you measure more runs, this TTL is a guess." if len(unbounded) > 1 else ""
        yield f"{n:,} runs are too few for an upper bound on {', '.join(unbounded)}.{guess}"
    if inputs.arrivals_per_s is None:
        yield (
            f"The number of blocked callers assumes {inputs.callers_per_s:.2g} per second, "
            "your daily average. Expect more at peak times."
        )


def _design_changes(inputs: _Inputs, settings: Mapping[str, float]) -> Iterator[str]:
    if _needs_renewal(settings):
        yield (
            f"A TTL that needs no renewal ({settings['full_run_ttl_ms']:,.0f} ms) would make "
            "recovery from a crash too slow. Renew the lease, split the work into shorter "
            "jobs, or use a queue."
        )
        yield (
            "A paused process cannot renew, so the lease can still expire. Stop working as "
            "soon as a renewal fails."
        )
    elif _is_tight(settings):
        yield (
            "This work cannot renew its lease, so give its calls timeouts that add up to less "
            f"than {settings['holder_deadline_ms']:,.0f} ms. If normal runs need longer, shorten "
            "the work or accept a longer wait after a crash."
        )
    ratio = settings["work_max_ms"] / settings["work_p50_ms"]
    if ratio >= LONG_TAIL and "hard_cap_ms" not in settings:
        yield (
            f"The longest run took {ratio:,.0f} times as long as the median. A TTL sized for "
            "that outlier slows down recovery from every crash. Find out what the run "
            "waited for, or enforce a time limit (hard_cap_ms)."
        )
    if inputs.harm:
        yield _stale_write_warning(
            inputs.row(int(settings["ttl_ms"])), inputs, _needs_renewal(settings)
        )


def _stale_write_warning(row: Row, inputs: _Inputs, renewed: bool) -> str:
    n, subject = len(inputs.durations), "Without renewal, this TTL" if renewed else "This TTL"
    return (
        f"No TTL rules out a stale write. {subject} would have expired in "
        f"{row.expired_runs:,} of {n:,} runs, but the true rate could be as high as "
        f"{row.expiries_per_day_high / inputs.runs_per_day:.2%}, "
        f"or {_format_count(row.expiries_per_day_high)} per day. "
        "Protect the write with a conditional UPDATE or a fencing token."
    )


# -- The result ------------------------------------------------------------------------------------

QUANTILES = (0.5, 0.95, 0.99, 0.999)


@dataclass(frozen=True, eq=False)
class TtlChoice:
    """A recommended TTL and the evidence for it. Printing it gives the full report.

    Attributes:
        rows: the candidate TTLs that were compared.
        ttl_ms: the recommended TTL, which is the longest acceptable wait after a crash.
        renew_every_ms: the renewal interval, or None if the TTL is well above the longest run
            or the work cannot renew.
        recommendation: a short summary.
        reasons: how the TTL was derived.
        changes: suggested design changes for problems that no TTL can solve.
        change_design: whether there are any such changes.
        numbers: the duration statistics, the overheads and `recover_ms`.
    """

    durations: Durations
    quantiles: tuple[Quantile, ...]
    rows: tuple[Row, ...]
    ttl_ms: int
    renew_every_ms: int | None
    recommendation: str
    reasons: tuple[str, ...]
    changes: tuple[str, ...]
    numbers: Mapping[str, float]

    @property
    def change_design(self) -> bool:
        return bool(self.changes)

    @property
    def max_ms(self) -> float:
        return float(self.durations.ordered[-1])

    def __str__(self) -> str:
        changes = ["", "What a TTL cannot fix:", *_bullets(self.changes)]
        return "\n".join(
            [
                repr(self.durations),
                "",
                *self._quantile_lines(),
                "",
                *self._ttl_lines(),
                "",
                self.recommendation,
                *_bullets(self.reasons),
                *(changes if self.changes else []),
                "",
                "Bounds are one-sided 95% confidence bounds. They assume independent, typical "
                "runs,",
                "so they do not cover an outage or a slower release.",
            ]
        )

    __repr__ = __str__

    def _quantile_lines(self) -> list[str]:
        rows: list[tuple[str, ...]] = [("", "value", "lower bound", "upper bound")]
        for q in self.quantiles:
            high = f"unknown: needs {q.needed:,} runs" if q.high is None else _format_ms(q.high)
            rows.append(
                (
                    q.name,
                    _format_ms(q.value),
                    "unknown" if q.low is None else _format_ms(q.low),
                    high,
                )
            )
        rows.append(
            (
                "max",
                _format_ms(self.max_ms),
                _format_ms(self.max_ms),
                "unknown: the next may be longer",
            )
        )
        return table(rows)

    def _ttl_lines(self) -> list[str]:
        rows: list[tuple[str, ...]] = [
            (
                "TTL",
                f"expired (of {len(self.durations):,})",
                "expiries per day (bounds)",
                "wait after crash",
                "blocked callers",
            )
        ]
        for row in self.rows:
            mark = " <-" if row.ttl_ms == self.ttl_ms else ""
            low, high = row.expiries_per_day_low, row.expiries_per_day_high
            bounds = f"{_format_count(low)} to {_format_count(high)}"
            per_day = f"{_format_count(row.expiries_per_day)} ({bounds})"
            rows.append(
                (
                    _format_ms(row.ttl_ms),
                    f"{row.expired_runs:,}",
                    per_day,
                    f"up to {_format_ms(row.ttl_ms)}",
                    f"{_format_count(row.waiting)}{mark}",
                )
            )
        return table(rows)


def example_durations() -> Durations:
    """Load 2,000 synthetic durations of a report job. The CSV file describes their generation."""
    text = (files("lockcourse.ttl") / "durations.csv").read_text("utf-8")
    return read_durations(text, origin="the example")


def choose_ttl(
    durations_ms: Any,
    *,
    runs_per_day: float,
    recover_ms: float,
    harm: bool = True,
    can_renew: bool = True,
    arrivals_per_s: float | None = None,
    hard_cap_ms: float | None = None,
    pause_ms: float = 0,
    final_write_p99_ms: float = 0,
    redis_p999_ms: float = 0,
    ttls_ms: Iterable[float] = (),
) -> TtlChoice:
    """Compare TTLs against measured durations, and recommend one.

    Args:
        durations_ms: numbers, or any input or result of `read_durations`.
        runs_per_day: how often the protected work runs.
        recover_ms: the longest acceptable time for a crashed holder to block other workers.
        harm: True if overlapping runs cause damage, False if they only waste work.
        can_renew: False if the work has no batches between which it could renew its lease.
        arrivals_per_s: the rate of attempts to acquire the lock. Defaults to the daily average rate
            of runs.
        hard_cap_ms: an enforced time limit that aborts a run.
        pause_ms: an allowance for pauses beyond those already in the measurements.
        final_write_p99_ms: the p99 latency of the last protected write.
        redis_p999_ms: the p99.9 round-trip time to Redis.
        ttls_ms: additional TTLs to compare.

    Raises:
        LabkitError: an argument is invalid, or the durations have unconfirmed warnings, for example
            about mixed units.
    """
    durations = read_durations(durations_ms)
    durations.raise_if_unconfirmed()
    _validate_flags(harm, can_renew)
    quantiles = tuple(quantile(durations.ordered, q) for q in QUANTILES)
    numbers = {
        "work_p50_ms": quantiles[0].value,
        "work_p99_ms": quantiles[2].value,
        "work_max_ms": float(durations.ordered[-1]),
    }
    overheads = {
        "pause_ms": pause_ms,
        "final_write_p99_ms": final_write_p99_ms,
        "redis_p999_ms": redis_p999_ms,
    }
    numbers |= {name: _validate_number(name, value, minimum=0) for name, value in overheads.items()}
    if hard_cap_ms is not None:
        numbers["hard_cap_ms"] = _validate_number("hard_cap_ms", hard_cap_ms)
    inputs = _Inputs(
        durations,
        numbers,
        _validate_number("runs_per_day", runs_per_day),
        None if arrivals_per_s is None else _validate_number("arrivals_per_s", arrivals_per_s),
        _validate_number("recover_ms", recover_ms),
        harm,
        can_renew,
    )
    extra_ttls = [inputs.validate_ttl("ttls_ms", value) for value in ttls_ms]
    settings = _settings(inputs)
    ttl_ms = int(settings["ttl_ms"])
    required_ttls = [*extra_ttls, int(settings["full_run_ttl_ms"]), ttl_ms]
    renew = settings.get("renew_every_ms")
    return TtlChoice(
        durations,
        quantiles,
        tuple(map(inputs.row, inputs.candidate_ttls(required_ttls))),
        ttl_ms,
        None if renew is None else int(renew),
        *advise(inputs, quantiles, settings),
        {**numbers, "recover_ms": inputs.recover_ms},
    )


def _settings(inputs: _Inputs) -> dict[str, float]:
    """Compute the TTL and the holder's deadline, with renewal if recovery would be too slow."""
    settings = dict(inputs.numbers)
    settings["work_bound_ms"] = settings.get("hard_cap_ms", 2 * settings["work_max_ms"])
    settings["full_run_ttl_ms"] = max(ttl(settings), SHORTEST_TTL_MS)
    settings["ttl_ms"] = inputs.validate_ttl("recover_ms", inputs.recover_ms)
    deadline = math.floor(settings["ttl_ms"] * (1 - CLOCK_ERROR) - settings["final_write_p99_ms"])
    if inputs.can_renew and _is_tight(settings):
        settings["renew_every_ms"] = max(1, math.floor(settings["ttl_ms"] / 3))
        settings["stop_after_ms"] = deadline
    else:
        settings["holder_deadline_ms"] = deadline
    return settings


def _bullets(sentences: Iterable[str]) -> list[str]:
    return [fill(f"- {sentence}", subsequent_indent="  ") for sentence in sentences]


def ttl(numbers: dict[str, float]) -> int:
    """A TTL that outlasts the work, a pause, the final write and a round trip to Redis."""
    parts = ("work_bound_ms", "pause_ms", "final_write_p99_ms", "redis_p999_ms")
    return math.ceil(round(sum(numbers.get(key, 0) for key in parts) / (1 - CLOCK_ERROR), 6))
