"""Choose the doubts to report, so that the user can resolve all of them before the next search."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace

from locklab.engine.model.reasons import Gap, Rank
from locklab.engine.model.verdict import Doubt

_READING_ORDER = {Rank.OBSTACLE, Rank.FAILURE}, {Rank.MISTAKE}, {Rank.INTERFERENCE}, {Rank.SYMPTOM}
#: An error of a program starts with the worker and then gives the command line.
_PROGRAM_ERROR = re.compile(r"^Worker [A-Z], ")


def by_priority(doubts: Sequence[Doubt]) -> tuple[Doubt, ...]:
    """Start with the first doubt of each gap and the first without one. The rest follow alike."""
    doubts = sorted(doubts, key=lambda doubt: doubt.rank is Rank.ENDLESS)
    groups = [[e for e in doubts if e.reason.entry.gap is gap] for gap in (*Gap, None)]
    firsts = (group[0] for group in groups if group)
    return (*firsts, *(each for group in groups for each in group[1:]))


def most_specific_first(doubts: Iterable[Doubt]) -> list[Doubt]:
    """Order doubts for a reader: obstacles, mistakes, symptoms, and then the rest as they came.

    Among equals, a doubt with a trace comes first, because a report shows only the trace of its
    first doubt.
    """
    with_trace_first = sorted(doubts, key=lambda doubt: doubt.trace is None)
    return sorted(with_trace_first, key=lambda e: [e.rank not in ranks for ranks in _READING_ORDER])


def is_about_the_code(doubt: Doubt) -> bool:
    """Whether the search saw the code go wrong, which matters more than that it was cut short."""
    return doubt.rank in (Rank.MISTAKE, Rank.SYMPTOM)


def independent_doubts(doubts: Iterable[Doubt | None], *, is_complete: bool) -> tuple[Doubt, ...]:
    """Leave out repetitions, endless loops, and the doubts that follow from an earlier one.

    Args:
        doubts: in order of priority.
        is_complete: whether the search or run came to its end. If not, it cannot show that
            something never or always happens.
    """
    unfounded = {Rank.ENDLESS} if is_complete else {Rank.ENDLESS, Rank.ABSENCE, Rank.FAILURE}
    explained: set[str] = set()
    by_text: dict[str, Doubt] = {}
    for doubt in filter(None, doubts):
        # An error about a blocked connection has already named the server, and the remedy.
        resources = str(doubt.details.get("resources", ""))
        is_known = resources and any(resources in text for text in by_text)
        if not (doubt.rank in unfounded or doubt.reason in explained or is_known):
            by_text.setdefault(_PROGRAM_ERROR.sub("", str(replace(doubt, hint=None))), doubt)
            explained.add(doubt.reason.entry.explains)
            if doubt.rank is Rank.FAILURE:
                unfounded.add(Rank.ABSENCE)
    return tuple(by_text.values())
