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


def with_further(doubts: Sequence[Doubt]) -> list[Doubt]:
    """Append the doubts that would appear once these are dismissed."""
    known = {each.kind for each in doubts}
    further = {each.kind: each for doubt in doubts for each in doubt.further}
    return [*doubts, *(each for kind, each in further.items() if kind not in known)]


def ignored_by(doubts: Iterable[Doubt]) -> tuple[str, ...]:
    """Return the patterns that these doubts suggest ignoring."""
    values = (each.retry_with.get("ignore") for each in doubts)
    return tuple(dict.fromkeys(p for each in values if isinstance(each, tuple) for p in each))


def dismissals(doubts: Iterable[Doubt]) -> dict[str, str | int | tuple[str, ...]]:
    """Return the options that dismiss all of these doubts, or none if one has no such option."""
    options: dict[str, str | int | tuple[str, ...]] = {}
    for doubt in doubts:
        if not doubt.dismissal:
            return {}
        for name, value in doubt.dismissal.items():
            if isinstance(value, tuple) and isinstance(known := options.get(name), tuple):
                value = tuple(dict.fromkeys(known + value))
            options[name] = value
    return options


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
