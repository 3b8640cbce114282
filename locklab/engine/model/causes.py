"""Describe a worker that starts only after another has done something, as a webhook does.

>>> cause = Cause("A", "PROVIDER_URL/refunds")
>>> request = Event("effect", (("key", "POST PROVIDER_URL/refunds/7 {}"),), implied=True)
>>> cause.is_among([request]), str(cause)
(True, "A's request to PROVIDER_URL/refunds")
>>> Cause("A", "note sent", is_marker=True).is_among([Event("note", (("text", "sent 7"),))])
True
"""

from collections.abc import Iterable
from typing import NamedTuple

from locklab.engine.model.events import Event


class Cause(NamedTuple):
    """What a worker waits for before it starts.

    Attributes:
        worker: the worker that causes the start.
        trigger: a stub's variable and optionally the start of a path, or a marker's first words.
    """

    worker: str
    trigger: str
    is_marker: bool = False

    def is_among(self, events: Iterable[Event]) -> bool:
        """Whether these events of `worker` include the cause."""
        return any(map(self._matches, events))

    def _matches(self, event: Event) -> bool:
        if self.is_marker:
            text = " ".join([event.name, *(str(value) for _, value in event.details)])
            is_marker = not (event.implied or event.output)
            return is_marker and f"{text} ".startswith(f"{self.trigger} ")
        return f"{request_target(event)}/".startswith(f"{self.trigger.rstrip('/')}/")

    def __str__(self) -> str:
        if self.is_marker:
            return f'{self.worker}\'s marker "labkit: {self.trigger}"'
        return f"{self.worker}'s request to {self.trigger}"


def request_target(event: Event) -> str:
    """Return the variable and the path if the event is a request that changes a stub, or ""."""
    if not (event.implied and event.name == "effect"):
        return ""
    _method, target, *_body = event["key"].split(" ", 2)
    return str(target.partition("?")[0])
