"""A migration runs again after duplicates or a rollback, and the table's other writers go on."""

import functools
import re
from contextlib import closing

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.laravel_migration import own_tables, table_of
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text
from tests.lockcourse.checklist.patterns.harness.catalogue import (
    in_each_language,
    in_one_language,
    rendered,
    stack_parameters,
)
from tests.lockcourse.checklist.patterns.harness.databases import open_database, statements
from tests.lockcourse.checklist.patterns.harness.django_runtime import (
    django_connection,
    load_models,
)
from tests.lockcourse.checklist.patterns.harness.framework_schema import (
    migration_sql,
    run_migration,
    schema_before_the_fix,
)
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case

pytestmark = pytest.mark.slow

#: These record only versions, retry counts or short-lived limits, which a rollback may discard.
NO_RECORDS = ("fetch_latest", "optimistic_locking", "rate_limiter", "semaphore", "skip_locked")
NO_RECORDS += ("skip_locked/claim_with_deadline", "versioned_cache_key")
CONFLICT = re.compile("duplicate entry|unique|exclusion", re.I)
REQUIRED_COLUMN = re.compile(r"^ +([a-z_]+) ([A-Z]+).*(?:NOT NULL|PRIMARY KEY)", re.M)
#: The frameworks that run a migration in a transaction on this database.
ATOMIC = {("laravel", "postgresql"), ("django", "postgresql"), ("django", "sqlite")}


def each_migration(languages):
    for pattern in code_ids():
        text = load_text(pattern)
        for variant in text.variants:
            for language in languages:
                for database in text.databases:
                    schema = rendered(pattern, "php", database, variant).schema_excerpt
                    code = rendered(pattern, language, database, variant)
                    changes = f"{schema} {code.migration}"
                    if own_tables(code.schema) and re.search("(?i)alter|unique", changes):
                        marks = in_each_language(language, database)
                        yield pytest.param(pattern, variant, language, database, marks=marks)


def required_columns(schema, table):
    [create] = [one for one in statements(schema) if one.startswith(f"CREATE TABLE {table} ")]
    return REQUIRED_COLUMN.findall(create)


def insert(db, schema, table, row_id):
    """Write a row as the old code does. Two such rows differ only in their IDs."""
    row = {}
    for name, kind in required_columns(schema, table):
        number = {"id": row_id, "ends_at": 2}.get(name, 1)
        row[name] = f"'2026-01-0{number}'" if re.match("DATE|TIME", kind) else f"'{number}'"
    row = {name: row[name] for name in columns(db, table) if name in row}
    db.sql(f"INSERT INTO {table} ({', '.join(row)}) VALUES ({', '.join(row.values())})")


def columns(db, table):
    with closing(db.admin.cursor()) as cursor:
        cursor.execute(f"SELECT * FROM {table}")
        return [column[0] for column in cursor.description]


def django_migrations(source, db):
    """The SQL for new models and fields and then for constraints, split if the listing says so."""
    models = load_models(source).values()
    with closing(django_connection(db)) as connection:
        additions, constraints = (connection.schema_editor(True, atomic=False) for _ in range(2))
        with additions, constraints:
            for model in models:
                if (table := model._meta.db_table) not in db.tables:
                    additions.create_model(model)
                    continue
                for field in model._meta.fields:
                    if field.primary_key:
                        continue
                    if field.column not in columns(db, table):
                        additions.add_field(model, field)
                    elif field.unique:
                        constraints.execute(constraints._create_unique_sql(model, [field]))
                for constraint in model._meta.constraints:
                    constraints.add_constraint(model, constraint)
    first, second = additions.collected_sql, constraints.collected_sql
    return [first, second] if "in a second migration" in source else [first + second]


def migrations(code, db, database):
    if code.schema_kind == "models":
        return django_migrations(code.migration, db)
    if code.schema_kind == "migration":
        return [statements(migration_sql(code.migration, database))]
    return [statements(code.schema_excerpt)]


def migrate(db, migration):
    for statement in migration:
        db.sql(statement)


@pytest.fixture
def db(database, tmp_path):
    with closing(open_database(database, tmp_path)) as db:
        yield db


@pytest.mark.parametrize(
    "pattern, variant, language, database",
    [one for one in each_migration(["php", "laravel", "django"]) if one.values[2:] not in ATOMIC],
)
def test_a_migration_runs_again_after_duplicates(pattern, variant, language, database, db):
    db.load(schema := schema_before_the_fix(pattern, language, database, variant))
    tables = [one for one in own_tables(schema) if "id" in columns(db, one)]
    for table in tables:
        for row_id in 1, 2:
            insert(db, schema, table, row_id)
    for migration in migrations(render(pattern, language, database, variant), db, database):
        try:
            migrate(db, migration)
        except Exception as error:
            assert CONFLICT.search(str(error))
            for table in tables:
                db.sql(f"DELETE FROM {table} WHERE id = '2'")
            migrate(db, migration)


@pytest.mark.parametrize(
    "pattern, variant, language, database", list(each_migration(["php", "laravel"]))
)
def test_other_writers_can_still_insert_and_copy_a_row(pattern, variant, language, database, db):
    db.load(schema := schema_before_the_fix(pattern, language, database, variant))
    migrate(db, *migrations(render(pattern, language, database, variant), db, database))
    for table in own_tables(schema):
        insert(db, schema, table, 1)
        # Like Eloquent's replicate(), write every column that SELECT * returns.
        db.sql(f"CREATE TABLE old_{table} AS SELECT * FROM {table}")
        db.sql(f"DELETE FROM {table}")
        db.sql(f"INSERT INTO {table} SELECT * FROM old_{table}")


def each_laravel_migration():
    for pattern in code_ids():
        text = load_text(pattern)
        for database in text.databases:
            marks = in_one_language("laravel", database)
            distinct = {
                rendered(pattern, "laravel", database, variant).migration: variant
                for variant in text.variants
            }
            for migration in filter(None, distinct):
                yield pytest.param(pattern, distinct[migration], database, marks=marks)


def add_foreign_keys(db, schema):
    """On MySQL, a new index replaces the one that a foreign key created for itself."""
    db.sql("SET foreign_key_checks = 0")
    db.sql("CREATE TABLE parents (id BIGINT PRIMARY KEY)")
    for table in own_tables(schema):
        for name, kind in required_columns(schema, table):
            if name.endswith("_id") and kind == "BIGINT":
                key = f"CONSTRAINT {table}_{name}_foreign FOREIGN KEY ({name})"
                db.sql(f"ALTER TABLE {table} ADD {key} REFERENCES parents (id)")


def each_record(db, schema, added):
    """Put data into one new table or column at a time, and yield its name."""
    for table, now in added.after.items():
        if table not in added.before:
            insert(db, schema, table, 1)
            yield table
            db.sql(f"DELETE FROM {table}")
            continue
        for column in now["columns"]:
            is_generated = f"ADD {column['name']} TINYINT AS" in schema
            if column not in added.before[table]["columns"] and not is_generated:
                insert(db, schema, table, 1)
                value = "2026-01-07" if "time" in column["type"] else "7"
                db.sql(f"UPDATE {table} SET {column['name']} = '{value}'")
                yield f"{table}.{column['name']}"
                db.sql(f"DELETE FROM {table}")


@pytest.mark.parametrize("pattern, variant, database", list(each_laravel_migration()))
def test_a_rollback_restores_the_tables_unless_it_would_lose_data(pattern, variant, database, db):
    code = render(pattern, "laravel", database, variant)
    schema = schema_before_the_fix(pattern, "laravel", database, variant)
    own = own_tables(schema)
    db.load("".join(f"{one};\n" for one in statements(schema) if table_of(one) in own))
    if database in ("mysql", "mariadb"):
        add_foreign_keys(db, schema)
    elif database == "postgresql":
        db.sql("SET session_replication_role = replica")  # The test's rows need no parents.
    run = functools.partial(run_migration, code.migration, db)

    def migrates(method, environment="production"):
        result = run(method, environment)
        assert result.error == ""
        return result.after

    added = run("up")
    assert added.error == ""
    for place in each_record(db, code.schema, added):
        if pattern not in NO_RECORDS:
            refused = run("down")
            assert f"would lose the data in {place}." in refused.error
            assert refused.after == added.after
        assert migrates("down", "production" if pattern in NO_RECORDS else "local") == added.before
        assert migrates("up") == added.after

    # The reader's old rows neither prevent a rollback nor suffer from it.
    altered = [table for table in own if added.before[table] != added.after[table]]
    for table in altered:
        insert(db, schema, table, 1)
    assert migrates("down") == added.before
    assert migrates("up") == added.after
    assert all(db.sql(f"SELECT 1 FROM {table}") for table in altered)


@pytest.mark.parametrize("language, database", stack_parameters("optimistic_locking"))
def test_the_advised_counter_and_an_editor_do_not_disturb_each_other(language, database):
    steps = " ".join(step.text for step in load_text("optimistic_locking").steps)
    [count_view] = re.findall("`(SET .*?)`", steps)

    def edit(worker):
        sql = worker.lab.sql
        sql("ALTER TABLE documents ADD views INT DEFAULT 0")
        sql("INSERT INTO documents (id, body) VALUES (1, 'old')")
        worker.sql(f"UPDATE documents {count_view}")
        assert worker.call("save_document", worker.db, 1, "new", 1)
        assert sql("SELECT body, views, version FROM documents") == [("new", 1, 2)]

    case = Case("views", edit, lambda lab: "", workers="A")
    with Lab("optimistic_locking", case, language, database) as lab:
        lab.run()
