from contextlib import closing

# if mysql mariadb
from pymysql import IntegrityError
from pymysql.constants import ER

# endif


def get_or_create_user(db, email):
    """`db` must be in autocommit mode, or in a transaction that you commit."""
    with closing(db.cursor()) as cursor:
        # begin excerpt
        # The unique index covers only rows whose deleted_at is NULL.
        # if mysql mariadb
        try:
            cursor.execute("INSERT INTO users (email) VALUES (%s)", (email,))
            created = True
        except IntegrityError as error:
            if error.args[0] != ER.DUP_ENTRY:
                raise
            created = False
        # `active` is a generated column: 1 if deleted_at is NULL, otherwise NULL.
        # A locking read sees the winner's row even if your snapshot is older.
        cursor.execute(
            "SELECT id FROM users WHERE email = %s AND active = 1 LOCK IN SHARE MODE", (email,)
        )
        # else
        cursor.execute(
            "INSERT INTO users (email) VALUES (%s)"
            " ON CONFLICT (email) WHERE deleted_at IS NULL DO NOTHING",
            (email,),
        )
        created = cursor.rowcount == 1
        cursor.execute("SELECT id FROM users WHERE email = %s AND deleted_at IS NULL", (email,))
        # endif
        # end excerpt
        row = cursor.fetchone()
        if row is None:
            raise LookupError("The row was just deleted, or another unique key conflicts.")
        return {"id": row[0], "created": created}
