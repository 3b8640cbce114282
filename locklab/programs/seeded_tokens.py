"""Tell seeded tokens from constants, although both are the same in every run of a search.

A separate run gets the same replies but other random bytes. The values that change are tokens, and
get labels such as `token-A-1`. The commands of that run never reach a store.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from locklab.engine.model.commands import Reply
from locklab.engine.model.errors import LabkitError
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.programs.controller import Action, Controller
from locklab.programs.determinism import seeding
from locklab.programs.determinism.random_values import (
    MEASURED,
    RANDOM,
    UNEXPLAINED,
    Difference,
    differences,
)


class Step(NamedTuple):
    """A reply, the time of its delivery, and what the program did next."""

    reply: Reply
    now_ms: int
    action: Action


class TokenFinder:
    """Finds the tokens of one worker. `start_process` starts it with a variant of its seed."""

    def __init__(self, start_process: Callable[[int], Controller]) -> None:
        self._start_process = start_process
        self._variants = list(seeding.VARIANTS)
        self._run: Controller | None = None
        self._done: list[Step] = []

    def tokens(self, path: Sequence[Step]) -> list[Difference]:
        """Return the tokens in the last step, or none if every variant takes another path."""
        for _ in seeding.VARIANTS:
            try:
                if (tokens := self._follow(path)) is not None:
                    return tokens
            except OutOfTime:
                raise
            except LabkitError:
                pass  # other random choices have led to code that the search does not run
            self._stop()
            self._variants.append(self._variants.pop(0))
        return []

    def _follow(self, path: Sequence[Step]) -> list[Difference] | None:
        if self._run is None or self._done != path[: len(self._done)] or not self._run.is_resumable:
            self._stop()
            self._run = self._start_process(self._variants[0])
        tokens = None
        for step in path[len(self._done) :]:
            if (tokens := _repeat(self._run, step)) is None:
                break
            self._done.append(step)
        return tokens

    def _stop(self) -> None:
        if self._run is not None:
            self._run.terminate()
        self._run, self._done = None, []


def _repeat(run: Controller, step: Step) -> list[Difference] | None:
    """Return the tokens in a step, or None if the run differs in more than tokens and numbers."""
    action, value_map = run.resume(step.reply, step.now_ms), run.value_map
    if type(action.pending) is not type(step.action.pending):
        return None
    pids = value_map.canonical_pid, value_map.pid
    found = list(differences(step.action.signature, action.signature, pids))
    for kind, canonical, actual in found:
        if kind not in (UNEXPLAINED, MEASURED):
            value_map.bind(canonical, actual)
        elif kind == UNEXPLAINED and _without_digits(canonical) != _without_digits(actual):
            return None
    value_map.bind_process_id(found, action.values)
    return [difference for difference in found if difference.kind == RANDOM]


def _without_digits(value: bytes) -> bytes:
    return value.translate(None, b"0123456789")
