"""Run a schema script in a scratch database."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence

from locklab.engine.model.errors import NotModelled, SchemaError
from locklab.engine.model.timestamps import start_s
from locklab.sql import MYSQL, outline
from locklab.stores.mysql.backend import Backend, QueryError
from locklab.stores.mysql.dialect import for_mariadb, reject_nondeterministic
from locklab.stores.mysql.scratch import Scratch
from locklab.stores.mysql.server import URL, MariaServer

#: The error codes for access denied to a database, a file, a table, a column and an operation.
_ACCESS_DENIED = {1044, 1045, 1142, 1143, 1227}


def load_schema(
    statements: Sequence[str], server: MariaServer, schema: str, scratch: Scratch | None
) -> None:
    """Run the statements on a connection of their own, so that their settings end with them."""
    with contextlib.closing(Backend(server, raw=True)) as session:
        session.run_sql(f"USE {schema}; SET timestamp = {start_s()}")
        for number, sql in enumerate(statements, start=1):
            statement, where = outline(sql, MYSQL), f"statement {number}"
            try:
                reject_nondeterministic(statement, has_clock=True, is_schema=True)
                adapted = scratch.schema_statement(statement) if scratch else statement
                session.run_sql(for_mariadb(adapted) if "MariaDB" in server.name else adapted.text)
            except NotModelled as error:
                reason = str(error).removeprefix(f'"{statement}": ')
                raise SchemaError(
                    "mariadb()", f'{where}, "{statement}", cannot be used here: {reason}'
                ) from error
            except QueryError as error:
                hint = ""
                if scratch and error.code in _ACCESS_DENIED:
                    hint = (
                        f" With {URL}, SQL can only change Lock Lab's scratch database. "
                        "Remove the database name from the statement, or remove the statement."
                    )
                raise SchemaError(
                    "mariadb()", f'{where}, "{statement}", fails: {error}.{hint}'
                ) from error
        session.run_sql("COMMIT")
