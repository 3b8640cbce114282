"""Imports are acyclic, locklab does not need Jupyter, and importing a package is cheap."""

import ast
import graphlib
import importlib
import importlib.util
import re
import subprocess
import sys
from functools import cache

import pytest

import labkit.ttl
import locklab
from tests.project.source import LOCKLAB, PACKAGES, ROOT, modules, statements
from tests.saved.recordings import notebooks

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
#: The other packages that each package may import.
PACKAGE_IMPORTS = {
    "labkit": {"lockcourse", "locklab"},
    "lockcourse": {"locklab"},
    "locklab": set(),
}
#: Entry points may import any subpackage of locklab, and are not listed in its import table.
ENTRY_POINTS = {"__init__", "__main__"}
#: The engine's packages, lowest first.
ENGINE_LAYERS = [
    *("model", "redis", "runtime", "reduction", "search"),
    *("invariants", "isolation", "soundness"),
]
#: The table in locklab's docstring, whose lines look like `stores -> sql engine`.
TABLE = {
    subpackage: set(allowed.split())
    for subpackage, allowed in re.findall(r"(?m)^ *(\w+) +->([\w ]*)$", locklab.__doc__)
}


def imported_names(code, package):
    """Yield the full name of everything that the code imports, also inside functions."""
    for node in statements(ast.parse(code)):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            module = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            yield from (f"{module}.{alias.name}" for alias in node.names)


@cache
def imports_of(path):
    return [*imported_names((ROOT / path).read_text("utf-8"), ".".join(path.parent.parts))]


def own_imports(folder):
    """Yield each module's path, with the parts of each name that it imports from Lock Lab."""
    for module in sorted(folder.rglob("*.py")):
        path = module.relative_to(ROOT)
        for name in imports_of(path):
            if name.partition(".")[0] in PACKAGES:
                yield path, name.split(".")


def subpackage_of(path):
    return path.parts[1].removesuffix(".py")


@pytest.mark.slow
@pytest.mark.parametrize("package", PACKAGES)
def test_a_package_imports_only_the_packages_below_it(package):
    allowed = {package, *PACKAGE_IMPORTS[package]}
    upward = [
        f"{path} imports {'.'.join(name)}"
        for path, name in own_imports(ROOT / package)
        if name[0] not in allowed
    ]
    assert upward == []


@pytest.mark.slow
def test_only_commands_import_the_publishing_tools():
    importers = {
        path.as_posix()
        for package in PACKAGES
        for path, name in own_imports(ROOT / package)
        if name[:2] == ["lockcourse", "publish"] and not path.is_relative_to("lockcourse/publish")
    }
    assert importers == {"lockcourse/command/commands.py", "lockcourse/workbook/__main__.py"}


def test_the_notebooks_import_only_labkit():
    imported = {
        name.partition(".")[0]
        for cells in notebooks(ROOT).values()
        for cell in cells
        for name in imported_names(cell, "")
    }
    assert imported & set(PACKAGES) == {"labkit"}


def test_the_import_table_lists_exactly_the_existing_subpackages():
    existing = {subpackage_of(module.relative_to(ROOT)) for module in LOCKLAB.rglob("*.py")}
    assert set(TABLE) == existing - ENTRY_POINTS


def test_the_import_table_is_acyclic():
    graphlib.TopologicalSorter(TABLE).prepare()  # raises CycleError


def test_every_import_is_in_the_table():
    wrong = []
    for path, name in own_imports(LOCKLAB):
        subpackage = subpackage_of(path)
        if subpackage in ENTRY_POINTS or name[0] != "locklab":
            continue
        allowed = {*TABLE[subpackage], subpackage, "__version__"}
        if path.as_posix() == "locklab/engine/report_text.py":
            allowed.add("drawing")  # only in `as_html`
        if len(name) == 1 or name[1] not in allowed:
            wrong.append(f"{path} imports {'.'.join(name)}")
    assert not wrong, "\n".join(["not in the table in locklab/__init__.py:", *wrong])


@pytest.mark.parametrize(
    "layer", sorted(path.parent.name for path in LOCKLAB.glob("engine/*/__init__.py"))
)
def test_an_engine_layer_imports_only_lower_layers(layer):
    allowed = ENGINE_LAYERS[: ENGINE_LAYERS.index(layer) + 1]
    upward = [
        f"{path} imports {'.'.join(name)}"
        for path, name in own_imports(LOCKLAB / "engine" / layer)
        if name[:2] == ["locklab", "engine"] and name[2] not in allowed
    ]
    assert upward == []


def import_without(blocked, folders):
    """Import every module of the folders in a new interpreter that lacks some packages."""
    names = [
        ".".join(module.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
        for folder in folders
        for module in modules()
        if module.is_relative_to(ROOT / folder)
        if module.name != "__main__.py"
    ]
    code = f"""
import importlib, sys
class Missing:
    def find_spec(self, name, path, target=None):
        if name.partition(".")[0] in {blocked}:
            raise ModuleNotFoundError(f"No module named {{name!r}}", name=name)
sys.meta_path.insert(0, Missing())
for name in {names}:
    importlib.import_module(name)
"""
    return subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)


@pytest.mark.slow
def test_the_checker_imports_without_the_course():
    result = import_without({*OF_NOTEBOOKS, "labkit", "lockcourse"}, ["locklab"])
    assert result.returncode == 0, result.stderr[-2000:]


@pytest.mark.slow
def test_the_course_modules_behind_commands_import_without_the_notebook_packages():
    folders = [f"lockcourse/{name}" for name in ("bugs", "checklist", "publish/site", "ttl")]
    result = import_without(OF_NOTEBOOKS, folders)
    assert result.returncode == 0, result.stderr[-2000:]


@pytest.mark.parametrize(
    ("code", "names"),
    [
        ("import locklab.engine.model.trace", ["locklab.engine.model.trace"]),
        ("from locklab import sql, explore", ["locklab.sql", "locklab.explore"]),
        ("from . import svg", ["locklab.drawing.svg"]),
        ("from ..engine.replay import replay", ["locklab.engine.replay.replay"]),
        ("def f():\n    from labkit import predict", ["labkit.predict"]),
    ],
)
def test_every_form_of_import_is_detected(code, names):
    assert list(imported_names(code, "locklab.drawing")) == names


@pytest.mark.parametrize("package", PACKAGES)
def test_importing_a_package_loads_no_heavy_dependency(package):
    code = f"import {package}, sys; print(*sorted({HEAVY} & sys.modules.keys()))"
    ran = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert ran.stdout.split() == []


@pytest.mark.slow
def test_a_database_can_be_imported_without_its_driver():
    """The website and chapter 10c import all of them, whichever the reader uses."""
    code = "import sys; sys.modules['pymysql'] = None; from labkit import mariadb, mysql, postgres"
    subprocess.run([sys.executable, "-c", code], check=True)


@pytest.mark.slow
def test_a_check_does_not_import_numpy_but_leaves_it_importable():
    code = (
        "import argparse, sys; from locklab.command.commands import explore_arguments; "
        "explore_arguments(argparse.ArgumentParser()); "
        "assert 'fakeredis' in sys.modules and 'numpy' not in sys.modules; import numpy"
    )
    subprocess.run([sys.executable, "-c", code], check=True)


def test_no_lazy_export_has_the_name_of_a_submodule():
    """Importing the submodule would shadow the export."""
    shadowed = []
    for init in (module for module in modules() if module.name == "__init__.py"):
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


@pytest.mark.parametrize(
    "package",
    [
        path.parent.relative_to(ROOT).as_posix()
        for pattern in ("lockcourse", "locklab/*", "locklab/programs/*")
        for path in sorted(ROOT.glob(f"{pattern}/__init__.py"))
    ]
    + [f"lockcourse/{name}" for name in ("bugs", "checklist", "publish", "publish/site", "ttl")],
)
def test_a_package_docstring_mentions_each_of_its_modules(package):
    folder = ROOT / package
    docstring = ast.get_docstring(ast.parse((folder / "__init__.py").read_text("utf-8"))) or ""
    files = {path.stem for path in folder.glob("*.py")} - {"__init__", "__main__"}
    folders = {path.parent.name for path in folder.glob("*/__init__.py")}
    assert files | folders <= set(re.findall(r"\w+", docstring))
