"""Find an email that one recipient gets more often than in every serial run."""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from locklab.engine.invariants.serial.serializability import SerialResult
from locklab.engine.model.log import Email
from locklab.engine.search.state_space import StateSpace


class Duplicate(NamedTuple):
    """An email to one recipient, and how often it is sent in a schedule and, at most, serially."""

    email: Email
    actual: int
    most: int


def repeated_emails(sent: Iterable[Email]) -> dict[Email, int]:
    """Count the emails that a recipient gets more than once."""
    return {email: count for email, count in Counter(_deliveries(sent)).items() if count > 1}


def find_duplicate(repeated: dict[Email, int], results: Sequence[SerialResult]) -> Duplicate | None:
    serial = [
        _deliveries(event.email for run in result.runs for event in run.events if event.email)
        for result in results
    ]
    for email, actual in repeated.items():
        counts = (sum(_may_be_same(email, other) for other in sent) for sent in serial)
        if actual > (most := max(counts, default=actual)):
            return Duplicate(email, actual, most)
    return None


def may_have_expired(space: StateSpace, results: Sequence[SerialResult], elapsed_ms: int) -> bool:
    """Whether a schedule has lasted as long as a TTL or a stored deadline of the serial runs.

    Recording each expiry instead would add states to every search, even to one without emails.
    """
    steps = (step for result in results if not result.idle_ms for step in result.steps)
    set_at: dict[int | None, int] = {}
    for step in steps if elapsed_ms else ():
        due_ms = space.timing.next_deadline(step.store_state)
        set_at[due_ms] = min(step.at_ms, set_at.get(due_ms, step.at_ms))
    return any(due is not None and due - start <= elapsed_ms for due, start in set_at.items())


def _deliveries(emails: Iterable[Email]) -> list[Email]:
    return [email._replace(recipients=(each,)) for email in emails for each in email.recipients]


def _may_be_same(email: Email, other: Email) -> bool:
    return email == (other if other.is_mime else other._replace(body=email.body))
