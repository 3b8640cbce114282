"""Imports are acyclic, locklab does not need Jupyter, and importing either package is cheap."""

import ast
import importlib
import importlib.util
import re
import subprocess
import sys

import pytest

import labkit.ttl
from tests.project.source import LABKIT, LOCKLAB, ROOT, import_table, imported_rooms, room_of

HEAVY = {"redis", "fakeredis", "matplotlib", "ipywidgets", "greenlet", "numpy", "IPython"}
#: Packages that only the notebooks need.
OF_NOTEBOOKS = {
    "IPython",
    "ipykernel",
    "ipywidgets",
    "jupyter_core",
    "matplotlib",
    "nbclient",
    "nbformat",
    "numpy",
    "traitlets",
}
# Entry points may import any subpackage, and are not listed in the import table.
ENTRANCES = {"__init__", "__main__", "tests_to_copy", "compat"}
#: These modules take released names from the compatibility layer.
USE_COMPAT = {
    "locklab/command/invariants.py",
    "locklab/command/explore.py",
    "locklab/decision/decided.py",
    "locklab/decision/page.py",
    "locklab/faults/audit/report.py",
    "locklab/engine/invariants/vacuity.py",
}
#: The engine's packages, lowest first.
ENGINE_LAYERS = ["model", "redis", "runtime", "reduction", "search", "invariants", "soundness"]


@pytest.fixture(scope="module")
def table() -> dict[str, set[str]]:
    docstring = ast.get_docstring(ast.parse((LOCKLAB / "__init__.py").read_text()), clean=False)
    table = import_table(docstring or "")
    assert table, "locklab/__init__.py has no table of imports in its docstring"
    return table


def tool() -> list:
    return sorted(LOCKLAB.rglob("*.py"))


def test_the_import_table_lists_exactly_the_existing_subpackages(table):
    assert set(table) == {room_of(module) for module in tool()} - ENTRANCES


def test_the_import_table_is_acyclic(table):
    left = dict(table)
    while free := [part for part, allowed in left.items() if not allowed & left.keys()]:
        for part in free:
            del left[part]
    assert not left, f"these import each other, directly or in a circle: {sorted(left)}"


def test_every_import_is_in_the_table(table):
    wrong = []
    for module in tool():
        room = room_of(module)
        where = module.relative_to(LOCKLAB.parent)
        package = ".".join(where.parent.parts)
        for target in imported_rooms(module.read_text("utf-8"), package):
            allowed = table.get(room, set()) | {room, "__version__"}  # a plain string
            if where.as_posix() in USE_COMPAT:
                allowed.add("compat")
            if target == "labkit" or room not in ENTRANCES and target not in allowed:
                wrong.append(f"{where} imports {target or 'locklab itself'}")
    assert not wrong, "\n".join(["not in the table in locklab/__init__.py:", *wrong])


@pytest.mark.parametrize(
    "layer", sorted(path.parent.name for path in LOCKLAB.glob("engine/*/__init__.py"))
)
def test_an_engine_layer_imports_only_lower_layers(layer):
    allowed = ENGINE_LAYERS[: ENGINE_LAYERS.index(layer) + 1]
    upward = [
        f"{path.name} imports {name}"
        for path in (LOCKLAB / "engine" / layer).glob("*.py")
        for name in imported_names(path.read_text("utf-8"), f"locklab.engine.{layer}")
        if name.startswith("locklab.engine.") and name.split(".")[2] not in allowed
    ]
    assert upward == []


def imported_names(code, package):
    for node in ast.walk(ast.parse(code)):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            yield from (f"{module}.{alias.name}" for alias in node.names)


def test_locklab_imports_without_the_notebook_packages():
    """Import every module with Jupyter, matplotlib and numpy blocked."""
    names = [
        ".".join(module.relative_to(LOCKLAB.parent).with_suffix("").parts)
        for module in tool()
        if module.name != "__main__.py"
    ]
    code = f"""
import importlib, sys
class Missing:
    def find_spec(self, name, path, target=None):
        if name.partition(".")[0] in {OF_NOTEBOOKS}:
            raise ModuleNotFoundError(f"No module named {{name!r}}", name=name)
sys.meta_path.insert(0, Missing())
for name in {names}:
    importlib.import_module(name.removesuffix(".__init__"))
print("all")
"""
    ran = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert ran.stdout.strip() == "all", ran.stderr[-2000:]


@pytest.mark.parametrize(
    ("code", "rooms"),
    [
        ("import locklab.engine.model.trace", ["engine"]),
        ("from locklab.engine import trace", ["engine"]),
        ("from locklab import locks, explore", ["locks", "explore"]),
        ("from . import trace", ["drawing"]),
        ("from .timeline import Lane", ["drawing"]),
        ("from ..engine.trace import Trace", ["engine"]),
        ("from .. import engine", ["engine"]),
        ("def f():\n    from locklab.faults import naive", ["faults"]),
        ("from labkit import predict", ["labkit"]),
        ("import labkitchen, redis\nfrom redis import Redis", []),
    ],
)
def test_every_form_of_import_is_detected(code, rooms):
    assert list(imported_rooms(code, "locklab.drawing")) == rooms


def test_the_table_is_read_from_a_docstring():
    text = "Imports.\n\n    engine  ->\n    faults  ->  locks engine\n\n    a -> b: no line of it\n"
    assert import_table(text) == {"engine": set(), "faults": {"locks", "engine"}}


@pytest.mark.parametrize("package", ["locklab", "labkit"])
def test_importing_a_package_loads_no_heavy_dependency(package):
    code = f"import {package}, sys; print(*sorted({HEAVY} & sys.modules.keys()))"
    ran = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert ran.stdout.split() == []


def test_no_lazy_export_has_the_name_of_a_submodule():
    """Importing the submodule would shadow the export."""
    shadowed = []
    for init in [*LOCKLAB.rglob("__init__.py"), *LABKIT.rglob("__init__.py")]:
        package = importlib.import_module(".".join(init.parent.relative_to(ROOT).parts))
        modules_here = {path.stem for path in init.parent.glob("*.py")}
        shadowed += [
            f"{package.__name__}.{name}"
            for name in getattr(package, "__all__", ())
            if name in modules_here
        ]
    assert not shadowed


def test_an_unknown_attribute_lists_the_exports():
    with pytest.raises(AttributeError, match=r"labkit\.ttl has no 'choose'\. It has: choose_ttl, "):
        labkit.ttl.choose  # noqa: B018


@pytest.mark.parametrize("room", sorted(path.parent.name for path in LOCKLAB.glob("*/__init__.py")))
def test_a_package_docstring_mentions_each_of_its_modules(room):
    folder = LOCKLAB / room
    said = ast.get_docstring(ast.parse((folder / "__init__.py").read_text("utf-8"))) or ""
    files = {path.stem for path in folder.glob("*.py")} - {"__init__", "__main__"}
    folders = {path.parent.name for path in folder.glob("*/__init__.py")}
    assert files | folders <= set(re.findall(r"\w+", said))
