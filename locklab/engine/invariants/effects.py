"""Count side effects, such as charging a card.

An effect is the event `effect(key, idempotency_key=None)`, where `key` names the operation. The
receiver is assumed to discard every request whose idempotency key it has seen before.
"""

from collections.abc import Hashable, Iterable
from typing import NamedTuple

from locklab.engine.model.events import Event


class SideEffect(NamedTuple):
    operation: Hashable
    idempotency_key: str = ""

    @classmethod
    def of(cls, event: Event) -> SideEffect:
        key = dict(event.details).get("idempotency_key")
        return cls(event["key"], "" if key is None else str(key))

    def is_discarded_after(self, earlier: Iterable[SideEffect]) -> bool:
        key = self.idempotency_key
        return bool(key) and any(effect.idempotency_key == key for effect in earlier)


def add_effects(effects: tuple[SideEffect, ...], events: Iterable[Event]) -> tuple[SideEffect, ...]:
    """Add the effects that the receiver accepts. Sorting lets equivalent states merge."""
    for effect in (SideEffect.of(event) for event in events if event.name == "effect"):
        if not effect.is_discarded_after(effects):
            effects = tuple(sorted((*effects, effect), key=repr))
    return effects
