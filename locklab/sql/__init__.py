"""SQL parsing: `parse(text, dialect)` returns a `Statement`.

    tokens       the dialects, and the tokenizer that all other modules use
    statement    a statement's verb, keywords and function calls; display and rewriting
    access       the data types that describe what a statement reads, writes and locks
    syntax       builds a syntax tree with sqlglot, including forms that sqlglot lacks
    analysis     derives an `Access` from the syntax tree
    value_use    tells the values that a statement only copies from those that it may compare
    intervals    finds the lengths of time that a statement mentions
    script       splits a file into statements
    detection    detects the server that a file was written for

Parsing only classifies a statement. Text for the server is never generated from the syntax tree.
sqlglot is imported on the first use of `Statement.access`, which loading a schema does not need.
"""

from locklab.sql.statement import Statement, outline, parse
from locklab.sql.tokens import MYSQL, POSTGRESQL, SQLITE, Dialect

__all__ = ["MYSQL", "POSTGRESQL", "SQLITE", "Dialect", "Statement", "outline", "parse"]
