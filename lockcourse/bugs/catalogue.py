"""Look up catalogue cases by name or bug class. Case modules are imported on demand."""

import difflib
import importlib
from collections.abc import Iterator

from lockcourse.bugs.case import Case
from locklab.engine.model.errors import LabkitError

#: Bug class ID -> its title, followed by the modules in `cases` that contain its cases.
FAULTS = {
    "F01": ("non-atomic acquire", "acquiring"),
    "F02": ("lock without a TTL", "acquiring"),
    "F03": ("owner token that is not unique", "acquiring"),
    "F04": ("release without an atomic owner check", "releasing"),
    "F05": ("renewal that skips the owner check or recreates the lock", "renewing"),
    "F06": ("failed acquire that changes the expiry", "acquiring"),
    "F07": ("TTL shorter than the work", "leases"),
    "F08": ("pause that outlasts the lease", "leases", "database", "transactions", "tickets"),
    "F09": ("renewal that stops or cannot be retried", "lease_loss", "renewal_threads", "tasks"),
    "F10": ("renewal that outlives the work", "lease_loss", "renewal_threads"),
    "F11": ("undetected or ignored loss of a lease", "lease_loss"),
    "F12": ("stale holder that undoes its successor's work", "lease_loss"),
    "F13": ("lease measured from the wrong start time", "clocks"),
    "F14": ("timeout treated as success or failure", "timeouts", "external_calls"),
    "F15": ("non-idempotent retry", "database", "timeouts", "external_calls", "idempotency"),
    "F16": ("timeout on release or renewal", "timeouts"),
    "F17": ("delayed request", "timeouts", "external_calls", "idempotency"),
    "F18": ("contention confused with an error", "waiting"),
    "F19": ("clock jump on the server", "clocks"),
    "F20": ("clock skew between machines", "clocks"),
    "F21": ("holder and waiter assume different TTLs", "clocks"),
    "F22": ("lock used for deduplication", "database", "idempotency", "jobs"),
    "F23": ("lock lost in a failover", "lock_loss"),
    "F24": ("fencing counter reset", "fencing"),
    "F25": ("duplicate or unchecked fencing token", "fencing"),
    "F26": ("lock lost to eviction, a flush or a restart", "lock_loss", "quorum"),
    "F27": ("release before commit", "transactions", "postgres", "mariadb"),
    "F28": (
        "decision based on a stale read",
        "database",
        "transactions",
        "versions",
        "postgres",
        "mariadb",
    ),
    "F29": ("session lock on a pooled connection", "postgres"),
    "F30": ("session lock lost on disconnect", "postgres"),
    "F31": ("check-then-insert race", "database", "postgres"),
    "F32": ("unreliable idempotency record", "idempotency", "external_calls"),
    "F33": ("faulty version check or ignored conflict", "database", "versions"),
    "F34": ("read-to-write upgrade in an SQLite transaction", "transactions"),
    "F35": ("non-atomic job claim", "transactions", "postgres"),
    "F36": ("lock key that does not match the resource", "keys"),
    "F37": ("acquiring multiple locks", "keys", "postgres"),
    "F38": ("self-deadlock or release without acquire", "attempts"),
    "F39": ("lock handed over without its token", "jobs"),
    "F40": ("token shared between attempts", "releasing", "tasks"),
    "F41": ("error handling that leaks the lock or masks an exception", "errors"),
    "F42": ("unbounded waiting or synchronized retries", "waiting", "postgres"),
    "F43": ("worker pool exhausted by waiters", "jobs"),
    "F44": ("giving up before the lock can become free", "waiting"),
    "F45": ("lost wakeup", "waiting"),
    "F46": ("orphaned lock and unsafe recovery", "stuck"),
    "F47": ("confused units or options", "units"),
    "F48": ("job redelivered while it is still running", "jobs"),
    "F49": ("release before the work has stopped", "attempts"),
    "F50": ("entering the critical section without the lock", "acquiring", "enforcement"),
}


def of(fault: str) -> tuple[Case, ...]:
    """Return the cases of a bug class, such as "F04".

    Raises:
        LabkitError: if the class does not exist.
    """
    if fault not in FAULTS:
        known = ", ".join(f"{class_id} ({title})" for class_id, (title, *_) in FAULTS.items())
        raise LabkitError(f'There are no cases for "{fault}". Known bug classes: {known}.')
    _, *topics = FAULTS[fault]
    modules = [importlib.import_module(f"lockcourse.bugs.cases.{topic}") for topic in topics]
    return tuple(case for module in modules for case in module.CASES if case.fault == fault)


def every() -> Iterator[Case]:
    """Yield all cases, ordered by bug class."""
    for fault in FAULTS:
        yield from of(fault)


def named(name: str) -> Case:
    """Return the case with this ID, such as "late-delete".

    Raises:
        LabkitError: if the case does not exist.
    """
    cases = {case.name: case for case in every()}
    if name not in cases:
        lines = [f'There is no case "{name}". Run `locklab case` to list all cases.']
        if similar := difflib.get_close_matches(name, cases):
            lines += ["These have a similar ID:", *(_row(cases[match]) for match in similar)]
        raise LabkitError("\n".join(lines))
    return cases[name]


def listing() -> str:
    """List every case by bug class, with its title and its ID."""
    return "\n\n".join(
        "\n".join([f"{fault}: {title}", *map(_row, of(fault))])
        for fault, (title, *_) in FAULTS.items()
    )


def _row(case: Case) -> str:
    return f"  {case.title:<52}  {case.name}"
