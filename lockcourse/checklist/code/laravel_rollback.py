"""Derive a Laravel migration's `down()` from its `up()`.

It understands only the statements that the patterns use. test_migrations.py fails for any other,
because it compares the tables before `up()` and after `down()`.
"""

import re
import textwrap

#: The tables in which a fix records no money, finished operation or unsent message.
#: In production, `down()` refuses to drop data from any other.
DISPOSABLE = {"articles", "documents", "rate_limits", "remote_objects", "semaphore_slots", "tasks"}

_COMMENT = re.compile(r"(?://|--) .*")
_STATEMENT = re.compile(r"^(?=Schema::|DB::)", re.M)
_TABLE = re.compile(r"(?:Schema::\w+\('|\bTABLE |\bON )(\w+)")
_COLUMN = re.compile(r"\$table->\w+\('(\w+)'.*?->(?:nullable|default)\((.*?)\)")
_GENERATED_COLUMN = re.compile(r"ADD (\w+) \w+ AS ")
_INDEX = re.compile(r"\$table->(unique|index)\(\[?(.*?)\]?\)")
_COLUMN_INDEX = re.compile(r"\$table->\w+\(('\w+').*->(unique|index)\(\)")
_FIRST_UNIQUE_COLUMN = re.compile(r"(?:->unique\(\[?'|UNIQUE INDEX \w+ \()(\w+)")
_REFUSAL = """\
throw_if(
    app()->isProduction() && DB::table('{table}'){condition}->exists(),
    'A rollback would lose the data in {place}. Keep this migration.',
);"""
#: Adding an index silently drops the one that a foreign key had created under its own name.
_RESTORE_INDEX = """\
// A foreign key may now depend on the unique index, so restore its own first.
foreach (Schema::getForeignKeys('{table}') as $key) {{
    if ($key['columns'][0] === '{column}' && ! Schema::hasIndex('{table}', $key['name'])) {{
        $table->index($key['columns'], $key['name']);
    }}
}}"""


def rollback(up: str, database: str) -> str:
    """The body of `down()`. The refusals come first, because MySQL cannot undo a DROP."""
    changes: dict[str, str] = {}
    for statement in _STATEMENT.split(_COMMENT.sub("", up)):
        if match := _TABLE.search(statement):
            changes[match[1]] = changes.get(match[1], "") + statement
    refusals, drops = [], []
    for table, change in reversed(changes.items()):
        if re.search("Schema::create|CREATE TABLE", change):
            conditions = {table: ""}
            drops.append(f"Schema::dropIfExists('{table}');")
        else:
            columns = _COLUMN.findall(change)
            conditions = {f"{table}.{name}": _is_set(name, default) for name, default in columns}
            drops += _undo_alterations(table, change, database)
        if table not in DISPOSABLE:
            refusals += [
                _REFUSAL.format(table=table, place=place, condition=condition)
                for place, condition in conditions.items()
            ]
    return "\n\n".join("\n".join(lines) for lines in (refusals, drops) if lines)


def _is_set(column: str, default: str) -> str:
    return f"->where('{column}', '<>', {default})" if default else f"->whereNotNull('{column}')"


def _undo_alterations(table: str, change: str, database: str) -> list[str]:
    columns = [name for name, _ in _COLUMN.findall(change)] + _GENERATED_COLUMN.findall(change)
    indexes = _INDEX.findall(change) + [(kind, on) for on, kind in _COLUMN_INDEX.findall(change)]
    lines = [
        _RESTORE_INDEX.format(table=table, column=column)
        for column in _FIRST_UNIQUE_COLUMN.findall(change)
        if database in ("mysql", "mariadb") and column not in columns
    ]
    lines += [f"$table->drop{kind.title()}([{on}]);" for kind, on in indexes]
    lines += [f"$table->dropIndex('{name}');" for name in re.findall(r"INDEX (\w+)", change)]
    if columns:
        lines.append(f"$table->dropColumn({', '.join(map(repr, columns))});")
    constraints = [
        f"DB::statement('ALTER TABLE {table} DROP CONSTRAINT {name}');"
        for name in re.findall(r"ADD CONSTRAINT (\w+)", change)
    ]
    body = textwrap.indent("\n".join(lines), "    ")
    return [*constraints, f"Schema::table('{table}', function (Blueprint $table) {{\n{body}\n}});"]
