"""Create a listing's tables as its readers do: with Laravel's migration or Django's models."""

import functools
import json
import re
import subprocess
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

from lockcourse.checklist.code.folders import DATABASES, FRAMEWORKS, read
from lockcourse.checklist.code.laravel_migration import table_of
from lockcourse.checklist.code.rendering import SCHEMA_CHANGE, select_blocks
from lockcourse.checklist.code.texts import load_text
from tests.lockcourse.checklist.patterns.harness.databases import statements
from tests.lockcourse.checklist.patterns.harness.django_runtime import (
    django_connection,
    load_models,
)
from tests.lockcourse.checklist.patterns.harness.php_runtime import lean_php, opcache_options


def schema_before_the_fix(pattern, language, database, variant):
    text = load_text(pattern)
    active = language, database, variant or text.losers[-1].variant
    known = [*DATABASES, *text.variants, *FRAMEWORKS]
    return SCHEMA_CHANGE.sub("", select_blocks(read(pattern, "schema.sql"), active, known, pattern))


def _run_script(name, argument, migration):
    script = Path(__file__).with_name(name)
    command = [*lean_php(), *opcache_options(), "-ddisplay_errors=stderr", script, argument]
    return subprocess.check_output(command, input=migration, text=True)


@functools.cache
def migration_sql(migration, database):
    return migration and _run_script("migration_sql.php", database, migration)


def run_migration(migration, db, method, environment="production"):
    """Run "up" or "down" on a server. Return the tables `before` and `after`, and any `error`."""
    settings = json.dumps([method, environment, db.pdo, getattr(db, "name", ":memory:")])
    return SimpleNamespace(**json.loads(_run_script("migrate.php", settings, migration)))


def models_sql(source, schema, server):
    """The models' tables in the order of `schema`, and those of `schema` that have no model."""
    order = [table_of(one) for one in statements(schema)]
    models = {model._meta.db_table: model for model in load_models(source).values()}
    assert set(models) <= set(order), "A model's table is missing from schema.sql"
    server.drop_tables()  # This creates the database.
    with (
        closing(django_connection(server)) as connection,
        connection.schema_editor(collect_sql=True, atomic=False) as editor,
    ):
        for table in sorted(models, key=order.index):
            editor.create_model(models[table])
    others = [f"{one};" for one in statements(schema) if table_of(one) not in models]
    extensions = [one for one in others if one.startswith("CREATE EXTENSION")]
    return "\n".join([*extensions, *editor.collected_sql, *others, ""])


def words_by_table(schema):
    """The words in each table's statements, which tell laravel.php how to declare its model."""
    words = {}
    for statement in statements(re.sub('["`]', "", schema)):
        table = table_of(statement.upper()).lower()
        words.setdefault(table, []).extend(re.findall(r"\w+", statement))
    return words
