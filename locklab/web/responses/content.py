"""Compare the parts of responses with those of a serial run that has the same data and statuses.

The comparison is exact, except that IDs, tokens and timestamps are treated as in the data, under
the same renaming. Only if no serial run matches does `varying_words` find out what else may differ.
For example, a serial run gives worker A the response {"seat": 1, "csrf": "x9Tq4Lm2"}:

    A's response in a schedule         exactly    after the experiments
    {"seat": 1, "csrf": "x9Tq4Lm2"}    matches    (not needed)
    {"seat": 1, "csrf": "Zk81pWc3"}    differs    matches, and csrf is listed as not compared
    {"seat": 2, "csrf": "Zk81pWc3"}    differs    differs in the field seat

A difference may be harmless, so it is a doubt, unless the user has asked to compare the output, or
a client has received a token that was then overwritten.

Known gaps:

* A refused request (4xx or 503) is judged by its status, so a 409 with a misleading message passes.
* The contents of encrypted cookies, some headers and, after a pause, time-dependent values are not
  compared. A random ID inside a JWT is not matched with the ID in the database.
"""

import functools
import glob
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from locklab.engine.invariants.name_guesses import explain_guess, is_cache
from locklab.engine.invariants.serial.comparison.atoms import TOKEN, split
from locklab.engine.invariants.serial.comparison.differences import SERIALLY
from locklab.engine.invariants.serial.comparison.ignored import Ignored
from locklab.engine.invariants.serial.outcome.answer_checks import Agrees
from locklab.engine.invariants.serial.outcome.data_check import Explanation
from locklab.engine.invariants.serial.outcome.evidence import Evidence
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.formatting import excerpt, strip_terminal_codes
from locklab.engine.model.option_names import option
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.model.violations import Breach, Violation
from locklab.web.responses.response import (
    FIELD,
    KEY_ORDER,
    SESSION,
    Response,
    is_hidden,
    is_ignored,
    part_label,
    response_in,
)
from locklab.web.responses.varying_words import VaryingWords

_EXCERPT_LENGTH = 100


class _Pair(NamedTuple):
    """A worker's response in the schedule and in the serial run."""

    worker: str
    actual: Response
    serial: Response
    is_certain: bool


class _Part(NamedTuple):
    """One part of a worker's response, such as a cookie, in the schedule and in the serial run."""

    pair: _Pair
    name: str
    actual: str
    serial: str


def objections(
    serial: SerialExecutions,
    workers: Sequence[Evidence],
    states: tuple[int, int],
    agrees: Agrees,
    may_experiment: bool,
) -> Iterator[Explanation]:
    """Object to the first part that differs."""
    pairs = [
        _Pair(w.worker, w.ended.value, w.run.ended.value, _is_certain(w)) for w in workers if w.run
    ]
    ignored = serial.comparison.ignored
    return serial.shared(_Content).objections(pairs, ignored, states, agrees, may_experiment)


class _Content:
    """The comparison of responses for one state space."""

    def __init__(self, serial: SerialExecutions) -> None:
        self._serial = serial
        self._functions = serial.comparison.python_workers
        self._stored = functools.cache(self._stored_text)
        self._varying = VaryingWords(serial, self._stored)
        self._with_fixed_tokens = functools.lru_cache(maxsize=64)(self._fix_tokens)

    def objections(
        self,
        pairs: Sequence[_Pair],
        ignored: Ignored,
        states: tuple[int, int],
        agrees: Agrees,
        may_experiment: bool,
    ) -> Iterator[Explanation]:
        parts = [part for pair in pairs for part in self._parts_of(pair, ignored)]
        if not parts or self._match(parts, states, agrees):
            return
        if may_experiment:
            parts, uncompared = self._normalized(parts, max(map(self._serial.now_ms, states)))
            if self._match(parts, states, agrees):
                self._serial.space.findings.uncompared.update(uncompared)
                return
        yield functools.partial(self._clearest_objection, parts, states, agrees)

    def _clearest_objection(
        self, parts: list[_Part], states: tuple[int, int], agrees: Agrees
    ) -> str | Doubt:
        """Quote a response that no serial run has, such as "Busy", rather than the winner's.

        This chooses only the wording, so a doubt never replaces a violation, or the reverse.
        """
        ordered = sorted(parts, key=lambda part: is_hidden(part.name))
        others = (part for part in ordered if not self._match([part], states, agrees))
        first = next(others, ordered[0])
        objection = self._objection(first.pair, first.name, states)
        for part in others if self._is_usual(first.pair) else ():
            if not (is_hidden(part.name) or self._is_usual(part.pair)):
                clearer = self._objection(part.pair, part.name, states)
                if isinstance(clearer, Doubt) == isinstance(objection, Doubt):
                    return clearer
        return objection

    def _is_usual(self, pair: _Pair) -> bool:
        """Whether the worker gets such a response in some serial run."""
        results = self._serial.results(self._serial.worker_names)
        runs = (run for result in results for run in result.runs if run.worker == pair.worker)
        return any((usual := response_in(r.ended)) and pair.actual.resembles(usual) for r in runs)

    def _parts_of(self, pair: _Pair, ignored: Ignored) -> Iterator[_Part]:
        ours, theirs = pair.actual.compared_parts(), pair.serial.compared_parts()
        for name in ours | theirs:
            texts = ours.get(name, ""), theirs.get(name, "")
            if self._is_compared(name, texts, ignored):
                yield _Part(pair, name, *texts)

    def _normalized(self, parts: list[_Part], elapsed_ms: int) -> tuple[list[_Part], set[str]]:
        """Take out the words that may vary, and say where that has hidden a difference.

        Encrypted data looks like a random value, so such a difference may still be a bug.
        """
        normalized, uncompared = [], set()
        for pair, name, actual, serial in parts:
            ours, theirs = self._varying.normalize(pair.worker, name, actual, serial, elapsed_ms)
            normalized.append(_Part(pair, name, ours.text, theirs.text))
            if ours.removed != theirs.removed:
                place = "the session" if name == SESSION else _place(name)
                uncompared.add(f"a random, encrypted or time-dependent value in {place}")
        return normalized, uncompared

    def _match(self, parts: list[_Part], states: tuple[int, int], agrees: Agrees) -> bool:
        """Whether these parts are equal under the renaming of the data."""
        stored = " ".join(map(self._stored, states))
        actual, expected = {}, {}
        for part in parts:
            label = part_label(part.name, part.pair.worker)
            actual[label] = self._with_fixed_tokens(part.actual, stored)
            expected[label] = self._with_fixed_tokens(part.serial, stored)
            if split(actual[label]).template != split(expected[label]).template:
                return False  # No renaming changes the fixed text, and this is much quicker.
        return agrees(actual, expected)

    def _is_compared(self, name: str, texts: tuple[str, str], ignored: Ignored) -> bool:
        """The order of keys counts only if they are the same, since an extra one may be ignored."""
        if name.endswith(KEY_ORDER) and set(texts[0].split()) != set(texts[1].split()):
            return False
        return not is_ignored(name, ignored)

    def _fix_tokens(self, text: str, stored: str) -> str:
        """Quote what only looks like a token, such as a checksum, so that it is not renamed."""
        atoms, suffix = split(text)
        pieces: list[str] = []
        for atom in atoms:
            is_fixed = atom.kind == TOKEN and not (
                atom.is_label(self._functions) or atom.text in stored
            )
            pieces += atom.prefix, f"x{atom.text}" if is_fixed else atom.text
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

    def _objection(self, pair: _Pair, name: str, states: tuple[int, int]) -> str | Doubt:
        ours, theirs = (each.compared_parts().get(name, "") for each in (pair.actual, pair.serial))
        start = f"worker {pair.worker} got {pair.actual.status_name} with"
        is_certain = pair.is_certain and not is_hidden(name)
        if is_certain and (token := self._overwritten_token(ours, theirs, states)):
            return Violation(
                f"{start} {token} in {_place(name)}, and that value is not stored at the end. It "
                f"would have got the stored value {SERIALLY}",
                Breach.ENDING,
                workers=[pair.worker],
            )
        difference = f"{start} {_quoted(ours, theirs)} in {_place(name)}, "
        if ours == theirs:
            difference += f"which would refer to other data {SERIALLY}"
        else:
            difference += f"but would have got {_quoted(theirs, ours)} {SERIALLY}"
        difference = Violation(difference, Breach.ENDING, workers=[pair.worker])
        if is_certain and pair.actual.output == "compare":
            return difference
        if is_hidden(name) or name.startswith(f"{FIELD}."):
            hint = f"If it is harmless, add {option('ignore', (glob.escape(name),))}."
        else:
            switch = option("output", '"ignore"')
            hint = f"If it is harmless, add {switch}, which compares the data and the status."
        if is_certain and (tokens := self._labels_in(theirs)):
            stored = self._serial.comparison.delta(states[1]).added
            caches = (each for each in stored if is_cache(each) and tokens[0] in str(each))
            hint = f"{hint} {explain_guess(caches, 'a value in it may be replaced')}".rstrip()
        return Doubt(Reason.OUTCOME_DIFFERS, {"difference": difference}, hint=hint)


def _is_certain(evidence: Evidence) -> bool:
    """Whether neither a fault nor shared work can explain another response."""
    return not (evidence.faulted or evidence.may_have_shared_work())


def _place(name: str) -> str:
    kind, _, own_name = name.partition(".")
    places = {FIELD: "the field", SESSION: "its session"}
    return f"{places.get(kind, f'the {kind}')} {own_name}".strip()


def _quoted(text: str, other: str) -> str:
    return f"'{strip_terminal_codes(excerpt(text, other, _EXCERPT_LENGTH))}'" if text else "nothing"
