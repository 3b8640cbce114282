"""Recognize transaction boundaries and plain reads, in both MySQL and PostgreSQL."""

from locklab.engine.model.commands import Argv, statement_of
from locklab.stores.postgresql.generated_ids import UUID_FUNCTIONS

#: A SELECT that calls one of these changes something or takes a lock.
_CHANGES_STATE = {
    *UUID_FUNCTIONS,
    "nextval",
    "setval",
    "set_config",
    "get_lock",
    "release_lock",
    "release_all_locks",
}
#: "(end)" is a disconnect. DDL commits implicitly in MySQL, and is rejected for PostgreSQL.
_ENDS_TRANSACTION = {
    b"COMMIT",
    b"END",
    b"ROLLBACK",
    b"ABORT",
    b"(end)",
    b"CREATE",
    b"ALTER",
    b"DROP",
    b"TRUNCATE",
    b"RENAME",
}


def is_plain_read(argv: Argv) -> bool:
    """Return whether a statement only reads, and so has no lasting effect at READ COMMITTED."""
    if argv[0] not in (b"SELECT", b"VALUES", b"SHOW"):
        return False
    statement = statement_of(argv)
    return not (
        statement.access.problem
        or statement.access.locks
        or statement.functions & _CHANGES_STATE
        or any(name.startswith("pg_") for name in statement.names)
    )


def in_transaction_after(argv: Argv) -> bool | None:
    """Return True if a statement starts a transaction, False if it ends one, otherwise None."""
    if argv[0] in (b"BEGIN", b"START"):
        return True
    if argv[0] == b"ROLLBACK" and statement_of(argv).contains("to"):
        return None
    return False if argv[0] in _ENDS_TRANSACTION else None
