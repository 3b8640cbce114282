"""Report a command that a server rejected as unknown or malformed, even if the worker continued.

The production server may accept the command, and the code that would then run was never checked.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from locklab.engine.model.verdict import Doubt, Reason
from locklab.engine.search.store_states import StoreStates

_SQL_HINT = (
    "Correct the statement or the schema, or check with the server that you use in production "
    "(see docs/databases.md)."
)
_REDIS_HINT = (
    "Correct the command. If it needs a newer server, select one in a Python setup function, such "
    'as lab.server = "redis 8.4" or "valkey 9".'
)


def find_rejected_command(stores: StoreStates, functions: Iterable[Any]) -> Doubt | None:
    """Report the first rejection. External programs record those that occur outside any step."""
    outside_steps = [item for function in functions for item in getattr(function, "rejections", ())]
    rejection = next(iter(outside_steps), stores.first_rejection)
    if rejection is None:
        return None
    sql_hint = " ".join([_SQL_HINT, *stores.descriptions("rejection_hint")])
    details = {
        "server": "The database" if rejection.is_sql else "Redis",
        "command": rejection.command,
        "error": rejection.error.rstrip(". "),
    }
    return Doubt(
        Reason.COMMAND_REJECTED, details, hint=sql_hint if rejection.is_sql else _REDIS_HINT
    )
