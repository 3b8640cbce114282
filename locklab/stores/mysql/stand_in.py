"""Tell the user when MySQL or MariaDB runs SQL that may have been written for the other."""

import os

from locklab.engine.model.errors import SchemaError
from locklab.engine.model.option_names import has_flag
from locklab.stores.mysql import installation
from locklab.stores.mysql.installation import MARIADB, MYSQL, PROGRAM
from locklab.stores.mysql.server import URL, MariaServer

SNAPSHOT_NOTICE = (
    "In some schedules, MariaDB rolled back a transaction with error 1020. MySQL and MariaDB "
    "before 11.6.2 let it continue by default, so their result may differ."
)
_DIALECT_ERRORS = {
    1064,  # ER_PARSE_ERROR
    1128,  # ER_FUNCTION_NOT_DEFINED, for a full-text parser such as ngram
    1193,  # ER_UNKNOWN_SYSTEM_VARIABLE
    1273,  # ER_UNKNOWN_COLLATION
    1305,  # ER_SP_DOES_NOT_EXIST
    1901,  # ER_GENERATED_COLUMN_FUNCTION_IS_NOT_ALLOWED (MariaDB)
    1911,  # ER_UNKNOWN_OPTION (MariaDB)
    4161,  # ER_UNKNOWN_DATA_TYPE (MariaDB)
}


def may_be_other_dialect(error: SchemaError) -> bool:
    """Whether the server rejected syntax or a name that the other product may know."""
    return getattr(error.__cause__, "code", None) in _DIALECT_ERRORS


def notice(server: MariaServer, declared: str) -> str:
    """The caveat for a verdict from another product than the declared one, or ""."""
    if server.product == declared:
        return ""
    return (
        f"{server.product} was used in place of {declared}. They differ in syntax, error codes "
        f"and locking, so the result may differ too. To use {declared}, {_obstacle(declared)}."
    )


def rejection_hint(server: MariaServer, declared: str) -> str:
    """Advice for SQL that the server rejected, or "" if another server is unlikely to help."""
    if server.product == declared == MYSQL:
        return ""
    other = MYSQL if server.product == MARIADB else MARIADB
    steps = [_obstacle(other)]
    if declared != other:
        steps.append("use --dialect mysql" if has_flag("database") else "declare it with mysql()")
    return (
        f"The server was {server.product}. If this SQL is written for {other}, "
        f"{' and '.join(filter(None, steps))}."
    )


def _obstacle(product: str) -> str:
    """What the user must do before a declaration gets this product, or "" if nothing."""
    for variable in (URL, PROGRAM):
        if os.environ.get(variable):
            return f"point {variable} at a {product} server"
    if installation.find(product):
        return ""
    if product == MYSQL:
        return f"install it with `{installation.INSTALL_COMMAND}`"
    # MariaDB's packages would remove the MySQL that the user has.
    return f"set {URL} to a MariaDB server, for example one in a container"
