"""List the ways in which the simulation may have differed from the program's real surroundings.

A search and a dry run both take these doubts from here. They need no further run of a worker.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from locklab.engine.invariants.builtin import Invariant, one_effect_per_key, serializable_outcome
from locklab.engine.invariants.checks import Checks
from locklab.engine.model.external import Stub, external_programs
from locklab.engine.model.formatting import apply_display_names
from locklab.engine.model.option_names import has_flag, option
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.store_states import StoreStates
from locklab.engine.soundness.rejected_commands import find_rejected_commands
from locklab.engine.soundness.unsimulated import find_shared_files, find_unsimulated_resources

#: The messages of MySQL and PostgreSQL clients that cannot reach a server.
CONNECTION_ERROR = re.compile(
    r"SQLSTATE\[(HY000\] \[200\d\]|08006)|Can't connect to .*(MySQL|MariaDB)|"
    r"connection to server "
)
_ADDRESS_HINT = (
    "The program must read its database address from the environment: DATABASE_URL, or DB_HOST, "
    "DB_PORT, DB_DATABASE, DB_USERNAME and DB_PASSWORD."
)


def find_gaps(functions: Sequence[Any], checks: Checks, stores: StoreStates) -> Iterator[Doubt]:
    """Yield the doubts in order of priority. Shared files may be reported twice."""
    programs = external_programs(functions)
    yield from find_rejected_commands(stores, functions)
    yield from filter(None, [find_unsimulated_resources(functions), find_shared_files(functions)])
    # A program that never used the scratch database may have used a real one instead.
    needs_sql = any(each.has_database and not each.may_stay_idle for each in programs)
    if needs_sql and not (stores.has_received_sql or stores.middleware.leaves_out_sql):
        database = "the database of --sql" if has_flag("database") else "its database"
        yield Doubt(Reason.DATABASE_UNUSED, {"database": database}, hint=_ADDRESS_HINT)
    yield from filter(None, (each.unchecked for each in programs))
    yield from _stub_doubts(checks, stores)


def _stub_doubts(checks: Checks, stores: StoreStates) -> Iterator[Doubt]:
    names = {check.name for check in checks.all if isinstance(check, Invariant)}
    relies_on_keys = one_effect_per_key.name in names and serializable_outcome.name not in names
    for variable, stub in stores.stores.items():
        if not isinstance(stub, Stub):
            continue
        if not stub.was_called:
            yield Doubt(Reason.STUB_UNUSED, {"variable": variable})
        if stub.stale_read:
            request = apply_display_names(stub.stale_read)
            yield Doubt(Reason.STUB_READ_AFTER_WRITE, {"request": request})
        if stub.similar_effects and relies_on_keys:
            first, second = map(apply_display_names, stub.similar_effects)
            yield Doubt(Reason.SIMILAR_EFFECTS, {"first": first, "second": second})


def with_database_hint(doubt: Doubt, functions: Sequence[Any]) -> Doubt:
    """Add the remedy to a doubt about a program that may have looked for its database elsewhere."""
    programs = [each for each in external_programs(functions) if not each.may_stay_idle]
    if not programs or doubt.hint or "DATABASE_URL" in str(doubt):
        return doubt
    if doubt.reason is Reason.UNSIMULATED_RESOURCE:
        return replace(doubt, hint=_ADDRESS_HINT)
    if not CONNECTION_ERROR.search(str(doubt)):
        return doubt
    has_database = all(each.has_database for each in programs)
    return replace(doubt, hint=_ADDRESS_HINT if has_database else add_database_hint())


def add_database_hint() -> str:
    return f"To give the program a database, add {option('database', '...')}"
