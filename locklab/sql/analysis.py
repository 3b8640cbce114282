"""Derive what a statement reads, writes and locks from its syntax tree.

The analysis does not know the schema, so a view counts as a table. It errs towards more
dependencies and fewer known conditions.
"""

import contextlib
from collections.abc import Iterator

from sqlglot import exp

from locklab.sql.access import (
    Access,
    Assignment,
    Comparison,
    Operand,
    Parameter,
    RowLock,
    Unknown,
    Wait,
)
from locklab.sql.statement import Statement
from locklab.sql.syntax import NotUnderstood, syntax_tree
from locklab.sql.tokens import Kind, string_value

_WRITES = (exp.Insert, exp.Update, exp.Delete, exp.Merge)
_OPERATORS: dict[type, str] = {
    exp.EQ: "=",
    exp.NEQ: "<>",
    exp.LT: "<",
    exp.LTE: "<=",
    exp.GT: ">",
    exp.GTE: ">=",
    exp.Is: "is",
}
#: All that the WHERE clause of a plain write may contain, and all that the rest of it may.
_EQUALITY_SYNTAX = {
    *(exp.Column, exp.Identifier, exp.Literal, exp.HexString, exp.Boolean, exp.Null, exp.Neg),
    *(exp.EQ, exp.In, exp.Is, exp.And, exp.Or, exp.Not, exp.Paren, exp.Tuple, exp.DataType),
}
_STORING_SYNTAX = {
    *_EQUALITY_SYNTAX,
    *(exp.Insert, exp.Update, exp.Table, exp.TableAlias, exp.Schema, exp.Values, exp.Var),
    *(exp.Where, exp.Limit, exp.OnConflict, exp.Add, exp.Sub, exp.Mul, exp.Div, exp.Round),
    *(exp.Coalesce, exp.Interval, exp.CurrentTimestamp, exp.CurrentDate, exp.UtcTimestamp),
    exp.Uuid,
}


def analyse(statement: Statement) -> Access:
    try:
        tree = syntax_tree(statement)
    except NotUnderstood as error:
        return Access(problem=str(error), compound=True, reads_other_rows=True)
    main = tree.unnest()
    writes = [node for node in tree.find_all(*_WRITES) if not node.find_ancestor(exp.When)]
    written = [table for node in writes for table in _write_targets(node)]
    read = [table for table in _tables(tree) if not any(table is other for other in written)]
    subqueries = [node for node in tree.find_all(exp.Select) if node is not main]
    joins = bool(tree.find(exp.Join, exp.With, exp.SetOperation, exp.Merge)) or (
        bool(writes) and bool(main.args.get("from_") or main.args.get("using"))
    )
    limit = main.args.get("limit")
    if writes:
        reads_other_rows = joins or bool(limit) or not all(map(_is_locked_lookup, subqueries))
    else:
        reads_other_rows = joins or bool(subqueries)
    columns = main.this.expressions if isinstance(main.this, exp.Schema) else None
    rows = main.expression.expressions if isinstance(main.expression, exp.Values) else []
    return Access(
        operation=main.key.upper() if isinstance(main, _WRITES) else "SELECT",
        target=next((table.name for table in written + read), None),
        tables_read=frozenset(table.name for table in read),
        tables_written=frozenset(table.name for table in written),
        updates=bool(tree.find(exp.Update)),
        compound=joins or bool(subqueries),
        reads_other_rows=reads_other_rows,
        locks=tuple(_row_lock(lock, main, statement) for lock in tree.find_all(exp.Lock)),
        filtered=bool(main.args.get("where")),
        conditions=tuple(_conditions(main, statement)),
        fixed_columns=_fixed_columns(main, statement),
        assignments=tuple(_assignments(main, statement)),
        inserted_columns=None if columns is None else frozenset(name.name for name in columns),
        inserted_values=tuple(
            Assignment(column.name, _operand(value, statement))
            for row in rows
            for column, value in zip(columns or (), row.expressions, strict=False)
        ),
        inserted_rows=len(rows),
        limit=_operand(limit.expression, statement) if limit else None,
        is_plain_write=bool(writes) and all(_is_plain(node, statement) for node in tree.walk()),
    )


def _is_plain(node: exp.Expr, statement: Statement) -> bool:
    """Whether a node may appear in a plain write. Syntax that is not listed may not."""
    if isinstance(node, exp.Cast):
        return isinstance(node.this, exp.Literal)
    if node.find_ancestor(exp.Where):
        return type(node) in _EQUALITY_SYNTAX
    if isinstance(node, exp.Anonymous):
        return node.name.lower() in ("values", *statement.clock_calls.values())
    return type(node) in _STORING_SYNTAX or node.arg_key == "conflict_keys"


def _tables(node: exp.Expr) -> list[exp.Table]:
    """Find table references, except the aliases in FOR UPDATE OF and in DELETE alias FROM."""
    return [
        table
        for table in node.find_all(exp.Table)
        if table.name and not isinstance(table.parent, exp.Lock) and table.arg_key != "tables"
    ]


def _write_targets(write: exp.Expr) -> list[exp.Table]:
    tables = _tables(write.this) if write.this else []
    return [table for table in tables if table.parent_select is write.parent_select]


def _is_locked_lookup(select: exp.Select) -> bool:
    """Whether a subquery locks all that it depends on, so that the server rechecks those rows."""
    return (
        isinstance(select.parent, exp.Subquery | exp.Exists)
        and any(lock.args.get("update") for lock in select.args.get("locks") or ())
        and all(isinstance(call, exp.Connector | exp.Cast) for call in select.find_all(exp.Func))
    )


def _row_lock(lock: exp.Lock, main: exp.Expr, statement: Statement) -> RowLock:
    assert lock.parent is not None
    select = lock.parent.unnest()
    option = lock.args.get("wait")  # True for NOWAIT, False for SKIP LOCKED, or n of WAIT n
    if isinstance(option, bool):
        wait = Wait.NOWAIT if option else Wait.SKIP_LOCKED
    else:
        wait = Wait.NOWAIT if _operand(option, statement) == 0 else Wait.BLOCK
    return RowLock(
        tables=frozenset(table.name for table in _tables(select)),
        conditions=tuple(_conditions(select, statement)),
        exclusive=bool(lock.args.get("update")),
        wait=wait,
        in_subquery=select is not main,
    )


def _conjuncts(query: exp.Expr) -> Iterator[exp.Expr]:
    """Yield the terms that the WHERE clause joins with AND."""
    where = query.args.get("where")
    # sqlglot gives XOR the precedence of AND, whereas in MySQL it binds less tightly.
    pending = [where.this] if where and not where.find(exp.Xor) else []
    while pending:
        term = pending.pop()
        if isinstance(term, exp.Paren):
            pending.append(term.this)
        elif isinstance(term, exp.And):
            pending += [term.expression, term.this]
        else:
            yield term


def _conditions(query: exp.Expr, statement: Statement) -> Iterator[Comparison]:
    for term in _conjuncts(query):
        negated = bool(term.args.get("negate"))
        if isinstance(term, exp.Not) and isinstance(term.this, exp.Is):
            term, negated = term.this, not term.this.args.get("negate")
        if type(term) in _OPERATORS and isinstance(term.this, exp.Column):
            operator = "is not" if negated else _OPERATORS[type(term)]
            yield Comparison(term.this.name, operator, _operand(term.expression, statement))


def _fixed_columns(query: exp.Expr, statement: Statement) -> dict[str, Operand]:
    where = query.args.get("where")
    if not where or any(isinstance(node, exp.Or) for node in _outside_subqueries(where)):
        return {}
    return {
        term.this.name: _operand(term.expression, statement)
        for term in _conjuncts(query)
        if isinstance(term, exp.EQ)
        and isinstance(term.this, exp.Column)
        and not any(
            isinstance(node, exp.Column | exp.Any | exp.All | exp.Anonymous | exp.Predicate)
            for node in _outside_subqueries(term.expression)
        )
    }


def _outside_subqueries(node: exp.Expr) -> Iterator[exp.Expr]:
    return node.walk(prune=lambda child: isinstance(child, exp.Select))


def _assignments(query: exp.Expr, statement: Statement) -> Iterator[Assignment]:
    for item in query.expressions if isinstance(query, exp.Update) else ():
        if not isinstance(item, exp.EQ) or not isinstance(item.this, exp.Column):
            yield from (Assignment(name.name, Unknown.VALUE) for name in item.find_all(exp.Column))
            continue
        column, value, sign = item.this.name, item.expression, 0
        arithmetic = isinstance(value, exp.Add | exp.Sub)
        if arithmetic and isinstance(value.this, exp.Column) and value.this.name == column:
            value, sign = value.expression, 1 if isinstance(value, exp.Add) else -1
        yield Assignment(column, _operand(value, statement), sign)


def _operand(node: exp.Expr | None, statement: Statement) -> Operand:
    if isinstance(node, exp.Paren):
        return _operand(node.this, statement)
    if isinstance(node, exp.Null):
        return None
    if isinstance(node, exp.Boolean):
        return bool(node.this)
    if isinstance(node, exp.Neg):
        value = _operand(node.this, statement)
        return -value if isinstance(value, int | float) else Unknown.VALUE
    if isinstance(node, exp.Literal):
        with contextlib.suppress(ValueError):
            return _literal(node, statement)
    return Unknown.VALUE


def _literal(node: exp.Literal, statement: Statement) -> Operand:
    if not node.is_string:
        return int(node.name) if node.name.isdigit() else float(node.name)
    index = int(node.name)  # `syntax_tree` replaced the string with its token index
    if statement.tokens[index].kind is Kind.PLACEHOLDER:
        return Parameter(statement.placeholders.index(index))
    text = string_value(statement.tokens[index], statement.dialect)
    return Unknown.VALUE if text is None else text
