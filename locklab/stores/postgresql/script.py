"""Select the statements of a PostgreSQL script that matter in an empty scratch database."""

from collections.abc import Iterable, Iterator

from locklab.sql import Statement
from locklab.sql.script import ScriptStatement
from locklab.stores.load_progress import notify
from locklab.stores.postgresql.settings import setting_of

#: Workers connect as the owner of all tables, to whom privileges and policies do not apply.
_ADMINISTRATION = (
    *("comment on", "security label", "grant", "revoke", "alter default privileges"),
    *("reassign owned", "alter system"),
    *("create event trigger", "alter event trigger", "drop event trigger"),
    *(
        f"{verb} {kind}"
        for verb in ("create", "alter", "drop")
        for kind in ("role", "user", "group", "policy", "publication", "subscription", "tablespace")
    ),
)
_IGNORED_SETTINGS = {
    *("role", "authorization", "session_authorization", "row_security", "client_min_messages"),
    *("default_tablespace", "default_with_oids"),
}


def relevant_statements(
    statements: Iterable[ScriptStatement], *, empty: bool
) -> Iterator[ScriptStatement]:
    """Omit administration, and the DROPs of `pg_dump --clean` while the database is `empty`."""
    reported = set()
    for sql in statements:
        head = sql.head
        if (warning := _warning(head)) and warning not in reported:
            reported.add(warning)
            notify(f"{sql.location}: {warning}")
        if _is_administration(head) or (empty and _is_cleanup(head)):
            continue
        empty = empty and bool(setting_of(head) or head.verb == "BEGIN")
        yield sql


def _warning(statement: Statement) -> str:
    """Explain an omission that can change what workers see, or return ""."""
    if statement.starts_with("create policy"):
        return "row-level security is not applied, because workers connect as the tables' owner."
    if statement.starts_with("create event trigger"):
        return "event triggers are skipped, because only a superuser can create them."
    if statement.starts_with("alter role", "alter user", "alter system") and statement.contains(
        "set"
    ):
        return "role and server settings are not applied. Set them in your program."
    return ""


def _is_cleanup(statement: Statement) -> bool:
    if statement.starts_with("create or replace view"):  # a placeholder that breaks a dependency
        return statement.contains("as select null") and not statement.sources
    return statement.verb in ("DROP", "ALTER") and statement.contains("drop")


def _is_administration(statement: Statement) -> bool:
    if setting := setting_of(statement):
        # pg_dump clears the search path, which would break any seed data after the dump.
        clears_path = (setting.name, setting.value) == ("search_path", "")
        return clears_path or setting.name in _IGNORED_SETTINGS or setting.name.endswith("_timeout")
    if statement.verb == "ALTER" and statement.words[-3:-1] == ("owner", "to"):
        has_other_actions = statement.starts_with("alter table") and statement.contains(",")
        return not has_other_actions and not statement.contains("rename")
    return statement.starts_with(*_ADMINISTRATION) or _installs_plpgsql(statement)


def _installs_plpgsql(statement: Statement) -> bool:
    """Older schemas install PL/pgSQL, which every database now has."""
    optional = ("or", "replace", "trusted", "procedural")
    words = [token.text.strip("'\"").lower() for token in statement.tokens[:7]]
    return [word for word in words if word not in optional][:3] == ["create", "language", "plpgsql"]
