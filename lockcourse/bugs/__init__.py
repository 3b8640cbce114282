"""The catalogue of concurrency bugs, and the reports and simulations built around it.

The catalogue:
    case       `Case`: a buggy worker, its fix and the invariant that tells them apart
    cases/     the case definitions, one module per topic
    catalogue  lookup by name or bug class
    rules      invariants and coverage conditions shared by the cases
    workers    workers shared by the cases
    results    loads each case's counterexample and counts from results.csv
    record     the command that regenerates results.csv
    stories    loads each case's story and the summary of its fix from stories.toml
    designs    loads the design that fixes each case from designs.toml
    symptoms   loads each case's search phrases from symptoms.toml

Reports and reference tables:
    audit      the audit of Python lock libraries that `locklab audit` prints
    ladder     workers for testing `lockcourse.locks` against real servers
    redis_py   a worker that uses redis-py's lock
    snippets   the code review quiz
    rounds     loads its practice rounds from rounds.toml
    quiz       renders its questions and explanations as HTML

Simulations:
    contention          waiting times for a contended lock
    contention_picture  draws the result of `contention`
    lease               lost updates as a function of TTL and pause length
    lease_picture       draws the result of `lease`
"""

from typing import TYPE_CHECKING

from locklab.engine.model.lazy import lazy

if TYPE_CHECKING:
    from lockcourse.bugs.case import Case as Case
    from lockcourse.bugs.catalogue import FAULTS as FAULTS
    from lockcourse.bugs.catalogue import every as every
    from lockcourse.bugs.catalogue import named as named
    from lockcourse.bugs.catalogue import of as of

#: Name -> module that defines it, loaded at first use.
_EXPORTS = {
    "Case": ".case",
    "FAULTS": ".catalogue",
    "every": ".catalogue",
    "named": ".catalogue",
    "of": ".catalogue",
}

__all__ = sorted(_EXPORTS)
__getattr__ = lazy(__name__, _EXPORTS)
