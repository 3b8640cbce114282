"""Describe the responses of a schedule beside those of the serial runs."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from locklab.engine.model.commands import Ended, Pending
from locklab.engine.model.formatting import (
    ELLIPSIS,
    apply_display_names,
    common_prefix_length,
    strip_terminal_codes,
)
from locklab.engine.model.timestamps import find_timestamps
from locklab.engine.model.value_guesses import IN_MESSAGE
from locklab.web.responses.response import (
    BODY,
    COOKIE,
    FIELD,
    Response,
    is_encrypted,
    is_hidden,
    response_in,
)

#: Responses by worker. Those of a serial run are in its order.
Responses = Mapping[str, Response]
_ORDINALS = "first", "second", "third", "fourth", "fifth"
_MAX_ORDERS = 2
_MAX_QUOTE, _CONTEXT = 50, 15
#: The name under which a response's visible text is listed among its parts.
_TEXT = ""


class _Difference(NamedTuple):
    """Where a response first differs from that of a serial run, in one of its parts."""

    status: int
    part: str
    position: int
    in_values: bool

    def label(self, response: Response) -> str:
        """Return the status of any response, with what it has in this place."""
        text = _parts(response).get(self.part)
        if response.status != self.status or not text:
            return _status(response)
        if len(text) > _MAX_QUOTE:
            start = max(self.position - _CONTEXT, 0)
            end = start + _MAX_QUOTE
            text = ELLIPSIS * (start > 0) + text[start:end] + ELLIPSIS * (end < len(text))
        if self.part not in (_TEXT, BODY):
            text = f"{self.part.removeprefix(f'{FIELD}.')}: {text}"
        elif not text.startswith(("{", "[")):
            text = f'"{text}"'
        return f"{response.headline()} ({strip_terminal_codes(text)})"


def responses_in(endings: Mapping[str, Pending]) -> dict[str, Response]:
    """Return the responses of the workers that have received one."""
    return {
        worker: response
        for worker, ended in endings.items()
        if isinstance(ended, Ended) and (response := response_in(ended))
    }


def compare_responses(actual: Responses, serial: Sequence[Responses]) -> str:
    """Say what the workers got, and what they get in the serial runs.

    If the statuses do not show a difference, one part that differs is quoted. Timestamps and
    encrypted cookies are left out, because they differ between most runs.

    >>> ok, used = Response(200), Response(403)
    >>> compare_responses({"A": ok, "B": ok}, [{"A": ok, "B": used}, {"B": ok, "A": used}])
    'both got 200; one at a time, the second gets 403'
    >>> compare_responses({"A": Response(500), "B": ok}, [{"A": ok, "B": ok}])
    'A got 500 and B got 200; one at a time, each gets 200'
    >>> one, two = Response(200, body="order 1"), Response(200, body="order 2")
    >>> compare_responses({"A": two}, [{"A": one}])
    'A got 200 ("order 2"); one at a time, A gets 200 ("order 1")'
    """
    label: Callable[[Response], str] = _status
    alike = [run for run in serial if _labels(run, label) == _labels(actual, label)]
    difference = min((_differences(actual, run) for run in alike), key=_distance, default=[])
    if difference:
        label = difference[0].label
    ours = _labels(actual, label)
    orders = sorted({tuple(_labels(run, label).items()) for run in serial})
    common = set(ours.values())
    if len(common) == 1 and len(ours) > 1:
        text = f"{'both' if len(ours) == 2 else f'all {len(ours)}'} got {min(common)}"
    else:
        text = " and ".join(f"{worker} got {got}" for worker, got in ours.items())
    if not orders:
        return text
    if alike and not difference:
        fewest = min((_left_out(actual, run) for run in alike), key=len)
        left_out = " and ".join(fewest)
        return f"{text}, as in a serial run{left_out and f', apart from {left_out}'}"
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


def _status(response: Response) -> str:
    return response.quoted() if response.is_refusal or response.is_failure else response.headline()


def _labels(responses: Responses, label: Callable[[Response], str]) -> dict[str, str]:
    return {worker: label(response) for worker, response in responses.items()}


def _parts(response: Response) -> dict[str, str]:
    """Return the compared parts. The visible text comes first, unless it is long JSON."""
    parts, text = response.compared_parts(), apply_display_names(response.body)
    is_long_json = BODY not in parts and len(text) > _MAX_QUOTE
    if parts and not is_long_json:
        parts = {_TEXT: text} | parts
    encrypted = _encrypted_cookies(response)
    return {
        name: "<encrypted>" if name in encrypted else _without_timestamps(part)
        for name, part in parts.items()
    }


def _encrypted_cookies(response: Response) -> set[str]:
    cookies = ((name, text) for name, text in response.parts if name.startswith(f"{COOKIE}."))
    return {apply_display_names(name) for name, text in cookies if is_encrypted(text)}


def _left_out(actual: Responses, serial: Responses) -> list[str]:
    """Say what differs between responses that have no `_differences`."""
    kinds = set()
    for worker, response in actual.items():
        encrypted, theirs = _encrypted_cookies(response), serial[worker].compared_parts()
        for name, text in response.compared_parts().items():
            if text != theirs.get(name):
                kinds.add("encrypted cookies" if name in encrypted else "timestamps")
    return sorted(kinds)


def _without_timestamps(text: str) -> str:
    for match in reversed(find_timestamps(text)):
        text = f"{text[: match.start]}<time>{text[match.end :]}"
    return text


def _differences(actual: Responses, serial: Responses) -> list[_Difference]:
    """Return the parts that differ: first those with another message, then with other values."""
    found = []
    for worker, response in actual.items():
        ours, theirs = _parts(response), _parts(serial[worker])
        for name in ours | theirs:
            texts = [ours.get(name, ""), theirs.get(name, "")]
            if texts[0] != texts[1]:
                in_values = len({IN_MESSAGE.sub("#", text) for text in texts}) == 1
                found.append(
                    _Difference(response.status, name, common_prefix_length(texts), in_values)
                )
    return sorted(found, key=lambda each: (is_hidden(each.part), each.in_values))


def _distance(differences: list[_Difference]) -> tuple[int, list[_Difference]]:
    return len(differences), differences
