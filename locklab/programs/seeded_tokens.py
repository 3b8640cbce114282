"""Tell seeded tokens from constants, although both are the same in every run of a search.

A separate run gets the same replies but other random bytes. The values that change are tokens, and
get labels such as `token-A-1`. The commands of that run never reach a store.

If nothing changes, that run can continue to the end and serve as the check for determinism. The run
that would have done so is then free to explore another branch.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from locklab.engine.model.commands import Reply
from locklab.engine.model.errors import LabkitError
from locklab.engine.runtime.time_limit import OutOfTime
from locklab.programs.action import Action
from locklab.programs.controller import Controller
from locklab.programs.determinism import seeding
from locklab.programs.determinism.random_values import (
    MEASURED,
    RANDOM,
    UNEXPLAINED,
    Difference,
    differences,
)
from locklab.programs.restarts import with_restarts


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
        self._has_differed = False  # in a token or a number, in one of those steps

    def tokens(self, path: Sequence[Step]) -> list[Difference]:
        """Return the tokens in the last step, or none if every variant takes another path."""
        for _ in seeding.VARIANTS:
            if (found := self._follow(path)) is not None:
                return [difference for difference in found if difference.kind == RANDOM]
            self.stop()
            self._variants.append(self._variants.pop(0))
        return []

    def reproduces(self, path: Sequence[Step]) -> bool:
        """Whether a run that has already started repeats all these steps, despite its other seed.

        A token counts as a difference, because it can hide a change in the number next to it.
        """
        if self._has_differed or not self._can_continue(path):
            return False
        is_same = self._follow(path) is not None and not self._has_differed
        self.stop()
        return is_same

    def _can_continue(self, path: Sequence[Step]) -> bool:
        is_on_path = self._done == path[: len(self._done)]
        return self._run is not None and is_on_path and self._run.is_resumable

    def _follow(self, path: Sequence[Step]) -> list[Difference] | None:
        """Return the differences in the last step, or None if the run leaves the path."""
        try:
            return self._advance(path)
        except OutOfTime:
            raise
        except LabkitError:
            return None  # other random choices have led to code that the search does not run

    @with_restarts
    def _advance(self, path: Sequence[Step]) -> list[Difference] | None:
        if not self._can_continue(path):
            self.stop()
        self._run, found = self._run or self._start_process(self._variants[0]), None
        for step in path[len(self._done) :]:
            if (found := _repeat(self._run, step)) is None:
                break
            self._done.append(step)
            self._has_differed |= any(each.kind in (RANDOM, UNEXPLAINED) for each in found)
        return found

    def stop(self) -> None:
        if self._run is not None:
            self._run.terminate()
        self._run, self._done, self._has_differed = None, [], False


def _repeat(run: Controller, step: Step) -> list[Difference] | None:
    """Return the differences in a step, or None if there are more than tokens and numbers."""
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
    return found


def _without_digits(value: bytes) -> bytes:
    return value.translate(None, b"0123456789")
