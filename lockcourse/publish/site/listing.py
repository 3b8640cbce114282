"""List all the code that a worker runs: its function, its helpers and their constants.

The notebook's stepper abridges long code and omits constants. On the website, the listing is
always complete, because the reader has no editor to look in.
"""

import ast
import inspect
import json
import keyword
import linecache
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache, partial
from types import CodeType, FrameType
from typing import Any

from lockcourse.publish.site.specialize import Definition, bound_names, specialize
from locklab.drawing.stepper import source
from locklab.drawing.svg import escape

#: A captured string up to this length replaces its name. A longer one is listed as a constant.
_INLINE_MAX = 30
_TOKEN = re.compile(
    r'(?P<comment>#.*)|(?P<string>"""(?s:.*?)"""|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\')|'
    rf"(?P<keyword>\b(?:{'|'.join(keyword.kwlist)})\b)"
)


@dataclass(frozen=True, eq=False)
class Scope:
    """A function's code, and the values of the names that it does not define itself."""

    code: CodeType
    globals: Mapping[str, Any]
    captured: Mapping[str, Any]

    @classmethod
    def of_function(cls, function: Any) -> Scope:
        captured = inspect.getclosurevars(function).nonlocals
        return cls(function.__code__, function.__globals__, captured)

    @classmethod
    def of_frame(cls, frame: FrameType) -> Scope:
        names = frame.f_code.co_freevars
        captured = {name: value for name, value in frame.f_locals.items() if name in names}
        return cls(frame.f_code, frame.f_globals, captured)

    @property
    def module(self) -> str:
        return str(self.globals.get("__name__", ""))


@dataclass(frozen=True)
class _Block:
    """A listed function. `rows` maps its line numbers to rows of the listing."""

    scope: Scope
    rows: Mapping[int, int]


class Listing:
    """The code of one worker.

    Args:
        called: functions in which the worker has been suspended. This adds the methods and
            callbacks that cannot be found by name.

    Attributes:
        lines: valid Python, unless a function has no source.
    """

    def __init__(self, worker: Any, called: Iterable[Scope] = ()) -> None:
        self.lines: list[str] = []
        self._blocks: list[_Block] = []
        self._constants: dict[str, str] = {}
        self._entry: CodeType | None = None
        self._inlined: set[CodeType] = set()
        for function in worker if isinstance(worker, list | tuple) else [worker]:
            self._add_value(getattr(function, "__name__", "").strip("<>"), function)
        for scope in called:
            if not self._blocks_with(scope.code) and scope.code not in self._inlined:
                self._add_function(scope)
        if self._constants:
            self.lines += ["", *"\n".join(self._constants.values()).split("\n")]

    def rows(self, scope: Scope, line: int) -> list[int]:
        """The rows of the statement that a frame is executing, or none if it is not listed."""
        blocks = self._blocks_with(scope.code)
        same_closure = (block for block in blocks if block.scope.captured == scope.captured)
        if not (block := next(same_closure, blocks[0] if blocks else None)):
            return []
        statement = source.statement_lines(scope.code.co_filename, line)
        return [row for number, row in block.rows.items() if number in statement]

    def captured_names(self, scope: Scope) -> set[str]:
        """The names among a frame's variables that the listing presents as constants."""
        return {name for block in self._blocks_with(scope.code) for name in block.scope.captured}

    def _blocks_with(self, code: CodeType) -> list[_Block]:
        return [
            block
            for block in self._blocks
            if any(code is nested for nested in _with_nested(block.scope.code))
        ]

    def _add_value(self, name: str, value: Any) -> None:
        if isinstance(value, partial):
            arguments = [*map(_spell, value.args)]
            arguments += [f"{key}={_spell(item)}" for key, item in value.keywords.items()]
            call = f"partial({', '.join([_spell(value.func), *arguments])})"
            self._append([f"{name or 'worker'} = {call}"])
            for part in (value.func, *value.args, *value.keywords.values()):
                if callable(part):
                    self._add_value(_spell(part), part)
        elif inspect.isfunction(value):
            scope = Scope.of_function(inspect.unwrap(value))
            self._entry = self._entry or scope.code
            is_listed = any(
                block.scope.captured == scope.captured for block in self._blocks_with(scope.code)
            )
            if not is_listed and self._is_of_interest(scope):
                self._add_function(scope, "worker" if name == "lambda" else name)
        elif text := _literal(value):
            self._constants.setdefault(f"{name} {text}", f"{name} = {text}")

    def _is_of_interest(self, scope: Scope) -> bool:
        """Whether a function is the user's, or a helper of a library function that is listed."""
        is_helper = any(block.scope.module == scope.module for block in self._blocks)
        return is_helper or source.is_user_code(scope.code, scope.module, self._entry)

    def _add_function(self, scope: Scope, name: str = "") -> None:
        """List a function under the name by which it is called, and then what it refers to."""
        text = "".join(linecache.getlines(scope.code.co_filename))
        definition = _definition(text, scope.code)
        if definition is None:
            return
        spellings = _spellings(scope)
        namespace = {**scope.globals, **scope.captured}
        namespace |= {spelling: scope.captured[old] for old, spelling in spellings.items()}
        for call, body, inner in _inlinable_calls(scope, definition):
            spellings[call] = body
            namespace = {**inner.globals, **inner.captured, **namespace}
            self._inlined.update(_with_nested(inner.code))
        numbers, lines = zip(*specialize(text, definition, scope.captured, spellings), strict=True)
        self._append([*_preamble(scope, definition), _header(lines[0], name), *lines[1:]])
        first_row = len(self.lines) - len(lines)
        rows = {number: row for row, number in enumerate(numbers, first_row)}
        self._blocks.append(_Block(scope, rows))
        for used in _free_names("\n".join(lines), isinstance(definition, ast.Lambda)):
            if used in namespace:
                self._add_value(used, namespace[used])

    def _append(self, lines: list[str]) -> None:
        self.lines += ["", *lines] if self.lines else lines


def highlight(lines: Iterable[str]) -> list[str]:
    """Return the HTML of each line. `locklab site` cannot rely on Pygments, which is optional."""
    code, html, end = "\n".join(lines), "", 0
    for token in _TOKEN.finditer(code):
        parts = (
            f'<span class="ll-{token.lastgroup}">{escape(part)}</span>'
            for part in token[0].split("\n")
        )
        html += escape(code[end : token.start()]) + "\n".join(parts)
        end = token.end()
    return (html + escape(code[end:])).split("\n")


def _with_nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _with_nested(constant)


@lru_cache(1024)
def _definition(text: str, code: CodeType) -> Definition | None:
    """Find a function in its file. A line can hold several lambdas, so their columns decide."""
    for node in source.syntax_nodes(text):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            first = min(part.lineno for part in (node, *node.decorator_list))
            if (node.name, first) == (code.co_name, code.co_firstlineno):
                return node
        elif isinstance(node, ast.Lambda) and code.co_name == "<lambda>":
            starts = {(line, column) for line, _, column, _ in code.co_positions()}
            parts = (part for part in ast.walk(node.body) if isinstance(part, ast.expr))
            if node.lineno == code.co_firstlineno and any(
                (part.lineno, part.col_offset) in starts for part in parts
            ):
                return node
    return None


def _preamble(scope: Scope, definition: Definition) -> list[str]:
    """The class of a method, and the decorators."""
    owner = scope.code.co_qualname.rpartition(".")[0].rpartition(".")[2]
    decorators = [] if isinstance(definition, ast.Lambda) else definition.decorator_list
    lines = [f"# A method of {owner}"] if owner.isidentifier() else []
    return lines + [f"@{ast.unparse(decorator)}" for decorator in decorators]


def _header(line: str, name: str) -> str:
    if line.startswith("lambda"):
        return f"{name or 'callback'} = {line}"
    return re.sub(r"(?<=def )\w+", name, line, count=1) if name else line


def _free_names(code: str, is_lambda: bool) -> list[str]:
    """The names that a function uses but does not define, in order of appearance."""
    tree = ast.parse(f"({code})" if is_lambda else code)
    names = [node for node in ast.walk(tree) if isinstance(node, ast.Name)]
    names.sort(key=lambda node: (node.lineno, node.col_offset))
    bound = bound_names(tree)
    return [name for name in dict.fromkeys(node.id for node in names) if name not in bound]


def _spellings(scope: Scope) -> dict[str, str]:
    """The text for each captured value that has a short literal or a global name."""
    spellings = {}
    for name, value in scope.captured.items():
        text = _literal(value)
        if text and len(text) <= _INLINE_MAX:
            spellings[name] = text
        elif inspect.isfunction(value) or inspect.isclass(value):
            if value.__qualname__.isidentifier():
                spellings[name] = value.__name__
        elif aliases := [alias for alias, known in scope.globals.items() if known is value]:
            spellings[name] = aliases[0]
    return spellings


def _inlinable_calls(scope: Scope, host: Definition) -> Iterator[tuple[str, str, Scope]]:
    """Yield a call such as "work(me)" and its replacement, for each captured one-line lambda.

    The arguments must be named like its parameters, and its other names must mean the same in
    `host`.
    """
    known = {**scope.globals, **scope.captured}
    for name, function in scope.captured.items():
        if not inspect.isfunction(function):
            continue
        inner = Scope.of_function(function)
        text = "".join(linecache.getlines(inner.code.co_filename))
        definition = _definition(text, inner.code)
        if not isinstance(definition, ast.Lambda) or not isinstance(definition.body, ast.Call):
            continue
        lines = [
            line for _, line in specialize(text, definition, inner.captured, _spellings(inner))
        ]
        if len(lines) > 1:
            continue
        own = {**inner.globals, **inner.captured}
        if all(
            used not in bound_names(host) and known.get(used, own.get(used)) is own.get(used)
            for used in _free_names(lines[0], is_lambda=True)
        ):
            yield f"{name}({ast.unparse(definition.args)})", lines[0].partition(": ")[2], inner


def _spell(value: Any) -> str:
    return _literal(value) or getattr(value, "__name__", type(value).__name__).strip("<>")


def _literal(value: Any) -> str:
    """The source of a value that consists of built-in types, or ""."""
    if isinstance(value, str):
        if "\n" in value and "\\" not in value and '"""' not in value and value[-1] != '"':
            return f'"""{value}"""' if value[0] == "\n" else f'"""\\\n{value}"""'
        return json.dumps(value, ensure_ascii=False)
    if type(value) is dict:
        parts = [*value, *value.values()]
    elif type(value) in (list, tuple):
        parts = value
    else:
        return repr(value) if type(value) in (type(None), bool, int, float, bytes) else ""
    return repr(value) if all(map(_literal, parts)) else ""
