"""A reader's copy of an earlier notebook shows its recordings without PHP, MariaDB or Valkey."""

import ast
import linecache
import re
import sys
from types import ModuleType

import pytest

from labkit.recorded import MODE_VARIABLE, PROGRAMS
from tests.saved.recordings import distinct, recorded

RECORDED_CALL = re.compile(r"\b(live_or_recorded|run_for_real)\(")
DEFINITION = ast.Import | ast.ImportFrom | ast.FunctionDef | ast.ClassDef
EDITIONS = {
    f"{commit}-{name}": cells
    for commit, notebooks in recorded("notebooks").items()
    for name, cells in notebooks.items()
    if any(map(RECORDED_CALL.search, cells))
}


def is_definition(statement):
    """Other statements run searches or start servers, and no recording depends on them."""
    if isinstance(statement, ast.Assign):
        calls = {ast.unparse(node) for node in ast.walk(statement) if isinstance(node, ast.Call)}
        return calls <= {"postgres_or_sqlite()"}
    return isinstance(statement, DEFINITION)


def recorded_calls(cells, namespace):
    """Run the cells' definitions, and yield the source and the result of each recorded call."""
    for number, source in enumerate(cells):
        name = f"<released cell {number}>"
        linecache.cache[name] = (len(source), None, (source + "\n").splitlines(True), name)
        for statement in ast.parse(source).body:
            code = ast.unparse(statement)
            if is_definition(statement):
                exec(compile(ast.Module([statement], []), name, "exec"), namespace)
            elif RECORDED_CALL.match(code):
                yield code, eval(code, namespace)


@pytest.mark.slow
@pytest.mark.parametrize("edition", distinct(EDITIONS))
def test_a_released_notebook_finds_its_recordings(edition, monkeypatch):
    monkeypatch.delenv(MODE_VARIABLE, raising=False)
    for need, program in PROGRAMS.items():
        monkeypatch.setitem(PROGRAMS, need, program._replace(is_installed=lambda: False))
    module = ModuleType("chapter")
    monkeypatch.setitem(sys.modules, "chapter", module)
    cells = EDITIONS[edition]
    results = list(recorded_calls(cells, vars(module)))
    assert len(results) == len(RECORDED_CALL.findall("\n".join(cells)))
    lost = [code for code, output in results if output.label != "Recorded result."]
    commit = edition.partition("-")[0]
    assert not lost, (
        f"Restore each recording with: git show {commit}:labkit/recordings/NAME.json "
        f"> labkit/recordings/NAME.{commit}.json"
    )
    assert all(output.text and output.html for _, output in results)
