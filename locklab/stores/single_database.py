"""Redirect a script from the database that it names to the scratch database.

This is a convenience and not a safeguard: the login's privileges confine the script.
"""

from collections.abc import Collection, Iterator, Sequence

from locklab.engine.model.errors import LabkitError, NotModelled
from locklab.sql import Statement, outline
from locklab.sql.script import ScriptStatement
from locklab.stores.load_progress import notify

_BEFORE_TABLE = {"table", "exists", "into", "from", "join", "update", "references", "view", "to"}
_CONTENT_VERBS = {"CREATE", "ALTER", "DROP", "INSERT", "REPLACE", "UPDATE", "DELETE", "TRUNCATE"}
_CONTENT_VERBS |= {"COPY", "RENAME", "LOAD", "CALL", "WITH"}
_ROLE_STATEMENTS = [
    f"{verb} {kind}" for verb in ("create", "alter", "drop") for kind in ("role", "user")
]


def for_scratch_database(statements: Sequence[ScriptStatement]) -> tuple[ScriptStatement, ...]:
    """Remove database names, but keep the database's character set and collation.

    Raises:
        LabkitError: if the statements fill more than one database.
    """
    names = [_database_name(sql.head) for sql in statements]
    declared = set(filter(None, names))
    target = _filled_database(names, statements) if declared else ""
    if len(declared) == 1:
        (target,) = declared
    result, exists = [], False
    for name, sql in zip(names, statements, strict=True):
        if not name and target and target in sql.lower():
            result.append(sql.with_text(without_qualifiers(outline(sql, sql.dialect), [target])))
        elif not name:
            result.append(sql)
        elif name == target and sql.head.verb != "USE":
            if not (exists and sql.head.contains("if not exists")):
                result += _database_options(sql)
            exists = sql.head.verb != "DROP"
    return tuple(result)


def reject_ineffective_collation(statement: Statement, scratch: str) -> None:
    """Reject a MySQL migration's database options if the scratch database would not get them."""
    name = _database_name(statement)
    if not name or not statement.contains("collate", "charset", "character set", "char set"):
        return
    if name != scratch.lower() or statement.contains("if not exists"):
        raise NotModelled(
            f'"{statement}" would not set the character set or collation of the database that '
            "workers use. Move it to a --sql file, or use ALTER DATABASE without a database name."
        )


def _filled_database(names: Sequence[str], statements: Sequence[ScriptStatement]) -> str:
    """Return the one database that the statements change. `names` are their `_database_name`."""
    declared, current = set(filter(None, names)), ""
    filled: dict[str, str] = {}
    for name, sql in zip(names, statements, strict=True):
        head = sql.head
        if head.verb == "USE":
            current = name
        elif name in filled and head.starts_with("drop", "create or replace"):
            raise LabkitError(
                f"{sql.location} drops the database {name}, which earlier statements have "
                "filled. Remove the statement, or change the order of the files."
            )
        elif not name and head.verb in _CONTENT_VERBS and not head.starts_with(*_ROLE_STATEMENTS):
            index = next(_qualifiers(head, declared, first_only=True), 0)
            if database := head.tokens[index].name if index else current:
                filled.setdefault(database, sql.location)
    if len(filled) > 1:
        databases = "; ".join(f"{name} ({location})" for name, location in filled.items())
        raise LabkitError(
            f"input fills several databases: {databases}. Workers use one database, so dump "
            "only the one that your program needs."
        )
    return next(iter(filled), "")


def _database_name(statement: Statement) -> str:
    """Return the subject of USE, or of CREATE, ALTER or DROP DATABASE. Otherwise, return ""."""
    kinds = ("database", "schema") if statement.dialect.name == "mysql" else ("database",)
    index = 3 if statement.starts_with("create or replace") else 1
    if statement.verb in ("CREATE", "ALTER", "DROP") and statement.starts_with(*kinds, at=index):
        index += 1
    elif statement.verb != "USE":
        return ""
    while statement.starts_with("if", "not", "exists", at=index):
        index += 1
    if statement.starts_with(
        "default", "character", "charset", "collate", at=index
    ) or statement.contains(";"):
        return ""
    return "".join(token.name for token in statement.tokens[index : index + 1])


def _database_options(sql: ScriptStatement) -> Iterator[ScriptStatement]:
    statement = outline(sql, sql.dialect)
    if sql.dialect.name != "mysql":
        if statement.contains("set", "locale", "lc_collate", "icu_locale"):
            notify(f"{sql.location}: the database's locale and settings are not applied.")
        return
    texts = [token.text for token in statement.tokens if token.text != "="]
    keywords = {"set": "CHARACTER SET", "charset": "CHARACTER SET", "collate": "COLLATE"}
    options = [
        f"{keywords[word.lower()]} {value}"
        for word, value in zip(texts, texts[1:], strict=False)
        if word.lower() in keywords
    ]
    if options:
        yield sql.with_text(f"ALTER DATABASE {' '.join(options)}")


def without_qualifiers(statement: Statement, databases: Collection[str]) -> str:
    """Remove these databases' names, given in lower case, from qualified names."""
    return statement.rewrite((index, index + 2, "") for index in _qualifiers(statement, databases))


def _qualifiers(
    statement: Statement, databases: Collection[str], *, first_only: bool = False
) -> Iterator[int]:
    """Yield the token index of each `database.` prefix. A table may have its database's name.

    Args:
        first_only: whether to stop after the object that the statement creates or changes.
    """
    if statement.dialect.name != "mysql":
        return
    words = (*statement.words, "", "", "")
    names = [token.name for token in statement.tokens]
    possible_tables = {name for index, name in enumerate(names) if words[index + 1] != "."}
    for index, name in enumerate(names):
        if first_only and words[index] in ("(", "select", "like", "set", "where"):
            return
        is_prefix = name in databases and words[index + 1] == "." and words[index - 1] != "."
        if is_prefix and (
            name not in possible_tables
            or words[index - 1] in _BEFORE_TABLE
            or words[index + 3] in (".", "(", "for")
        ):
            yield index
