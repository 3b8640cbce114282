"""Render `locklab explore --dry-run` as text, JSON and an exit code.

A dry run checks no invariant, so it never exits with 0 or 1. A CI job in which the option was left
by mistake then fails, instead of passing without a search.
"""

import sys
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from locklab.command import streams
from locklab.command.report.terminal import Style, describe_step
from locklab.command.result import EXIT_INCONCLUSIVE, EXIT_NOT_RUN, doubts_json, step_json
from locklab.engine.dry_run import DryRun, WorkerRun
from locklab.engine.model import redaction

#: How many steps to show at each end of a long run, unless --trace is given.
_STEPS_AT_EACH_END = 15
#: The program runs of a search: to find a simple race, and to pass a small program with pauses.
_RUNS_TO_FIND, _RUNS_TO_PASS = 15, 100
_LIMITS = (
    "No invariant was checked. A search can meet further obstacles in code that runs only when "
    "workers compete, when time passes or after a failure."
)


@dataclass(frozen=True)
class DryRunResult:
    """A finished dry run.

    Attributes:
        elapsed_s: how long it took, including the preparation of the initial data.
        seconds_max, moves_max: the limits that a search would have.
    """

    dry_run: DryRun
    elapsed_s: float
    seconds_max: float
    moves_max: int

    @property
    def exit_code(self) -> int:
        return EXIT_NOT_RUN if self.dry_run.obstacles else EXIT_INCONCLUSIVE

    def show(self, as_json: bool, all_steps: bool) -> int:
        """Print the result, and return the exit code."""
        style = Style.of(sys.stdout)
        text = redaction.as_json(self._data()) if as_json else self._text(style, all_steps)
        streams.write(sys.stdout, f"{text}\n")
        return self.exit_code

    @property
    def _runs(self) -> list[WorkerRun]:
        return list(self.dry_run.runs.values())

    @property
    def _program_runs(self) -> int:
        return sum(run.program_runs for run in self._runs)

    @property
    def _setup_s(self) -> float:
        return self.elapsed_s - sum(run.seconds for run in self._runs)

    @property
    def _seconds_per_run(self) -> float | None:
        """None unless every worker got to its end, since a partial run says little."""
        if not self._program_runs or not all(run.ended for run in self._runs):
            return None
        return sum(run.seconds for run in self._runs) / self._program_runs

    def _data(self) -> dict[str, Any]:
        return {
            "verdict": "not run",
            "dry_run": [
                {
                    "worker": run.worker,
                    "steps": list(map(step_json, run.steps)),
                    "ended": run.ended and str(run.ended),
                    "changed": list(run.changed),
                }
                for run in self._runs
            ],
            "doubts": doubts_json(self.dry_run.obstacles),
            "program_runs": self._program_runs,
            "seconds_per_run": self._seconds_per_run,
            "notes": list(self._notes()),
            "exit_code": self.exit_code,
        }

    def _text(self, style: Style, all_steps: bool) -> str:
        obstacles = [style.fit(f"{n}. {each}") for n, each in enumerate(self.dry_run.obstacles, 1)]
        if obstacles:
            headline = f"{_count(len(obstacles), 'obstacle')} found."
        else:
            headline = "no obstacle found. Remove --dry-run to search."
        sections = [
            [style.labelled(style.fit(f"DRY RUN: {headline}"))],
            *(list(_worker_lines(run, style, all_steps)) for run in self._runs),
            [style.labelled(style.fit(line)) for line in self._cost()],
            obstacles and [style.labelled("Obstacles:"), *obstacles],
            [style.labelled("Notes:"), *(style.fit(f"- {note}") for note in self._notes())],
        ]
        return "\n\n".join("\n".join(section) for section in sections if section)

    def _cost(self) -> Iterator[str]:
        if not (run_s := self._seconds_per_run):
            yield "Cost: unknown, because a worker did not get to its end."
            return
        setup_s = self._setup_s
        yield (
            f"Cost: {run_s:.2f} s per run (the average of {self._program_runs}), after "
            f"{setup_s:.1f} s for the initial data."
        )
        yield (
            f"Estimate: finding a simple race takes about {_RUNS_TO_FIND} runs "
            f"({setup_s + _RUNS_TO_FIND * run_s:.0f} s). Passing can take {_RUNS_TO_PASS} "
            f"({setup_s + _RUNS_TO_PASS * run_s:.0f} s), and far more if many commands conflict. "
            f"--seconds {self.seconds_max:g} allows about "
            f"{max(self.seconds_max - setup_s, 0) / run_s:,.0f}."
        )

    def _notes(self) -> Iterator[str]:
        run_s = self._seconds_per_run or 0
        if self._setup_s + _RUNS_TO_PASS * run_s > self.seconds_max:
            yield (
                "A search may run out of time. Increase --seconds, or start with --pauses 0, which "
                "needs fewer runs but lets no lock expire."
            )
        if (steps := sum(len(run.steps) for run in self._runs)) > self.moves_max:
            yield (
                f"The workers take {steps:,} steps together, and --moves is {self.moves_max}. "
                "Reads of data that no worker writes do not count. If a search gives up at that "
                "limit, increase it."
            )
        if self.dry_run.bookkeeping:
            yield (
                "Some changed data looks like a log, a queue or a cache "
                f"({', '.join(sorted(self.dry_run.bookkeeping))}). If only that data differs from "
                "a serial run, the search will be undecided and name the --ignore options."
            )
        if not all(run.ended for run in self._runs):
            yield "A worker was stopped early, so its remaining code may have more obstacles."
        yield _LIMITS


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'s' * (number != 1)}"


def _worker_lines(run: WorkerRun, style: Style, all_steps: bool) -> Iterator[str]:
    ending = "did not finish" if run.ended is None else run.ended.how
    yield style.labelled(f"Worker {run.worker}: {_count(len(run.steps), 'step')}, {ending}.")
    digits = len(str(len(run.steps)))
    indent = " " * (digits + 4)
    folded = [] if all_steps else run.steps[_STEPS_AT_EACH_END:-_STEPS_AT_EACH_END]
    for step in run.steps:
        if not (folded and folded[0].number <= step.number <= folded[-1].number):
            yield style.fill(describe_step(step, all_steps), f"  {step.number:>{digits}}  ", indent)
            yield from (style.fill(note, indent, indent) for note in step.notes)
        elif step is folded[0]:
            yield f"{indent}... {_count(len(folded), 'step')} (add --trace to see every step)"
    yield style.fill(f"Data changed: {', '.join(run.changed) or 'none'}.", "  ", "    ")
