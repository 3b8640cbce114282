"""A store on a real MariaDB or MySQL server, restored by replaying statements.

    resource         the `mysql(...)` and `mariadb(...)` declarations, and the workers' connection
    store            the rules for isolation, lock waits and timeouts
    tables           workspaces: a scratch database with its connections and their lock waits
    catalog          table definitions, and the tables that a statement can change
    committed        reading and restoring only the tables that may have changed
    table_reader     reading a table's rows, or only the changed part of a large table
    table_writer     writing rows back exactly
    load_time        whether a schema must be reloaded for another start time
    loading          running a schema script in a scratch database
    zero_dates       accepting '0000-00-00' in a model that declares it
    migration        the connection of a program that runs during loading
    stored_code      detecting the use of triggers, routines, events and views
    backend          one connection to the server
    dialect          which statements can be replayed
    statement_races  races within statements, which no schedule covers
    counters         reading and setting AUTO_INCREMENT counters
    sequences        reading and restoring MariaDB's sequences
    uuids            reproducible values for UUID()
    lock_waits       parsing InnoDB's status output
    data_locks       reading MySQL's lock waits from the Performance Schema
    read_views       merging histories that are equivalent at REPEATABLE READ
    independence     merging histories that differ only in the order of unrelated statements
    schema_pool      cached copies of the schema in different states
    server           starting a private server, or connecting to the user's
    installation     finding the server programs
    launcher         a private server's options and data directory
    stand_in         the messages for when one product runs in place of the other
    scratch          a scratch database and a confined login on the user's server
    privileges       checking what an account could change on the user's server

For external programs, which connect through a proxy:

    protocol         the wire format
    passthrough      forwarding statements and keeping the original replies
    metadata         answering requests that touch no table data
    session_state    LAST_INSERT_ID(), FOUND_ROWS() and ROW_COUNT()
    repeated_reads   recognizing a read whose reply is already known
    repeated_writes  recognizing a write whose reply and effect are already known
    client_settings  the session settings attached to each statement
    dump             copying the user's database
    dump_code        copying its routines, views, triggers and events
"""

import sys
from types import ModuleType
from typing import Any


class _CallablePackage(ModuleType):
    """Lets `locklab.stores.mysql` be both this package and the `mysql(...)` declaration."""

    def __call__(self, *statements: str, **options: Any) -> Any:
        from locklab.stores.mysql.resource import mysql

        return mysql(*statements, **options)


sys.modules[__name__].__class__ = _CallablePackage
