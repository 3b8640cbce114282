from contextlib import closing, contextmanager

# if postgresql
from psycopg.pq import TransactionStatus

# elif mysql mariadb
from pymysql.constants import SERVER_STATUS

# endif


def in_transaction(db):
    # if postgresql
    return db.info.transaction_status != TransactionStatus.IDLE
    # elif sqlite
    return db.in_transaction
    # else
    return bool(db.server_status & SERVER_STATUS.SERVER_STATUS_IN_TRANS)
    # endif


@contextmanager
def transaction(db):
    """Commit on success and roll back on error. `db` must be in autocommit mode."""
    if in_transaction(db):
        raise RuntimeError("Do not call this inside a transaction.")
    with closing(db.cursor()) as cursor:
        # if sqlite
        cursor.execute("BEGIN IMMEDIATE")
        # else
        cursor.execute("BEGIN")
        # endif
        try:
            yield cursor
            db.commit()
        except BaseException:
            db.rollback()
            raise
