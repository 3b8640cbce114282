"""A store on a real PostgreSQL server, restored by replaying statements.

    resource         the `postgres(...)` declaration and the workers' connection
    store            the rules for isolation, lock waits and timeouts
    tables           workspaces: a scratch database and its connections
    script           which statements of a dump are needed
    loader           running the schema statements
    migration        the connection of a program that runs during loading
    catalog          the loaded tables, and what a statement can reach
    stored_code      rejecting triggers and functions when a worker uses them
    committed        reading and restoring rows and sequences
    booleans         True and False as values for numeric columns
    clock            date and time functions in virtual time
    generated_ids    reproducible UUIDs, lastval() and currval()
    settings         timeouts and isolation levels in SET statements
    table_locks      the locks of plain reads, for LOCK TABLE
    lock_waits       describing the lock that a statement waits for
    backend          one connection to the server
    dialect          which statements can be replayed
    statement_races  races within statements, which no schedule covers
    server           starting a private server, or connecting to the user's
    pg_ctl           running the private server on Windows
    windows_folder   its temporary folder there, and removing abandoned ones
    private_database a database and an unprivileged login on the private server
    scratch          a scratch database and a confined login on the user's server
    privileges       checking what an account could change on the user's server

For external programs, which connect through a proxy:

    protocol         the wire format
    passthrough      forwarding statements and keeping the original replies
    metadata         answering requests that touch no table data
    dump             copying the user's database
"""
