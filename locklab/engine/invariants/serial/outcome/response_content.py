"""Compare the parts of responses with those of a serial run that has the same data and statuses.

The comparison is exact, except that IDs, tokens and timestamps are treated as in the data, under
the same renaming. Only if no serial run matches does `varying_words` find out what else may differ.

A difference may be harmless, so it is a doubt, unless the user has asked to compare the output, or
a client has received a token that was then overwritten.
"""

from __future__ import annotations

import functools
import glob
from collections.abc import Callable, Container, Iterator, Sequence
from typing import NamedTuple

from locklab.engine.invariants.name_guesses import explain_guess, is_cache
from locklab.engine.invariants.serial.comparison.atoms import TOKEN, split
from locklab.engine.invariants.serial.outcome.endings import SERIALLY
from locklab.engine.invariants.serial.outcome.varying_words import VaryingWords
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model.formatting import excerpt, strip_terminal_codes
from locklab.engine.model.option_names import option
from locklab.engine.model.response import (
    FIELD,
    KEY_ORDER,
    SESSION,
    Response,
    is_hidden,
    response_in,
)
from locklab.engine.model.verdict import Doubt, Reason

Finding = str | Doubt | None
#: Adds actual and expected outputs to the comparison, if one renaming still fits everything.
Agrees = Callable[[dict[str, str], dict[str, str]], bool]
_EXCERPT_LENGTH = 100


class ResponsePair(NamedTuple):
    """A worker's responses. `is_certain` if neither a fault nor shared work can explain them."""

    worker: str
    actual: Response
    serial: Response
    is_certain: bool


def outputs_in(run: SoloRun) -> dict[str, str]:
    """Return the parts of a run's response, in which experiments look for generated IDs."""
    response = response_in(run.ended)
    parts = response.compared_parts() if response else {}
    return {_label(name, run.worker): text for name, text in parts.items()}


class ResponseContent:
    """The comparison of responses for one state space."""

    def __init__(self, serial: SerialExecutions) -> None:
        self._serial = serial
        self._functions = serial.comparison.python_workers
        self._stored = functools.cache(self._stored_text)
        self._varying = VaryingWords(serial, self._stored)
        self._has_objected = False

    def decide(self, check: Callable[[bool], Finding]) -> Finding:
        """Run `check(may_experiment)`. Experiments cost program runs, so it begins without."""
        self._has_objected = False
        finding = check(False)
        return check(True) if finding and self._has_objected else finding

    def objections(
        self,
        pairs: Sequence[ResponsePair],
        states: tuple[int, int],
        agrees: Agrees,
        may_experiment: bool,
    ) -> Iterator[str | Doubt]:
        """Object to the first part that differs. `states` are the actual and the serial data."""
        actual: dict[str, str] = {}
        expected: dict[str, str] = {}
        parts = {}
        stored = " ".join(map(self._stored, states)) if pairs else ""
        elapsed_ms = max(map(self._serial.now_ms, states))
        for pair in pairs:
            ours, theirs = pair.actual.compared_parts(), pair.serial.compared_parts()
            for name in ours | theirs:
                texts = ours.get(name, ""), theirs.get(name, "")
                if self._is_compared(name, texts):
                    label = _label(name, pair.worker)
                    parts[label] = pair, name
                    if may_experiment:
                        texts = self._varying.normalize(pair.worker, name, texts, elapsed_ms)
                    actual[label], expected[label] = (
                        self._with_fixed_tokens(text, stored) for text in texts
                    )
        if not parts or agrees(actual, expected):
            return
        self._has_objected = True
        for label in sorted(parts, key=lambda label: is_hidden(parts[label][1])):
            if not agrees({label: actual[label]}, {label: expected[label]}):
                yield self._objection(*parts[label], states)
                return

    def _is_compared(self, name: str, texts: tuple[str, str]) -> bool:
        """An extra key is a part of its own, which may be ignored, so it is no other order."""
        if name.endswith(KEY_ORDER) and set(texts[0].split()) != set(texts[1].split()):
            return False
        return not self._serial.comparison.ignored.covers_part(name)

    def _with_fixed_tokens(self, text: str, stored: Container[str]) -> str:
        """Quote what only looks like a token, such as a checksum, so that it is not renamed."""
        atoms, suffix = split(text)
        pieces: list[str] = []
        for atom in atoms:
            is_linked = atom.is_label(self._functions) or atom.text in stored
            pieces += (
                atom.prefix,
                f"x{atom.text}" if atom.kind == TOKEN and not is_linked else atom.text,
            )
        return "".join([*pieces, suffix])

    def _stored_text(self, store_state: int, caches: bool = True) -> str:
        """Return the names and values of everything that the workers have stored."""
        return " ".join(
            text or ""
            for record in self._serial.comparison.delta(store_state).added
            if caches or not is_cache(record)
            for text in (record.name, *(cell.text for cell in record.cells))
        )

    def _overwritten_token(self, ours: str, theirs: str, states: tuple[int, int]) -> str | None:
        """Return a token that is not stored, in a place where the serial response's is."""
        actual, expected = (self._labels_in(self._stored(state, False)) for state in states)
        lost = [token for token in self._labels_in(ours) if token not in actual]
        are_stored = [token in expected for token in self._labels_in(theirs)]
        return lost[0] if any(are_stored) and len(lost) > are_stored.count(False) else None

    def _labels_in(self, text: str) -> list[str]:
        return [atom.text for atom in split(text).atoms if atom.is_label(self._functions)]

    def _objection(self, pair: ResponsePair, name: str, states: tuple[int, int]) -> str | Doubt:
        ours, theirs = (each.compared_parts().get(name, "") for each in (pair.actual, pair.serial))
        start = f"worker {pair.worker} got {pair.actual.status} with"
        is_certain = pair.is_certain and not is_hidden(name)
        if is_certain and (token := self._overwritten_token(ours, theirs, states)):
            return (
                f"{start} {token} in {_place(name)}, and that value is not stored at the end. It "
                f"would have got the stored value {SERIALLY}"
            )
        difference = f"{start} {_quoted(ours, theirs)} in {_place(name)}, "
        if ours == theirs:
            difference += f"which would refer to other data {SERIALLY}"
        else:
            difference += f"but would have got {_quoted(theirs, ours)} {SERIALLY}"
        if is_certain and pair.actual.output == "compare":
            return difference
        if is_hidden(name) or name.startswith(f"{FIELD}."):
            hint = f"To leave out only that part, add {option('ignore', (glob.escape(name),))}."
        else:
            switch = option("output", '"ignore"')
            hint = f"Or add {switch}, which compares the data and the status."
        if is_certain and (tokens := self._labels_in(theirs)):
            stored = self._serial.comparison.delta(states[1]).added
            caches = (each for each in stored if is_cache(each) and tokens[0] in str(each))
            hint = f"{hint} {explain_guess(caches, 'a value in it may be replaced')}".rstrip()
        return Doubt(Reason.OUTCOME_DIFFERS, {"difference": difference}, hint=hint)


def _label(name: str, worker: str) -> str:
    return f"{name} of {worker}"


def _place(name: str) -> str:
    kind, _, own_name = name.partition(".")
    places = {FIELD: "the field", SESSION: "its session"}
    return f"{places.get(kind, f'the {kind}')} {own_name}".strip()


def _quoted(text: str, other: str) -> str:
    return f"'{strip_terminal_codes(excerpt(text, other, _EXCERPT_LENGTH))}'" if text else "nothing"
