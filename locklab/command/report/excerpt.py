"""The steps of a trace that a report shows, with their source lines."""

from collections.abc import Iterable, Iterator, Mapping, Set
from dataclasses import dataclass
from itertools import groupby

from locklab.command.report.sources import SourceLine
from locklab.engine.model import schedule as moves
from locklab.engine.model.trace import Step, Trace


@dataclass(frozen=True)
class Excerpt:
    """A trace, the numbers of its `relevant` steps, and source lines by step number."""

    trace: Trace
    relevant: Set[int]
    sources: Mapping[int, list[SourceLine]]

    def is_relevant(self, step: Step) -> bool:
        return step.number in self.relevant

    def rows(self, all_steps: bool) -> Iterator[Step | str]:
        """Yield the steps to show, and a placeholder for each run of other steps."""
        for is_relevant, group in groupby(self.trace.steps, self.is_relevant):
            steps = list(group)
            if is_relevant or all_steps:
                yield from steps
            else:
                workers = {str(step.move) for step in steps if step.move.kind != moves.TIME}
                of = f" of {' and '.join(sorted(workers))}" if workers else ""
                waits = ", as time passes" * any(step.move.kind == moves.TIME for step in steps)
                yield f"... {len(steps)} step{'s' * (len(steps) > 1)}{of}{waits}"

    def main_source(self, step: Step) -> SourceLine | None:
        """Return the user's line that best tells a step from the same worker's other steps.

        That is the caller of a helper that sends every query, but the line within a service that
        each worker calls from another place. In a tie, the innermost line wins.
        """
        lines = self.sources.get(step.number, [])
        siblings = (each for each in self.trace.steps if each.move.worker == step.move.worker)
        places = {tuple(self.sources.get(each.number, ())) for each in siblings}
        return min(
            lines,
            key=lambda line: (line.is_library, sum(line in place for place in places)),
            default=None,
        )

    def source_lines(self, step: Step) -> Iterator[tuple[str, str]]:
        return locations(self.sources.get(step.number, ()))


def locations(sources: Iterable[SourceLine]) -> Iterator[tuple[str, str]]:
    """Yield each location of a step, with the code at that location."""
    for index, source in enumerate(sources):
        yield f"{'called from ' if index else ''}{source}", source.code
