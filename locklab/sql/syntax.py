"""Build a statement's syntax tree with sqlglot.

sqlglot receives a normalised copy. Comments are removed, each string and placeholder is replaced
with a string that holds its token index, and syntax that sqlglot rejects or misreads is replaced
with syntax that accesses the same rows.
"""

import logging

import sqlglot
from sqlglot import exp

from locklab.sql.statement import Statement
from locklab.sql.tokens import Kind, tokenize

#: MySQL's reserved modifiers. sqlglot takes some of them for table names.
_MODIFIERS = ("low_priority", "high_priority", "delayed")
_TIME_UNITS = {"microsecond", "second", "minute", "hour", "day", "week", "month", "quarter", "year"}
#: Phrase -> replacement. "^" is the start of the statement.
_EQUIVALENTS = {
    "mysql": {
        "^ replace": "insert",
        "^ do": "select",
        "update ignore": "update",
        "delete quick ignore": "delete",
        "delete ignore quick": "delete",
        "delete quick": "delete",
        "delete ignore": "delete",
        "from dual": "",
        "next value for": "",  # leaves the sequence's name, an operand of unknown value
    },
    "postgres": {"overriding system value": "", "overriding user value": ""},
    "sqlite": {
        "replace into": "insert into",
        **{
            f"{verb} or {action}": verb
            for verb in ("insert", "update")
            for action in ("rollback", "abort", "replace", "fail", "ignore")
        },
    },
}
#: sqlglot treats these as keywords, although the servers accept them as names.
_FOREIGN_KEYWORDS = {
    "connect_by_root",
    "function",
    "partitioned_by",
    "qualify",
    "rollback",
    "uncache",
}
_ORDINARY_NAMES = {
    "mysql": _FOREIGN_KEYWORDS | {"charset", "glob", "ilike", "notnull", "unnest"},
    "postgres": _FOREIGN_KEYWORDS | {"describe", "glob", "regexp", "revoke", "rlike", "xor"},
    "sqlite": _FOREIGN_KEYWORDS | {"describe", "fetch", "grant", "revoke", "xor"},
}
#: MySQL and MariaDB agree on executing a version comment only below this version.
_FIRST_SERVER_SPECIFIC_VERSION = 50700


class NotUnderstood(Exception):
    """The statement cannot be analysed. The message gives the reason."""


def syntax_tree(statement: Statement) -> exp.Expr:
    """Parse a query or a write.

    Raises:
        NotUnderstood: if there is no reliable tree.
    """
    _reject_ambiguous_text(statement)
    text = _normalise(statement)

    def discard(record: logging.LogRecord) -> bool:
        return False

    logger = logging.getLogger("sqlglot")
    logger.addFilter(discard)
    try:
        tree = sqlglot.parse_one(text, read=statement.dialect.name)
    except Exception as error:  # sqlglot's function builders also raise built-in exceptions
        details = getattr(error, "errors", None)
        word = details[0].get("highlight") if details else None
        near = f' near "{word}"' if word in statement.names else ""
        raise NotUnderstood(f"its syntax is not recognised{near}") from error
    finally:
        logger.removeFilter(discard)
    known = exp.Query | exp.Values | exp.Insert | exp.Update | exp.Delete | exp.Merge
    if not isinstance(tree, known) or tree.find(exp.Command):
        raise NotUnderstood("this kind of statement is not recognised")
    return tree


def _reject_ambiguous_text(statement: Statement) -> None:
    if statement.contains(";"):
        raise NotUnderstood("it consists of several statements")
    if statement.contains("'", '"', "`"):
        raise NotUnderstood("it has an unmatched quote")
    for token in tokenize(statement.text, statement.dialect):
        if token.kind is Kind.VERSION_MARK:
            version = int(token.text.partition("!")[2] or 0)
            if "M" in token.text or version >= _FIRST_SERVER_SPECIFIC_VERSION:
                raise NotUnderstood(f"only some servers execute the comment {token.text} ... */")


def _normalise(statement: Statement) -> str:
    tokens = statement.tokens
    parts = [_spelling(statement, index) for index in range(len(tokens))]
    _replace_phrases(parts, _EQUIVALENTS[statement.dialect.name])
    if statement.dialect.name == "mysql":
        _parenthesise_intervals(parts)
        if statement.verb == "DELETE":
            _simplify_delete(parts)
    text = []
    for index, part in enumerate(parts):
        # Keep operators such as <= together, but never form a comment from two minus signs.
        adjacent = index and tokens[index - 1].end == tokens[index].start
        joined = adjacent and Kind.SYMBOL in (tokens[index - 1].kind, tokens[index].kind)
        text.append(part if joined and parts[index - 1] + part != "--" else f" {part}")
    return "".join(text)


def _spelling(statement: Statement, index: int) -> str:
    token, dialect = statement.tokens[index], statement.dialect.name
    previous = statement.tokens[max(index - 1, 0)]
    if token.kind in (Kind.STRING, Kind.PLACEHOLDER):
        return f"'{index}'"
    if token.kind is Kind.NUMBER and previous.text == "?" and previous.end == token.start:
        return ""  # SQLite's ?1
    qualified = token.kind is Kind.WORD and previous.text == "."
    ordinary = token.name in _ORDINARY_NAMES[dialect]
    if token.kind is Kind.QUOTED_NAME or qualified or ordinary:
        quote = "`" if dialect == "mysql" else '"'
        return quote + token.name.replace(quote, quote * 2) + quote
    return "" if dialect == "mysql" and token.name in _MODIFIERS else token.text.lower()


def _parenthesise_intervals(parts: list[str]) -> None:
    """sqlglot needs parentheses around the expression in INTERVAL 2 * 60 SECOND."""
    depth = 0
    starts: dict[int, int] = {}  # depth -> index of an INTERVAL that has no unit yet
    for index, part in enumerate(parts):
        depth += (part == "(") - (part == ")")
        starts.pop(depth if part == "," else depth + 1, None)
        if part == "interval":
            starts[depth] = index
        elif index > starts.get(depth, index) + 1 and _TIME_UNITS.issuperset(part.split("_")):
            parts[starts.pop(depth)], parts[index] = "interval (", f") {part}"


def _simplify_delete(parts: list[str]) -> None:
    """Remove the `.*` of DELETE t.* FROM, and MariaDB's RETURNING, which may follow LIMIT."""
    for index in range(parts.index("from") if "from" in parts else 0):
        if parts[index : index + 2] == [".", "*"]:
            parts[index : index + 2] = ["", ""]
    if "returning" in parts:
        start = parts.index("returning")
        if "select" not in parts[start:] and {"order", "limit"}.intersection(parts[:start]):
            del parts[start:]


def _replace_phrases(parts: list[str], equivalents: dict[str, str]) -> None:
    """Replace phrases in place, leaving empty parts so that the indexes stay valid."""
    indexes = [index for index, part in enumerate(parts) if part]
    first_words = {phrase.removeprefix("^").split()[0] for phrase in equivalents}
    for position in range(len(indexes)):
        if parts[indexes[position]] not in first_words:
            continue
        for phrase, replacement in equivalents.items():
            words = (phrase if position else phrase.removeprefix("^")).split()
            span = indexes[position : position + len(words)]
            if [parts[index] for index in span] == words:
                for index in span:
                    parts[index] = ""
                parts[span[0]] = replacement
