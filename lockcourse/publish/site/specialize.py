'''Specialize a closure's source for the values that it has captured (constant folding).

The catalogue builds a buggy worker and its fix from one function with flags. A reader should see
only the variant that runs, so captured constants replace their names and dead branches are removed:

>>> source = """
... def release(me):
...     if atomic:
...         return me.eval(script)
...     return me.delete(key if key else "lock")
... """
>>> function = ast.parse(source).body[0]
>>> specialize(source, function, {"atomic": False, "key": "seat"}, {"key": '"seat"'})
[(2, 'def release(me):'), (5, '    return me.delete("seat")')]

The text is edited in place, which preserves its comments and line breaks.
'''

import ast
import inspect
import re
import textwrap
from collections.abc import Mapping, Sequence
from itertools import accumulate
from typing import Any

Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda

_UNKNOWN = object()
_PURE = (ast.Name, ast.Constant, ast.Compare, ast.BoolOp, ast.UnaryOp, ast.Tuple)
_JUMPS = (ast.Return, ast.Raise, ast.Continue, ast.Break)
_IMMUTABLE = (type(None), bool, int, float, str, bytes, tuple, type)
_INDENT = 4


def specialize(
    source: str, function: Definition, captured: Mapping[str, Any], spellings: Mapping[str, str]
) -> list[tuple[int, str]]:
    """Return the function's dedented lines, each with its line number in `source`.

    Args:
        captured: the values of its free variables.
        spellings: the text that replaces some of their names, or a call such as "work(me)".
    """
    rebound = bound_names(function)
    constants = {
        name: value
        for name, value in captured.items()
        if name not in rebound and (isinstance(value, _IMMUTABLE) or inspect.isfunction(value))
    }
    editor = _Editor(source, constants, spellings)
    editor.visit(function)
    return editor.lines(function)


def bound_names(code: ast.AST) -> set[str]:
    """The parameters and assigned variables anywhere in `code`."""
    names = {node.arg for node in ast.walk(code) if isinstance(node, ast.arg)}
    return names | {
        node.id
        for node in ast.walk(code)
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)
    }


class _Editor(ast.NodeVisitor):
    """Records replacements by byte offset, which is how the syntax tree counts columns."""

    def __init__(
        self, source: str, constants: Mapping[str, Any], spellings: Mapping[str, str]
    ) -> None:
        self._text = source.encode()
        self._line_starts = [0, *accumulate(map(len, self._text.splitlines(keepends=True)))]
        self._constants, self._spellings = constants, spellings
        self._edits: dict[int, bytes] = {}

    def lines(self, function: Definition) -> list[tuple[int, str]]:
        start, end = self._start(function), self._end(function)
        if not isinstance(function, ast.Lambda):  # include a comment on the last line
            end = self._line_starts[_last_line(function)]
        lines = [(function.lineno, bytearray())]
        for number in range(function.lineno, (function.end_lineno or 0) + 1):
            first, last = self._line_starts[number - 1 : number + 1]
            for offset in range(max(start, first), min(end, last)):
                text = self._edits.get(offset, self._text[offset : offset + 1])
                if text and not lines[-1][1].strip():
                    lines[-1] = (number, lines[-1][1])
                if text == b"\n":
                    lines.append((number + 1, bytearray()))
                else:
                    lines[-1][1].extend(text)
        header = self._text[self._line_starts[function.lineno - 1] : start].decode()
        margin = header[: len(header) - len(header.lstrip())]
        dedented = textwrap.dedent(margin + "\n".join(text.decode() for _, text in lines))
        texts = dedented.strip().split("\n")
        return [(number, text) for (number, _), text in zip(lines, texts, strict=False)]

    # -- expressions -------------------------------------------------------------------------------

    def visit_Name(self, node: ast.Name) -> None:
        if node.id in self._constants and node.id in self._spellings:
            self._replace(self._start(node), self._end(node), self._spellings[node.id])

    def visit_JoinedStr(self, node: ast.JoinedStr) -> None:
        """Leave f-strings alone."""

    def visit_IfExp(self, node: ast.IfExp) -> None:
        test = self._truth(node.test)
        if test is _UNKNOWN:
            self.visit(node.body)
            self._condition(node.test)
            self.visit(node.orelse)
        else:
            self._keep(node, node.body if test else node.orelse)

    def visit_Call(self, node: ast.Call) -> None:
        if text := self._spellings.get(ast.unparse(node)):
            self._replace(self._start(node), self._end(node), text)
        else:
            self.generic_visit(node)

    def visit_UnaryOp(self, node: ast.UnaryOp) -> None:
        self._fold_test(node)

    def visit_Compare(self, node: ast.Compare) -> None:
        self._fold_test(node)

    def _fold_test(self, node: ast.expr) -> None:
        if isinstance(value := self._value(node), bool):
            self._replace(self._start(node), self._end(node), repr(value))
        else:
            self.generic_visit(node)

    def visit_BoolOp(self, node: ast.BoolOp) -> None:
        first, *rest = node.values
        if self._value(first) is _UNKNOWN:
            self.generic_visit(node)
        elif self._decides(first, node):
            self._keep(node, first)
        else:
            self._keep(node, *rest)

    def _condition(self, node: ast.expr) -> None:
        """Where only the truth value matters, `x or False` and `x and True` are just `x`."""
        match node:
            case ast.BoolOp(values=[first, *middle, last]) if (
                self._value(first) is _UNKNOWN
                and self._value(last) is not _UNKNOWN
                and not self._decides(last, node)
            ):
                self._keep(node, first, *middle)
            case _:
                self.visit(node)

    def _decides(self, operand: ast.expr, node: ast.BoolOp) -> bool:
        """Whether an operand is a constant at which the evaluation stops."""
        value = self._value(operand)
        return value is not _UNKNOWN and bool(value) == isinstance(node.op, ast.Or)

    def _keep(self, node: ast.expr, *parts: ast.expr) -> None:
        """Reduce an expression to some adjacent parts, with the parentheses around them."""
        start, end = self._start(parts[0]), self._end(parts[-1])
        before = re.search(rb"(\(\s*)*\Z", self._text[self._start(node) : start])
        after = re.match(rb"(\s*\))*", self._text[end : self._end(node)])
        assert before and after
        self._replace(self._start(node), start - len(before[0]))
        self._replace(end + len(after[0]), self._end(node))
        for part in parts:
            self.visit(part)

    def _truth(self, node: ast.expr) -> Any:
        """Like `_value`, for a condition. `x or True` is true if `x` has no side effects."""
        if isinstance(node, ast.BoolOp) and self._decides(node.values[-1], node) and _is_pure(node):
            return self._value(node.values[-1])
        return self._value(node)

    def _value(self, node: ast.expr) -> Any:
        """The value of an expression that depends only on constants, or `_UNKNOWN`."""
        if isinstance(node, ast.BoolOp) and self._decides(node.values[0], node):
            return self._value(node.values[0])
        names = {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}
        if not names <= set(self._constants) or not _is_pure(node):
            return _UNKNOWN
        return eval(ast.unparse(node), dict(self._constants))

    # -- statements --------------------------------------------------------------------------------

    def generic_visit(self, node: ast.AST) -> None:
        for _, field in ast.iter_fields(node):
            children = field if isinstance(field, list) else [field]
            if children and isinstance(children[0], ast.stmt):
                self._block(children)
            else:
                for child in children:
                    if isinstance(child, ast.AST):
                        self.visit(child)

    def visit_If(self, node: ast.If) -> None:
        """Visit an `if` or `elif` whose branch depends on the run."""
        if self._truth(node.test) is not _UNKNOWN:  # it is false, so its `elif` takes its place
            keyword = b"elif" if self._text.startswith(b"elif", self._start(node)) else b"if"
            self._replace(
                self._start(node), self._start(node.orelse[0]) + len(b"elif") - len(keyword)
            )
            self.visit(node.orelse[0])
            return
        self._condition(node.test)
        self._block(node.body)
        if not self._has_elif(node):
            self._block(node.orelse)
            return
        branch = self._live_branch(node.orelse[0])
        if branch is None:
            self.visit(node.orelse[0])
            return
        self._delete_lines(_last_line(node.body[-1]) + 1, _last_line(node), keep=branch)
        if branch:
            indent = " " * (branch[0].col_offset - _INDENT)
            newline = self._line_starts[branch[0].lineno - 1] - 1
            self._edits |= {newline - 1: f"{indent}else:".encode(), newline: b"\n"}
            self._block(branch)

    def _block(self, statements: Sequence[ast.stmt]) -> None:
        if statements and all(self._live_branch(statement) == [] for statement in statements):
            end = self._line_starts[_last_line(statements[-1])] - len(b"\n")
            self._replace(self._start(statements[0]), end, "pass")
            return
        for statement in statements:
            branch = self._live_branch(statement)
            if branch is None:
                self.visit(statement)
                continue
            self._delete_lines(statement.lineno, _last_line(statement), keep=branch)
            if branch:
                self._dedent(branch, branch[0].col_offset - statement.col_offset)
                self._block(branch)
                if isinstance(branch[-1], _JUMPS):
                    self._delete_lines(_last_line(statement) + 1, _last_line(statements[-1]))
                    return

    def _live_branch(self, statement: ast.stmt) -> list[ast.stmt] | None:
        """The statements that replace an `if`, or None if that depends on the run."""
        if not isinstance(statement, ast.If) or (test := self._truth(statement.test)) is _UNKNOWN:
            return None
        if test:
            return statement.body
        if self._has_elif(statement):
            return self._live_branch(statement.orelse[0])
        return statement.orelse

    def _has_elif(self, node: ast.If) -> bool:
        return bool(node.orelse) and self._text.startswith(b"elif", self._start(node.orelse[0]))

    def _delete_lines(self, first: int, last: int, keep: Sequence[ast.stmt] = ()) -> None:
        kept = range(keep[0].lineno, _last_line(keep[-1]) + 1) if keep else ()
        for number in range(first, last + 1):
            if number not in kept:
                self._replace(self._line_starts[number - 1], self._line_starts[number])

    def _dedent(self, statements: Sequence[ast.stmt], columns: int) -> None:
        for number in range(statements[0].lineno, _last_line(statements[-1]) + 1):
            start = self._line_starts[number - 1]
            while start in self._edits:  # an enclosing branch has already dedented this line
                start += 1
            if self._text.startswith(b" " * columns, start):
                self._replace(start, start + columns)

    # -- offsets -----------------------------------------------------------------------------------

    def _replace(self, start: int, end: int, text: str = "") -> None:
        self._edits |= dict.fromkeys(range(start, end), b"")
        if text:
            self._edits[start] = text.encode()

    def _start(self, node: ast.stmt | ast.expr) -> int:
        return self._line_starts[node.lineno - 1] + node.col_offset

    def _end(self, node: ast.stmt | ast.expr) -> int:
        return self._line_starts[_last_line(node) - 1] + (node.end_col_offset or 0)


def _is_pure(node: ast.expr) -> bool:
    return all(isinstance(part, _PURE) for part in ast.walk(node) if isinstance(part, ast.expr))


def _last_line(node: ast.stmt | ast.expr) -> int:
    return node.end_lineno or node.lineno
