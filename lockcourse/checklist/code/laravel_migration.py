"""Wrap a pattern's schema in a Laravel migration.

The migration runs the tested SQL unchanged, because the schema builder has no CHECK constraints
or partial indexes. It has no `down()`, which could drop a table that the reader already had.
"""

import re
import textwrap

_STATEMENT = re.compile(r"\s*(.*?);[ \t]*$", re.M | re.S)
_MIGRATION = """\
<?php

use Illuminate\\Database\\Migrations\\Migration;
use Illuminate\\Support\\Facades\\DB;

return new class extends Migration
{{
    public function up(): void
    {{
{statements}
    }}
}};
"""


def laravel_migration(schema: str) -> str:
    """Return the migration, or "" if the schema has no statements."""
    calls = [
        f"DB::unprepared(<<<'SQL'\n{textwrap.indent(statement, '    ')}\n    SQL);"
        for statement in _STATEMENT.findall(schema)
    ]
    body = textwrap.indent("\n".join(calls), " " * 8)
    return _MIGRATION.format(statements=body) if calls else ""
