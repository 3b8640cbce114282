"""Divide a code cell into the code that teaches something, and the harness around it.

Imports are harness, and so is a last line that only displays a widget, a figure or a
recording. A cell's metadata can say more, under the key "website":

    "hide": ["RELEASE"]    also hide these top-level definitions, or all code if it is true
    "show": true           keep the imports and the last line, because the reader needs them
    "needs": "a server"    the cell cannot run in a browser, so show its saved output
"""

import ast
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

#: What the functions that display a recording need, unless they have a `needs` argument.
RECORDED = {"run_for_real": "valkey", "live_or_recorded": ""}
_PROGRAMS = {"valkey": "a real Valkey server", "mariadb": "a real MariaDB server", "php": "PHP"}
_OPTIONS = {"hide", "show", "needs"}


class Parts(NamedTuple):
    """A cell's source: what the reader sees, and the hidden code that precedes or follows it."""

    before: str
    visible: str
    after: str


class CodeCell:
    """A notebook's code cell.

    Attributes:
        call: the call whose result it displays, if any.
        function: the name of the function in that call, or "".

    Raises:
        ValueError: its metadata has an unknown option, or hides a name that it does not define.
    """

    def __init__(self, cell: Mapping[str, Any]) -> None:
        self.id: str = cell["id"]
        self.source: str = cell["source"]
        self.outputs: list[dict[str, Any]] = cell["outputs"]
        self.statements = ast.parse(self.source).body
        self.call: ast.Call | None = None
        match self.statements:
            case [*_, ast.Expr(ast.Call() as call)]:
                self.call = call
        self.function = ast.unparse(self.call.func) if self.call else ""

        options = cell["metadata"].get("website", {})
        if unknown := options.keys() - _OPTIONS:
            raise ValueError(f'its "website" metadata has the unknown option "{min(unknown)}"')
        hide = options.get("hide", [])
        self._hides_all, self._hidden = hide is True, set() if hide is True else set(hide)
        self._shows_all, self._needs = options.get("show", False), options.get("needs", "")
        if missing := self._hidden.difference(*map(_defined_names, self.statements)):
            raise ValueError(f'it hides "{min(missing)}", which it does not define')

    @property
    def needs(self) -> str:
        """What it needs and a browser lacks, such as "a real MariaDB server", or ""."""
        if self.function in RECORDED:
            needs = self.argument("needs") or RECORDED[self.function]
            return " and ".join(_PROGRAMS[need] for need in needs.split())
        if any("image/png" in output.get("data", {}) for output in self.outputs):
            return "matplotlib"
        return self._needs

    def argument(self, name: str) -> str:
        """Return a literal keyword argument of the displayed call, or ""."""
        keywords = self.call.keywords if self.call else []
        return next((ast.literal_eval(word.value) for word in keywords if word.arg == name), "")

    def parts(self, figures: Iterable[str]) -> Parts:
        """Divide the source. `figures` names the functions whose calls are harness."""
        is_figure = self.function in figures and not self._shows_all
        hidden_names = set(self._hidden)
        if self.call and self.function == "live_or_recorded":
            hidden_names.add(ast.unparse(self.call.args[0]))

        before, visible, after = [], [], []
        lines, start = self.source.split("\n"), 0
        for statement in self.statements:
            # A statement includes the comments and blank lines above it.
            text, start = "\n".join(lines[start : statement.end_lineno]), statement.end_lineno or 0
            is_hidden = (
                self._hides_all
                or (isinstance(statement, ast.Import | ast.ImportFrom) and not self._shows_all)
                or _defined_names(statement) & hidden_names
                or (is_figure and statement is self.statements[-1])
            )
            if not is_hidden:
                visible.append(text)
            elif visible:
                after.append(text)
            else:
                before.append(text)
        return Parts(*("\n".join(part).strip("\n") for part in (before, visible, after)))


def _defined_names(statement: ast.stmt) -> set[str]:
    """Return the names that a function definition or an assignment binds."""
    match statement:
        case ast.FunctionDef(name):
            return {name}
        case ast.Assign(targets):
            return {target.id for target in targets if isinstance(target, ast.Name)}
    return set()
