"""Graders for earlier editions of notebook 09 (testing and monitoring).

Readers' copies of that notebook depend on the public names, parameters and answer strings here, so
these keep their original wording.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from lockcompat.audit import audit_lock
from lockcompat.notebooks.services import CAUSES, SYSTEMS
from lockcourse.bugs.catalogue import named
from lockcourse.bugs.workers import KEY, correct_worker
from lockcourse.exercises.marking import Criterion, Mark
from locklab.engine.invariants.builtin import only_the_owner_releases
from locklab.engine.model.errors import LabkitError

#: The evidence that distinguishes each cause from the most similar one.
EVIDENCE = {
    "healthy": "nothing has changed",
    "more traffic": "the hold time is unchanged, so the work has not become slower",
    "more work inside the lock": "the hold time has grown, so it is not the traffic",
    "a lease that is too short": "leases expire during normal work, with no rise in contention",
    "Redis does not answer": "attempts time out instead of finding the lock busy",
}


def diagnose(causes: object) -> Mark:
    """Grade exercise 1: a mapping from each service's letter to the cause of its incident."""
    if not isinstance(causes, Mapping):
        return Mark(False, 'Write a cause for each service: {"A": "more traffic", ...}.')
    for system, cause in SYSTEMS.items():
        answer = causes.get(system)
        if answer not in CAUSES:
            known = ", ".join(f'"{option}"' for option in CAUSES)
            return Mark(False, f"Service {system}: {answer!r} is not one of {known}.")
        if answer != cause:
            return Mark(False, f'Service {system} is not "{answer}": {EVIDENCE[cause]}.')
    return Mark(True, "All five are correct. Each diagnosis needs two metrics.")


#: The catalogue cases whose bugs the reader's test must detect.
BROKEN = ("look-then-take", "no-expiry", "late-delete", "check-then-delete")


def write_the_test(test: Callable[[Any], Any]) -> Mark:
    """Grade exercise 2: a test that fails for every buggy lock and passes for the correct one."""
    try:
        test(correct_worker)
    except AssertionError as error:
        first = str(error).strip().partition("\n")[0]
        return Mark(False, f"It fails for a lock that is right: {first}")
    except Exception as error:
        return Mark(False, f"Your test raised {type(error).__name__}: {error}")
    for name in BROKEN:
        try:
            test(named(name).buggy)
        except AssertionError:
            continue
        except LabkitError as error:
            return Mark(False, str(error))
        return Mark(False, f"It passes for a lock that is broken: {named(name).text}.")
    return Mark(True, f"It fails for all {len(BROKEN)} broken locks, and passes for the good one.")


def survive_silence(acquire: Any, release: Any) -> Mark:
    """Grade exercise 3: a lock that still works if the reply to an acquisition is lost."""
    audit = audit_lock(acquire, release)
    if audit.scores.unscored_reason:
        return Mark(False, audit.scores.unscored_reason)
    failed = [
        question
        for question, line in zip(audit.questions, audit.scores.results, strict=True)
        if not line.holds
    ][:-1]  # every lock fails the audit's last check
    if failed:
        return Mark(False, f'{failed[0]} Look at "{audit[failed[0]].summary}".')
    bounds = {"check": only_the_owner_releases.on(KEY), "pauses": 0, "faults": "?"}
    safe_release = Criterion(
        "After a lost reply, your release deletes a lock that is not yours.", bounds
    )
    failure = safe_release.failure(safe_release.explore(audit.worker))
    return failure or Mark(True, f"{audit.summary}. No lock can pass the last one.")
