"""List the project's files, and analyze the imports and functions of its packages."""

import ast
import io
import shutil
import subprocess
import tokenize
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LOCKLAB = ROOT / "locklab"
PACKAGES = ("labkit", "lockcourse", "locklab")
PAGE_DATA = "lockcourse/checklist/web/page.packed"


def project_files() -> list[Path]:
    """What git keeps or would keep: everything that is not ignored."""
    listed = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT,
        check=True,
        capture_output=True,
        text=True,
    ).stdout
    return [ROOT / name for name in listed.split("\0") if name and (ROOT / name).is_file()]


def copy_project(folder: Path) -> None:
    """Copy what a clone would have, with the uncommitted changes."""
    for file in project_files():
        copy = folder / file.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, copy)


def copy_page_data(folder: Path) -> None:
    """Give a copy of the project the checklist's rendered data, so that its build can reuse it."""
    from lockcourse.checklist.web.data import packed

    packed()
    shutil.copy(ROOT / PAGE_DATA, folder / PAGE_DATA)


def is_django_listing(path: Path) -> bool:
    """Readers paste these into an application. They cannot be imported outside one."""
    names = ("django_orm.py", "models.py")
    return path.parent.name == "django" or ("patterns" in path.parts and path.name in names)


def modules() -> list[Path]:
    paths = (path for package in PACKAGES for path in (ROOT / package).rglob("*.py"))
    return sorted(path for path in paths if not is_django_listing(path))


def statements(node: ast.AST) -> Iterator[ast.AST]:
    """Like `ast.walk`, but faster, because it does not enter expressions."""
    yield node
    for field in ("body", "orelse", "finalbody", "handlers", "cases"):
        for child in getattr(node, field, ()):
            yield from statements(child)


def lines_of_code(code: str) -> set[int]:
    """The numbers of the lines that hold code: no blank lines, comments or docstrings.

    Explaining is never a reason for being too long.
    """
    layout = {
        tokenize.COMMENT,
        tokenize.NL,
        tokenize.NEWLINE,
        tokenize.INDENT,
        tokenize.DEDENT,
        tokenize.ENDMARKER,
    }
    lines: set[int] = set()
    for token in tokenize.generate_tokens(io.StringIO(code).readline):
        if token.type not in layout:
            lines.update(range(token.start[0], token.end[0] + 1))
    for node in statements(ast.parse(code)):
        documented = ast.Module | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef
        if isinstance(node, documented) and ast.get_docstring(node) is not None:
            docstring = node.body[0]
            lines -= set(range(docstring.lineno, (docstring.end_lineno or 0) + 1))
    return lines


def long_functions(code: str, most: int) -> Iterator[str]:
    """Functions of more than so many lines of code, as `name (lines)`."""
    for node in statements(ast.parse(code)):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            span = set(range(node.lineno, (node.end_lineno or 0) + 1))
            if len(span) > most and (lines := len(lines_of_code(code) & span)) > most:
                yield f"{node.name} ({lines})"
