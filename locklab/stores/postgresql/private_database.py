"""Create a database on the private server, owned by a role that is not a superuser.

A superuser can run programs and access files. Reading or restoring a table can call functions from
the user's schema, so even the checker's own connections use the unprivileged role. SECURITY DEFINER
functions provide the few privileged operations that dumps and restores need.
"""

import itertools
from contextlib import closing
from dataclasses import replace

from psycopg.conninfo import conninfo_to_dict, make_conninfo

from locklab.sql.statement import literal
from locklab.stores.postgresql.backend import Backend
from locklab.stores.postgresql.server import PostgresServer

_OWNER = "labkit_owner"
_DATABASE_NUMBERS = itertools.count(1)  # gives reproducible names
#: Only a superuser can install these, although they provide no access to files or other servers.
PRIVILEGED_EXTENSIONS = (
    *("autoinc", "bloom", "earthdistance", "insert_username", "moddatetime"),
    *("pg_stat_statements", "postgis", "vector"),
)
_AS_SUPERUSER = (
    "RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp"
)
#: Without a handler, a wrapper allows foreign tables to be declared but not accessed.
_SETUP = f"""
ALTER SCHEMA public OWNER TO {_OWNER};
ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {_OWNER};
CREATE FOREIGN DATA WRAPPER postgres_fdw;
CREATE FOREIGN DATA WRAPPER file_fdw;
GRANT USAGE ON FOREIGN DATA WRAPPER postgres_fdw, file_fdw TO {_OWNER};
CREATE FUNCTION labkit_reset_statistics(tables regclass[]) {_AS_SUPERUSER} AS $$ BEGIN
    UPDATE pg_class SET reltuples = -1, relpages = 0 WHERE reltuples >= 0 AND oid IN (
        SELECT coalesce(relid, name) FROM unnest(tables) name
        LEFT JOIN pg_partition_tree(name) ON true);
END $$;
CREATE FUNCTION labkit_enable_triggers(target regclass, enable bool) {_AS_SUPERUSER} AS $$ BEGIN
    EXECUTE format('ALTER TABLE %s %s TRIGGER ALL', target,
        CASE WHEN enable THEN 'ENABLE' ELSE 'DISABLE' END);
END $$;
CREATE FUNCTION labkit_create_extension(wanted text, target text) {_AS_SUPERUSER} AS $$ BEGIN
    IF wanted IN ({", ".join(map(literal, PRIVILEGED_EXTENSIONS))}) THEN
        EXECUTE format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %I CASCADE', wanted, target);
        UPDATE pg_extension SET extowner = '{_OWNER}'::regrole WHERE extname <> 'plpgsql';
    END IF;
END $$
"""


def create_private_database(server: PostgresServer) -> tuple[PostgresServer, str]:
    """Return the owner's login and the name of a new database."""
    name = f"labkit_{next(_DATABASE_NUMBERS):012x}"
    with closing(Backend(server, "", "pg_catalog")) as session:
        if not session.run_sql(f"SELECT 1 FROM pg_roles WHERE rolname = '{_OWNER}'")[0]:
            _create_owner(session, server)
        session.run_sql(f"CREATE DATABASE {name} OWNER {_OWNER}")
    with closing(Backend(server, name, "pg_catalog")) as session:
        session.run_sql(_SETUP)
    return replace(server, url=make_conninfo(server.url, user=_OWNER)), name


def adopt_database(session: Backend, name: str) -> None:
    """Hand the database of a superuser's session to the owner, and continue as the owner.

    This is for a new server that has only one connection and therefore only one database.
    """
    session.run_sql(
        f"CREATE ROLE {_OWNER} CREATEROLE; ALTER DATABASE {name} OWNER TO {_OWNER}; "
        f"GRANT SET ON PARAMETER session_replication_role TO {_OWNER}; "
        f"GRANT pg_checkpoint TO {_OWNER}; {_SETUP}; SET SESSION AUTHORIZATION {_OWNER}"
    )


def can_disable_foreign_keys(server: PostgresServer) -> bool:
    """Whether a workspace's login may set session_replication_role."""
    return server.process is not None and _major_version(server) >= 15


def _create_owner(session: Backend, server: PostgresServer) -> None:
    password = conninfo_to_dict(server.url).get("password")
    sql = [f"CREATE ROLE {_OWNER} LOGIN PASSWORD {literal(password)}"]
    if can_disable_foreign_keys(server):
        sql.append(f"GRANT SET ON PARAMETER session_replication_role TO {_OWNER}")
    # Migrations create roles in DO blocks. Before version 16, CREATEROLE would also allow the
    # owner to join pg_execute_server_program.
    if _major_version(server) >= 16:
        sql.append(f"ALTER ROLE {_OWNER} CREATEROLE")
    session.run_sql("; ".join(sql))


def _major_version(server: PostgresServer) -> int:
    return int(server.version.partition(".")[0])
