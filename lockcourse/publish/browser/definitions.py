"""Select the statements of earlier cells that a cell depends on.

Running the cell after only these gives the same result as running the notebook from the top, but
without the searches, widgets and servers of the other cells. For example, `explore(buy)` needs

    from labkit import explore      # without the other names of that import
    PRICES = [30]                   # because `buy` reads it
    PRICES.append(50)               # because it may change PRICES
    def buy(me): ...                # the last definition before the cell

The selection errs on the side of running a statement. The exception is an *experiment*, a statement
that uses `labkit`. It is run only for a name that it assigns, never for its side effects.
"""

import ast
import builtins
import copy
import re
import symtable
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_IMPORTS = (ast.Import, ast.ImportFrom)
#: Unlike a loop or a condition, these always assign their names.
_UNCONDITIONAL = (*_FUNCTIONS, *_IMPORTS, ast.ClassDef, ast.Assign)
_COURSE = ("labkit", "lockcourse", "locklab")


@dataclass(frozen=True)
class Statement:
    """A top-level statement. An import of several names counts as one statement for each.

    Attributes:
        cell: the index of its cell.
        node: its syntax tree, or None for a whole cell that has a syntax error.
        assigns: the global names that it may assign.
        reads: the global names that it reads, also inside the functions that it defines.
    """

    cell: int
    node: ast.stmt | None
    assigns: frozenset[str]
    reads: frozenset[str]

    @property
    def imported(self) -> tuple[str, str]:
        """The module that it imports, and the name that it takes from there; each may be ""."""
        if isinstance(self.node, ast.ImportFrom):
            return self.node.module or "", self.node.names[0].name
        return self.node.names[0].name if isinstance(self.node, ast.Import) else "", ""


def needed(source: str, definitions: Sequence[str]) -> list[Statement]:
    """Return the statements of `definitions` that `source` depends on, and then its own."""
    cells = [*definitions, source]
    statements = [item for index, cell in enumerate(cells) for item in _statements(cell, index)]
    first = len(statements) - len(_statements(source, len(definitions)))
    selection = _Selection(statements)
    for index, statement in enumerate(statements):
        if index >= first or statement.imported[1] == "*":
            selection.add(index, used_at=index)
    return [statements[index] for index in sorted(selection.indexes)]


class _Selection:
    """A set of statements that is closed under their dependencies."""

    def __init__(self, statements: list[Statement]) -> None:
        self._statements = statements
        self._may_change = [self._changeable_names(statement) for statement in statements]
        self._uses: set[tuple[int, int]] = set()

    @property
    def indexes(self) -> set[int]:
        return {index for index, _ in self._uses}

    def add(self, index: int, used_at: int) -> None:
        """Add a statement. If it defines a function, that may be called as late as `used_at`."""
        if (index, used_at) in self._uses:
            return
        self._uses.add((index, used_at))
        for name in self._statements[index].reads:
            for position in {index, used_at}:
                for source in self._sources(name, position):
                    self.add(source, used_at=position)
                    self.add(source, used_at=used_at)

    def _sources(self, name: str, position: int) -> Iterator[int]:
        """Yield the statements that determine the value of a name at a position."""
        for index in reversed(range(position)):
            statement = self._statements[index]
            if name in statement.assigns or name in self._may_change[index]:
                yield index
            if name in statement.assigns and isinstance(statement.node, _UNCONDITIONAL):
                return

    def _changeable_names(self, statement: Statement) -> set[str]:
        """Return the names whose objects a statement may change, also through other names."""
        if isinstance(statement.node, _FUNCTIONS) and not statement.node.decorator_list:
            return set()
        names: set[str] = set()
        unvisited = set(statement.reads)
        while unvisited:
            names.add(name := unvisited.pop())
            for other in self._statements:
                if name in other.assigns:
                    if other.imported[0].partition(".")[0] in _COURSE:
                        return set()
                    unvisited |= other.reads - names
        return names - vars(builtins).keys()


@lru_cache(maxsize=256)
def _statements(source: str, cell: int) -> list[Statement]:
    try:
        return [_analyze(node, cell) for node in _split_imports(ast.parse(source).body)]
    except SyntaxError, ValueError, RecursionError, MemoryError:  # as the parser reports them
        return [Statement(cell, None, _guess_assigned(source), frozenset())]


def _guess_assigned(source: str) -> frozenset[str]:
    """Guess what a cell with a syntax error defines, so that no older value is used instead."""
    definition = r"(?m)^\s*(?:async +)?(?:def|class)\s+(\w+)|^(\w[\w, ]*)[:=]|^.*\bimport (.*)"
    matches = (" ".join(groups) for groups in re.findall(definition, source))
    return frozenset(re.findall(r"\w+", " ".join(matches)))


def _split_imports(nodes: Iterable[ast.stmt]) -> Iterator[ast.stmt]:
    for node in nodes:
        if isinstance(node, _IMPORTS):
            for alias in node.names:
                single = copy.copy(node)
                single.names = [alias]
                yield single
        else:
            yield node


def _analyze(node: ast.stmt, cell: int) -> Statement:
    top = symtable.symtable(ast.unparse(node), "<cell>", "exec")
    assigns = {item.get_name() for item in top.get_symbols() if not _is_only_read(item)}
    reads = {item.get_name() for item in top.get_symbols() if item.is_referenced()}
    if not isinstance(node, _UNCONDITIONAL):
        reads |= assigns  # as in `count += 1`
    scopes = top.get_children()
    while scopes:
        scope = scopes.pop()
        scopes += scope.get_children()
        reads |= {item.get_name() for item in scope.get_symbols() if _may_be_global(item, scope)}
    return Statement(cell, node, frozenset(assigns), frozenset(reads))


def _is_only_read(symbol: symtable.Symbol) -> bool:
    return not (symbol.is_assigned() or symbol.is_imported())


def _may_be_global(symbol: symtable.Symbol, scope: symtable.SymbolTable) -> bool:
    """A class body looks up a name globally until it has assigned it."""
    return symbol.is_global() or (isinstance(scope, symtable.Class) and symbol.is_referenced())
