"""Definitions of the terms used in the course."""

from __future__ import annotations

import html

from labkit.fold import fold
from locklab.engine.model.errors import LabkitError

TERMS = {
    "advisory lock": "a database lock on a name that the application chooses, not on a row",
    "affected rows": "the number of rows that a write changed; 0 if its condition was not met",
    "atomic": "indivisible: no other worker can act in the middle of the operation",
    "backoff": "increasing the delay after each failed attempt",
    "bound": "a limit on the checker's search, such as the number of workers or pauses",
    "check-then-act": (
        "a race condition in which data changes between a check and the action based on it"
    ),
    "command": "one request to Redis, a database or a service",
    "compare-and-delete": "atomically deleting a lock only if it holds your owner token",
    "conditional update": "an UPDATE whose WHERE clause checks that the change is allowed",
    "contention": "competition between workers for the same lock or row",
    "correctness lock": "a lock whose failure would damage data or lose money",
    "counterexample": "a schedule that violates an invariant",
    "critical section": "code that only one worker at a time should run",
    "deadlock": "a cycle of workers, each waiting for a lock that the next one holds",
    "distributed lock": "a lock shared by processes on different machines",
    "efficiency lock": "a lock whose failure only causes duplicate work",
    "eviction": "Redis deleting keys to free memory",
    "failover": "promoting a replica to replace the primary server",
    "failure": "a problem that the checker injects, such as a crash or a lost reply",
    "fencing token": (
        "a number that increases with each acquisition, so that a resource can reject earlier "
        "holders"
    ),
    "granularity": "how much data one lock covers",
    "idempotency key": "an ID that stays the same on every retry, so duplicates can be detected",
    "idempotent": "having the same effect whether it runs once or several times",
    "interleaving": "the sequence in which the commands of concurrent workers run",
    "invariant": "a condition that must hold in every schedule",
    "isolation level": "the setting that controls how concurrent transactions affect each other",
    "jitter": "randomness added to a delay so that workers do not all retry at once",
    "lease": "a lock that expires after a TTL",
    "lost update": "a change overwritten by a worker that read the data before that change",
    "mutual exclusion": "the guarantee that at most one worker is in the critical section",
    "optimistic locking": "writing only if the data still has the version that you read",
    "owner token": "a value unique to one acquisition that identifies the holder of a lock",
    "pause": "a period in which one worker is stalled while time passes",
    "pessimistic locking": "locking data as you read it, as SELECT ... FOR UPDATE does",
    "race condition": "a bug that depends on the timing of concurrent operations",
    "Redlock": "an algorithm that acquires a lease on a majority of independent Redis servers",
    "renewal": "extending a lease that you still hold",
    "replay": "a run that follows a given schedule",
    "resource": "the data or service that a lock protects",
    "schedule": "one interleaving of the workers' steps, written like A B A B",
    "snapshot": "a view of data as it was at one point in time",
    "stale write": "a write from a worker whose lease has expired",
    "step": "one event in a schedule: a command, a failure or the passing of time",
    "trace": "the record of a run, with each command and its reply",
    "transactional outbox": (
        "a table of messages to send, written in the same transaction as the change that causes "
        "them"
    ),
    "TTL": "time to live: how long a key exists before it expires",
    "unique constraint": "a database rule that rejects a second row with the same value",
    "verdict": (
        "the checker's result: the invariant is violated, holds within bounds or is undecided, or "
        "the search gave up"
    ),
    "worker": "a process that runs concurrently with others, such as a web request or a job",
    "write skew": (
        "two transactions violating an invariant by reading the same data and then writing "
        "different rows"
    ),
}

#: Terms from the checker's implementation, shown only when requested by name.
CHECKER_TERMS = {
    "blocked": "unable to continue until another step has run",
    "carrier": "a worker that received another worker's owner token",
    "comparison": "a test of the clock against a deadline",
    "contents": "the data in a store, including remaining TTLs",
    "danger": "an event that the checker counts to show that an invariant was exercised",
    "deadline": "a time at which a key expires or a wait ends",
    "dialect": "the commands that a particular server version supports",
    "enabled": "able to run as the next step",
    "evidence": "the events observed in any schedule of a search",
    "execution": "one run of all workers from start to finish",
    "exploration": "a search of every schedule within the bounds",
    "fault": "an injected failure, as selected by the faults argument",
    "fingerprint": "a hashable value used to recognize equal states",
    "free": "not held by any worker",
    "indefinite result": "a timeout, after which the command may or may not have run",
    "instant": "a timestamp that a worker has stored",
    "move": "a step of a schedule",
    "need": "an event that must occur before an invariant counts as exercised",
    "newcomer": "an extra worker that checks whether a lock can be acquired after a run",
    "owner": "the worker that holds a lock",
    "pending command": "the command that a worker will run next",
    "permit": "one of the slots of a semaphore",
    "place": "a key, hash field or set member that a worker can own",
    "process": "one running instance of a worker",
    "reading": "the value that a worker gets from the clock",
    "serial order": "a schedule in which each worker finishes before the next starts",
    "serializable": "having the same result as running the workers one at a time",
    "session": "the state of one connection",
    "simulation": "a run whose steps are chosen by a strategy",
    "state": "the stored data, the clock and the progress of every worker",
    "store": "a server whose data the checker can save and restore",
    "strategy": "a policy for choosing the next step",
    "thread": "a part of a process that is scheduled independently",
    "token": "a value that proves ownership of a lock",
    "transition": "a step from one state to the next, with its effects",
    "turn": "the code that a worker runs between two commands",
    "virtual clock": "simulated time, which advances only at a t step",
    "waiter": "a command that is blocked on the server, such as BLPOP",
    "witness": "a description of how an invariant was violated",
    "world": "the part of a state outside the workers: stores, clock and network",
}


class Glossary:
    """Show the given terms, or all terms of the course, with their definitions."""

    def __init__(self, *words: str) -> None:
        known = TERMS | CHECKER_TERMS
        for word in words:
            if word not in known:
                raise LabkitError(f'No definition of "{word}". Choose from: {", ".join(TERMS)}.')
        self._terms = {word: known[word] for word in words or TERMS}

    def __repr__(self) -> str:
        width = max(map(len, self._terms))
        return "\n".join(f"{term.ljust(width)}  {text}" for term, text in self._terms.items())

    def _repr_html_(self) -> str:
        rows = "".join(
            f"<dt><b>{html.escape(term)}</b></dt><dd>{html.escape(text)}</dd>"
            for term, text in self._terms.items()
        )
        return fold("Glossary", f"<dl>{rows}</dl>")
