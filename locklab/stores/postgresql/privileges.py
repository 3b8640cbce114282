"""Confine SQL that must run as the user's own PostgreSQL role.

Privileges alone cannot do that, because every role can alter itself and whatever it owns. So the
role must have no write access to existing data, and the server rolls back any schema statement
that changes the system catalogs beyond the scratch schema.
"""

import secrets

from locklab.sql import POSTGRESQL, outline
from locklab.stores.postgresql.backend import Backend

SCRATCH_NAME = "^labkit_(tmp_)?[0-9a-f]{12}$"
#: Includes roles that are only available through SET ROLE.
_ROLES = "SELECT oid FROM pg_roles WHERE pg_has_role(session_user, oid, 'MEMBER')"
_SERVER_ACCESS = f"""
SELECT format('has server-wide privileges as %I', rolname) FROM pg_roles
WHERE oid IN ({_ROLES}) AND (rolsuper OR rolreplication
    OR rolname IN ('pg_write_server_files', 'pg_execute_server_program'))
ORDER BY rolsuper DESC
"""
#: The catalogs that describe tables, indexes, sequences, views and types.
_TABLE_CATALOGS = """
'pg_attrdef', 'pg_attribute', 'pg_class', 'pg_collation', 'pg_constraint', 'pg_depend',
'pg_description', 'pg_enum', 'pg_index', 'pg_inherits', 'pg_partitioned_table', 'pg_policy',
'pg_rewrite', 'pg_sequence', 'pg_shdepend', 'pg_statistic', 'pg_statistic_ext',
'pg_statistic_ext_data', 'pg_trigger', 'pg_type'
"""
_CATALOG_STATE = f"""
SELECT relname || ' ' || (pg_stat_get_xact_tuples_inserted(oid)
    + pg_stat_get_xact_tuples_updated(oid) + pg_stat_get_xact_tuples_deleted(oid))
FROM pg_class WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r'
AND relname NOT IN ({_TABLE_CATALOGS})
UNION ALL SELECT concat('pg_description ', string_agg(description, ' ' ORDER BY objoid))
FROM pg_description WHERE classoid = 'pg_namespace'::regclass
"""
_TRANSACTION_CONTROL = ("begin", "start", "commit", "end", "rollback", "savepoint", "release")


def excess_privilege(session: Backend, schema: str) -> str | None:
    """Describe one way in which the session could change existing data outside `schema`."""
    namespaces = f"SELECT oid, nspowner FROM pg_namespace WHERE {_outside('nspname', schema)}"
    results = session.run_sql(f"""
        {_SERVER_ACCESS};
        SELECT 'can change ' || c.oid::regclass
        FROM pg_class c JOIN ({namespaces}) n ON n.oid = c.relnamespace, ({_ROLES}) r
        WHERE CASE WHEN c.relkind = 'S' THEN has_sequence_privilege(r.oid, c.oid, 'USAGE, UPDATE')
            ELSE has_table_privilege(r.oid, c.oid, 'DELETE, TRUNCATE, TRIGGER')
            OR has_any_column_privilege(r.oid, c.oid, 'INSERT, UPDATE, REFERENCES') END
        AND c.relkind IN ('r', 'p', 'v', 'f', 'S') LIMIT 1;
        SELECT 'owns ' || object FROM ({_owned_outside(schema)}) owned;
        SELECT 'can drop ' || pg_describe_object(d.classid, d.objid, 0)
        FROM pg_depend d JOIN ({namespaces}) n ON n.oid = d.refobjid
        WHERE d.refclassid = 'pg_namespace'::regclass AND n.nspowner IN ({_ROLES})
        AND d.classid::regclass::text IN ({_TABLE_CATALOGS}) AND NOT EXISTS (
            SELECT FROM pg_depend e
            WHERE (e.classid, e.objid, e.deptype) = (d.classid, d.objid, 'e')) LIMIT 1;
        SELECT 'can call the SECURITY DEFINER function ' || p.oid::regprocedure
        FROM pg_proc p, ({_ROLES}) r
        WHERE p.prosecdef AND has_function_privilege(r.oid, p.oid, 'EXECUTE')
        AND has_schema_privilege(r.oid, p.pronamespace, 'USAGE') LIMIT 1;
        SELECT 'cannot be monitored, because track_counts is off'
        WHERE NOT current_setting('track_counts')::bool
    """)
    return next((rows[0][0] for rows in results if rows), None)


def guarded(sql: str, schema: str) -> str:
    """Wrap a schema statement so that it fails if it changes anything outside `schema`.

    EXECUTE cannot commit, and it rejects what cannot be rolled back, such as DROP DATABASE.
    """
    statement = outline(sql, POSTGRESQL)
    # Strings are excluded because session settings can change where the server ends them.
    if statement.starts_with(*_TRANSACTION_CONTROL) and not statement.contains(
        ";", "?", "prepared"
    ):
        return sql
    tag = secrets.token_hex(8)
    return f"""
        DO $block_{tag}$
        DECLARE
            initial text[] := ARRAY({_CATALOG_STATE});
            changed text;
        BEGIN
            EXECUTE $sql_{tag}${sql}$sql_{tag}$;
            changed := coalesce(({_owned_outside(schema)}), (
                SELECT 'the system catalog ' || split_part(state, ' ', 1)
                FROM ({_CATALOG_STATE}) catalogs (state) WHERE state <> ALL (initial) LIMIT 1));
            IF changed IS NOT NULL THEN
                RAISE insufficient_privilege USING MESSAGE = 'it would change ' || changed;
            END IF;
        END $block_{tag}$
    """


def _outside(column: str, schema: str) -> str:
    return f"{column} !~ '^pg_|^information_schema$|^{schema}$|{SCRATCH_NAME}'"


def _owned_outside(schema: str) -> str:
    return f"""
        SELECT o.type || ' ' || o.identity AS object
        FROM pg_shdepend d, pg_identify_object(d.classid, d.objid, 0) o
        WHERE d.deptype = 'o' AND d.refobjid IN ({_ROLES})
        AND d.dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
        AND (o.type = 'large object' OR {_outside("o.schema", schema)}) LIMIT 1
    """
