"""The PostgreSQL store on PGlite, which has only one connection and cannot wait for a lock.

The store's own logic is unchanged. Only its sessions are replaced: they record what each
transaction has done, and every statement runs in a database that was rebuilt from those records.
PostgreSQL still decides what a statement sees, locks and returns. Whatever the records cannot
reproduce raises `CannotCheck`.

    store        the store
    workspace    its committed data
    sessions     open transactions, lock queues and deadlocks
    refusals     the statements and situations that need a real server
    replay       rebuilding the database, and running one statement in it
    schema       loading the tables, and finding locked rows
    connection   the part of libpq that the store uses
"""
