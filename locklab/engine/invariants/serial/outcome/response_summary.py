"""Describe the responses of a schedule beside those of the serial runs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from locklab.engine.model.commands import Ended, Pending
from locklab.engine.model.response import Response, response_in

#: Responses by worker. Those of a serial run are in its order.
Responses = Mapping[str, Response]
_ORDINALS = "first", "second", "third", "fourth", "fifth"
_MAX_ORDERS = 2


def responses_in(endings: Mapping[str, Pending]) -> dict[str, Response]:
    """Return the responses of the workers that have received one."""
    return {
        worker: response
        for worker, ended in endings.items()
        if isinstance(ended, Ended) and (response := response_in(ended))
    }


def compare_responses(actual: Responses, serial: Sequence[Responses]) -> str:
    """Say what the workers got, and what they get in the serial runs.

    >>> ok, used = Response(200), Response(403)
    >>> compare_responses({"A": ok, "B": ok}, [{"A": ok, "B": used}, {"B": ok, "A": used}])
    'both got 200; one at a time, the second gets 403'
    >>> compare_responses({"A": Response(500), "B": ok}, [{"A": ok, "B": ok}])
    'A got 500 and B got 200; one at a time, each gets 200'
    """
    everything = [each for responses in (actual, *serial) for each in responses.values()]

    def label(response: Response) -> str:
        is_ambiguous = any(
            other.status == response.status and not other.resembles(response)
            for other in everything
        )
        needs_body = is_ambiguous or response.status >= 400
        return response.quoted() if needs_body else response.status_and_target

    ours = {worker: label(response) for worker, response in actual.items()}
    orders = sorted(
        {tuple((worker, label(each)) for worker, each in order.items()) for order in serial}
    )
    common = set(ours.values())
    if len(common) == 1 and len(ours) > 1:
        text = f"{'both' if len(ours) == 2 else f'all {len(ours)}'} got {min(common)}"
    else:
        text = " and ".join(f"{worker} got {got}" for worker, got in ours.items())
    if not orders:
        return text
    if ours in map(dict, orders):
        return f"{text}, as in a serial run"
    sequences = {tuple(got for _, got in order) for order in orders}
    if len(sequences) == 1 and len(ours) > 1:
        if len(set(min(sequences))) == 1:
            return f"{text}; one at a time, each gets {min(sequences)[0]}"
        places = zip(_ORDINALS, min(sequences), strict=False)
        others = [f"the {place} gets {got}" for place, got in places if {got} != common]
        return f"{text}; one at a time, {' and '.join(others)}"
    alternatives = (
        " and then ".join(f"{worker} gets {got}" for worker, got in order)
        for order in orders[:_MAX_ORDERS]
    )
    return f"{text}; one at a time, {', or '.join(alternatives)}"
