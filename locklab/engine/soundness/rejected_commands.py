"""Report a command that a server rejected as unknown or malformed, even if the worker continued.

The production server may accept the command, and the code that would then run was never checked.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from locklab.engine.model.external import external_programs
from locklab.engine.model.rejections import Rejection
from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.redis.versions import how_to_select
from locklab.engine.search.store_states import StoreStates

_SQL_HINT = (
    "Correct the statement or the schema, or check with the server that you use in production "
    "(see docs/databases.md)."
)


def find_rejected_commands(stores: StoreStates, functions: Iterable[Any]) -> Iterator[Doubt]:
    """Report each error once. External programs record those that occur outside any step."""
    outside_steps = [item for each in external_programs(functions) for item in each.rejections]
    by_error: dict[str, Rejection] = {}
    for rejection in [*outside_steps, *stores.rejections.values()]:
        by_error.setdefault(rejection.error, rejection)
    return (_as_doubt(rejection, stores) for rejection in by_error.values())


def _as_doubt(rejection: Rejection, stores: StoreStates) -> Doubt:
    sql_hint = " ".join([_SQL_HINT, *stores.descriptions("rejection_hint")])
    newer = [name for name in ("redis 8.4", "valkey 9") if name != stores.redis.dialect.name]
    redis_hint = f"Correct the command. If it needs another server, {how_to_select(*newer)}."
    details = {
        "server": "The database" if rejection.is_sql else "Redis",
        "command": rejection.command,
        "error": rejection.error.rstrip(". "),
    }
    return Doubt(
        Reason.COMMAND_REJECTED, details, hint=sql_hint if rejection.is_sql else redis_hint
    )
