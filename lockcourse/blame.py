"""Find the step to which a demonstration's red label belongs.

A chapter names the damage that its text describes, but no step number. Each function here yields
the steps that really do that damage, so after an edit the label moves or disappears.
"""

from collections.abc import Callable, Iterator
from itertools import islice

from locklab.drawing.damage import deleted_locks
from locklab.drawing.story import Story
from locklab.drawing.vocabulary import LOCK_KEYS
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.schedule import CRASH
from locklab.engine.model.trace import Trace


def _second_acquires(story: Story) -> Iterator[int]:
    for key in story.leases:
        holder = None
        for step in story.trace.steps:
            was_held = key in step.transition.before
            if was_held and key in step.transition.overwritten_keys and step.move.worker != holder:
                yield step.number
            if not was_held:
                holder = step.move.worker


def _crashes_without_ttl(story: Story) -> Iterator[int]:
    steps = story.trace.steps
    for key, leases in story.leases.items():
        lock = steps[-1].transition.after.get(key)
        if lock and lock.expires_at_ms is None:
            crash = f"{leases[-1].workers}{CRASH}"
            yield from (step.number for step in steps if str(step.move) == crash)


def _repeated_credits(story: Story) -> Iterator[int]:
    changes = (
        at
        for at, access in story.accesses
        if (access.action, access.column) == ("change", "credit")
    )
    return islice(changes, 1, None)


_FINDERS: dict[str, Callable[[Story], Iterator[int]]] = {
    "acquires the lock too": _second_acquires,
    "leaves the lock without a TTL": _crashes_without_ttl,
    "deletes another's lock": lambda story: (damage.at for damage in deleted_locks(story)),
    "credits the payment again": _repeated_credits,
}


def blame(trace: Trace, label: str) -> tuple[int, str] | None:
    """Return the `damage` for `timeline`, or None to let it choose a step itself."""
    if label and label not in _FINDERS:
        raise LabkitError(f"damage={label!r}: leave it out, or use one of {list(_FINDERS)}.")
    if not (label and trace.broken):
        return None
    return next(((at, label) for at in _FINDERS[label](Story(trace, LOCK_KEYS))), None)
