"""Tell Symfony's readers how to keep what a pattern's SQL adds."""

import re

from lockcourse.checklist.code.laravel_migration import own_tables


def with_diff_advice(sql: str, schema: str) -> str:
    """Put the instruction above `sql`, which is all or part of `schema`."""
    own = own_tables(schema)
    new = [table for table in re.findall(r"CREATE TABLE (\w+)", sql) if table not in own]
    advice = ""
    if new:
        sequence = "(_id_seq)?" if "AS IDENTITY" in sql else ""
        advice += (
            "-- doctrine:migrations:diff drops unmapped tables, so set or extend this\n"
            f"-- under doctrine.dbal: schema_filter: '~^(?!({'|'.join(new)}){sequence}$)~'\n"
        )
    if set(own) & set(re.findall(r"\b(?:TABLE|ON) (\w+)", sql)):
        advice += (
            "-- Map new columns and indexes in your entity, or doctrine:migrations:diff\n"
            "-- drops them. Delete any such DROP from a generated migration.\n"
        )
    return advice + sql
