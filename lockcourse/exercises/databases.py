"""The databases on which an exercise can be graded, and hints about their dialects."""

import difflib
import importlib.util
import os
import re
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from lockcourse.exercises.code_errors import SQL_REJECTED
from lockcourse.exercises.marking import Mark
from lockcourse.exercises.snapshots import STALE_SNAPSHOT, explain_stale_read
from locklab.engine.model.errors import LabkitError, NoServer
from locklab.sql import MYSQL, POSTGRESQL, SQLITE, Dialect
from locklab.stores import mariadb, postgres, sqlite
from locklab.stores.mysql import installation
from locklab.stores.mysql import server as mysql_server
from locklab.stores.mysql.resource import mysql
from locklab.stores.postgresql import server as postgresql_server

#: Where the learner selects another database.
SETTING = (
    "This page cannot run MySQL, but the workbook can."
    if sys.platform == "emscripten"
    else "To change the database, run choose_database() from labkit, "
    "and pass database=my_database() to the grader."
)
_INSTALL_ADVICE = {
    installation.MYSQL: f"To install it without root, run `{installation.INSTALL_COMMAND}`.",
    installation.MARIADB: (
        "To install it, run `sudo apt-get install --no-remove mariadb-server-core` "
        "on Debian or Ubuntu, or `brew install mariadb` on macOS."
    ),
}
#: How the servers report syntax, a function or a type that they do not have.
_NOT_UNDERSTOOD = re.compile(
    r"syntax error|error in your SQL syntax|no such function|unrecognized token"
    r"|\b(function|operator|type)\b.*\bdoes not exist|is of type|must be type|cannot be matched"
    r"|of relation .* does not exist|can't specify target table|is not allowed with"
    r"|without a key length|truncated incorrect|is ambiguous|FROM-clause entry"
    r"|(?-i:\b[A-Z]+) is not modelled",
    re.IGNORECASE,
)
_UNKNOWN_COLUMN = re.compile(r'column "[^"]*" does not exist')
#: The stores' advice for a SET statement is to change the setup, which a learner cannot do.
_SESSION_SETTING = re.compile(r"a (session setting|setting that outlives).* is not modelled: .*")
_UNKNOWN_VERB = re.compile(r'\b([A-Z]+) is not modelled\.|syntax error at or near "(\w+)"')
_COMMON_VERBS = ("SELECT", "INSERT", "UPDATE", "DELETE", "BEGIN", "COMMIT", "ROLLBACK")
#: How the servers and drivers report the placeholder `%s`, which they read as "modulo s".
_PERCENT_PLACEHOLDER = re.compile(r"""%s\b|column:? ["']?s\b|near "%\"""", re.IGNORECASE)


@dataclass(frozen=True)
class Database:
    """A database product.

    Attributes:
        key: the value of a grader's `database` argument.
        name: the product's name, for messages.
    """

    key: str
    name: str
    dialect: Dialect
    _resource: Callable[..., Any]

    def declare(self, *statements: str) -> Any:
        """Return the resource for a setup, as in `lab.shared.db = database.declare(...)`.

        Raises:
            NoServer: if the product is missing. MySQL and MariaDB do not stand in for each other.
        """
        if advice := self.how_to_install():
            raise NoServer(f"{self.name} is not available. {advice} {SETTING}")
        return self._resource(*statements)

    def how_to_install(self) -> str:
        """Say how to get the server, or return "" if it is available."""
        if self.dialect == MYSQL:
            return _how_to_install_mysql(self.name)
        if self.dialect == POSTGRESQL and not postgresql_server.databases():
            return f"To install it, run {postgresql_server.INSTALL_HINT}."
        return ""

    def explain(self, error_text: str) -> str:
        """Return a hint to show after an error message, or "" if there is none."""
        if _PERCENT_PLACEHOLDER.search(error_text):
            return f"The SQL ran on {self.name}. Write each placeholder as ?, not as %s."
        if _NOT_UNDERSTOOD.search(error_text):
            return (
                f"If this is not a typing mistake, note that the SQL ran on {self.name}, so it "
                f"must be in {self.name}'s dialect. {SETTING}"
            )
        if _UNKNOWN_COLUMN.search(error_text):
            return (
                f"The SQL ran on {self.name}. Unlike in MySQL, double quotes mean a column there, "
                f"so a string needs single quotes. {SETTING}"
            )
        return ""

    def with_hint(self, mark: Mark) -> Mark:
        """Add a hint to a failed mark that shows an SQL error or a read of an old snapshot."""
        if mark.solved or SETTING in mark.sentence or STALE_SNAPSHOT in mark.sentence:
            return mark
        verb = _unknown_verb(mark)
        if intended := difflib.get_close_matches(verb, _COMMON_VERBS, n=1, cutoff=0.7):
            typo = f"{self.name} has no {verb} statement. Did you mean {intended[0]}?"
            return replace(mark, sentence=typo, undecided=False)
        if _SESSION_SETTING.search(mark.sentence):
            advice = (
                f"this exercise cannot change the settings of a {self.name} session. Start each "
                "transaction with BEGIN, and use SET TRANSACTION to choose its isolation level."
            )
            return replace(mark, sentence=_SESSION_SETTING.sub(advice, mark.sentence))
        # PHP, Lua and Redis also report a "syntax error", but then the mark quotes the code.
        may_be_sql = mark.sentence.startswith(SQL_REJECTED) or not (mark.excerpt or mark.trace)
        if may_be_sql and (hint := self.explain(mark.sentence)):
            return replace(mark, sentence=f"{mark.sentence}\n{hint}")
        for step in mark.trace.steps if mark.trace else ():  # the answer may have caught the error
            command, reply = step.transition.command, step.transition.reply or b""
            is_sql_error = command and command.store != "redis" and reply.startswith(b"-")
            if is_sql_error and (hint := self.explain(reply.decode(errors="replace"))):
                error = f"Step {step.number} failed with an SQL error."
                return replace(mark, sentence=f"{mark.sentence}\n{error} {hint}")
        trace = mark.trace if self.dialect == MYSQL else None
        if trace and (hint := explain_stale_read(trace, self.name)):
            return replace(mark, sentence=f"{mark.sentence}\n{hint}")
        return mark


def _unknown_verb(mark: Mark) -> str:
    """Return the first word of a statement if the feedback rejects that word, or else ""."""
    if not (match := _UNKNOWN_VERB.search(mark.sentence)):
        return ""
    word = (match[1] or match[2]).upper()
    is_verb = match[1] or re.search(rf"(^|sent ){match[2]}\b", mark.excerpt)
    return word if is_verb and word not in _COMMON_VERBS else ""


#: The databases that the learner can choose. The first is the default.
CHOICES = {
    "postgresql": Database("postgresql", "PostgreSQL", POSTGRESQL, postgres),
    "mysql": Database("mysql", installation.MYSQL, MYSQL, mysql),
    "mariadb": Database("mariadb", installation.MARIADB, MYSQL, mariadb),
}
_DATABASES = {**CHOICES, "sqlite": Database("sqlite", "SQLite", SQLITE, sqlite)}


def resolve(database: str | None, default: str) -> Database:
    """Look up a grader's `database` argument.

    Args:
        default: the database for None, which cells in earlier copies of the workbook rely on.
            This is the only way to get SQLite.
    """
    if database is None:
        return _DATABASES[default]
    if not isinstance(database, str) or database.lower() not in CHOICES:
        names = ", ".join(f'"{key}"' for key in CHOICES)
        raise LabkitError(f"database={database!r}: pass my_database(), or one of {names}.")
    return CHOICES[database.lower()]


def _how_to_install_mysql(product: str) -> str:
    if not importlib.util.find_spec("pymysql"):
        return "Its driver is missing. Run: pip install PyMySQL"
    try:
        if (
            mysql_server.server_source(product)
            and mysql_server.available_product(product) == product
        ):
            return ""
    except LabkitError as error:
        return str(error)
    for variable in (mysql_server.URL, installation.PROGRAM):
        if os.environ.get(variable):
            return f"Point {variable} at a {product} server, or unset it and restart the kernel."
    if os.name != "posix":
        return f"On Windows, use WSL, or set {mysql_server.URL} to a running {product} server."
    return _INSTALL_ADVICE[product]
